// Replies and requests for which there is no memory.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "resp/memory_errors.h"
#include "resp/parser.h"
#include "resp/writer.h"
#include "tests/unit/fixed_budget.h"

TEST_CASE("writer: an endless reply becomes an error, and its neighbours stay") {
  FixedBudget budget(1 << 20);
  std::string out = "+before\r\n";
  resp::Writer writer(out, 3);
  writer.BeginReply(budget);
  while (!writer.overflowed()) {
    writer.Bulk(std::string(200, 'x'));
    writer.Double(1.5);
  }
  CHECK(out.capacity() <= budget.bytes_max);
  writer.EndReply();
  const std::string error(resp::kRefusedReply);
  CHECK(writer.failure() == error);

  budget.bytes_max = 0;
  writer.BeginReply(budget);
  writer.Ok();
  writer.EndReply();
  CHECK(out == "+before\r\n" + error + "+OK\r\n");
  CHECK(budget.held_bytes == 0);
}

TEST_CASE("writer: only Expect can refuse the reply of a write that cannot be undone") {
  const std::string value(100'000, 'x');
  FixedBudget budget(0);
  std::string out;
  resp::Writer writer(out, 2);
  writer.BeginReply(budget, /*is_final=*/true);
  SUBCASE("unannounced") {
    writer.Bulk(value);
    writer.EndReply();
    CHECK(out == "$100000\r\n" + value + "\r\n");
  }
  SUBCASE("expected") { CHECK_FALSE(writer.Expect(value.size())); }
  SUBCASE("it only reads") {
    writer.AllowOverflow();
    writer.Bulk(value);
    CHECK(writer.overflowed());
  }
}

TEST_CASE("writer: a growing reply asks for no second copy, unless addresses count") {
  struct Budget : FixedBudget {
    using FixedBudget::FixedBudget;
    bool counts_addresses() const override { return is_virtual; }
    bool is_virtual = false;
  };
  const std::string value(100'000, 'x');
  for (const bool is_virtual : {false, true}) {
    Budget budget(5 << 20);
    budget.is_virtual = is_virtual;
    std::string out;
    resp::Writer writer(out, 2);
    writer.BeginReply(budget);
    for (int i = 0; i < 200; ++i) writer.Bulk(value);
    CHECK(writer.overflowed() == is_virtual);
    if (!is_virtual) CHECK(std::ranges::count(out, 'x') == 20'000'000);
  }
}

TEST_CASE("writer: a postponed reply names enough memory, and an expected one cannot overflow") {
  const std::string value(500'000, 'x');
  FixedBudget budget(1 << 20);
  budget.held_bytes = budget.bytes_max;
  std::string out;
  resp::Writer writer(out, 2);
  writer.BeginReply(budget);
  CHECK_FALSE(writer.Expect(value.size() + 11));
  writer.EndReply();

  FixedBudget enough(resp::WantedMemoryOf(out));
  out.clear();
  writer.BeginReply(enough);
  REQUIRE(writer.Expect(value.size() + 11));
  enough.bytes_max = 0;
  writer.Bulk(value);
  CHECK(out.size() == value.size() + 11);
}

TEST_CASE("writer: a reply whose rest can never fit is not postponed") {
  FixedBudget budget(1 << 20);
  budget.held_bytes = budget.bytes_max;
  std::string out;
  resp::Writer writer(out, 2);
  writer.BeginReply(budget);
  while (!writer.overflowed()) writer.Bulk("member");
  CHECK_FALSE(writer.Expect(budget.bytes_max));
  writer.EndReply();
  CHECK(out == std::string(resp::kRefusedReply));
}

TEST_CASE("resp: a dropped command ends where it would have, however it is cut") {
  const std::string wire =
      "*4\r\n$3\r\nSET\r\n$0\r\n\r\n$40\r\n" + std::string(40, '\r') + "\r\n$2\r\nNX\r\nPING\r\n";
  for (size_t step = 1; step < wire.size(); ++step) {
    CAPTURE(step);
    resp::Parser parser({});
    resp::Parser::Command command;
    int commands = 0;
    for (size_t at = 0; at < wire.size(); at += step) {
      parser.Feed(std::string_view(wire).substr(at, step));
      while (parser.Next(command) == resp::Parser::Outcome::kCommand) ++commands;
      parser.DropPartial();
      CHECK(parser.buffered_bytes() < 8);
    }
    REQUIRE(commands == 2);
    CHECK(command.args[0] == "PING");
  }
}
