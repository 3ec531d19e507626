#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "server/partition/execution/effect_batch.h"

namespace {

using server::EffectBatch;
using server::EffectBatchReader;

constexpr std::string_view kDelete = "*2\r\n$3\r\ndel\r\n$1\r\nk\r\n";

}  // namespace

TEST_CASE("batch: effects come back as they were added") {
  EffectBatch batch;
  const std::vector<std::string_view> args = {"set", "key", std::string_view("\0\r\n", 3)};
  batch.AddCommand(2, args, /*now_ms=*/77);
  batch.AddRaw(0, kDelete, /*now_ms=*/78);
  const std::string payload = batch.Take();
  CHECK(batch.empty());

  EffectBatchReader reader(payload);
  CHECK(reader.now_ms() == 77);
  int database = -1;
  resp::Parser::Command command;
  REQUIRE(reader.Next(database, command));
  CHECK(database == 2);
  CHECK(command.args == args);
  REQUIRE(reader.Next(database, command));
  CHECK(database == 0);
  CHECK(command.args == std::vector<std::string_view>{"del", "k"});
  CHECK_FALSE(reader.Next(database, command));
  CHECK(reader.valid());
}

TEST_CASE("batch: a low database or a marker takes one byte, as in 0.1.0, and any other three") {
  using Case = std::pair<int, std::string_view>;
  for (const Case& each : {Case{127, "\x7f"}, Case{server::kMarkerDatabase, "\xff"},
                           Case{1023, "\xfe\xff\x03"}, Case{255, {"\xfe\xff\0", 3}}}) {
    EffectBatch batch;
    batch.AddRaw(each.first, kDelete, /*now_ms=*/1);
    const std::string payload = batch.Take();
    CHECK(payload.substr(9, payload.size() - 9 - 4 - kDelete.size()) == each.second);
    EffectBatchReader reader(payload);
    int database = -1;
    resp::Parser::Command command;
    REQUIRE(reader.Next(database, command));
    CHECK(database == each.first);
  }
}

TEST_CASE("batch: an effect that is more or less than one command is not understood") {
  const std::string twice = std::string(kDelete) + std::string(kDelete);
  for (const std::string_view effect :
       {std::string_view(twice), kDelete.substr(0, kDelete.size() - 3),
        std::string_view("del k\r\n"), std::string_view("*0\r\n"), std::string_view()}) {
    CAPTURE(effect);
    EffectBatch batch;
    batch.AddRaw(0, effect, /*now_ms=*/1);
    batch.AddRaw(0, kDelete, /*now_ms=*/1);
    const std::string payload = batch.Take();
    EffectBatchReader reader(payload);
    int database = 0;
    resp::Parser::Command command;
    CHECK_FALSE(reader.Next(database, command));
    CHECK_FALSE(reader.valid());
    CHECK_FALSE(reader.Next(database, command));
  }
}

TEST_CASE("batch: a reservation is used without a copy, and an unused one is freed") {
  const std::string value(1 << 20, 'x');
  const std::string_view args[] = {"set", "key", value};
  const size_t bytes = server::EffectBytesMax(args);
  EffectBatch batch;
  batch.Reserve(20 * bytes);
  for (int i = 0; i < 20; ++i) {
    CHECK(batch.HasReserved(bytes));
    batch.AddCommand(0, args, /*now_ms=*/77);
  }
  CHECK_FALSE(batch.HasReserved(bytes));
  CHECK(batch.Take().capacity() >= 20 * bytes);  // A copy would have the exact size.

  batch.Reserve(20 * bytes);
  batch.AddRaw(0, kDelete, /*now_ms=*/77);
  batch.EndReservation();
  CHECK_FALSE(batch.HasReserved(1));
  CHECK(batch.Take().capacity() < 1000);
}

TEST_CASE("batch: a large one keeps its effects, also after it was cut back") {
  const std::string value(5 << 20, 'x');
  EffectBatch batch;
  std::vector<size_t> sizes;
  const auto add = [&](int database) {
    const std::string_view args[] = {"set", "key", value};
    batch.AddCommand(database, args, /*now_ms=*/77);
    sizes.push_back(batch.bytes());
  };
  for (int i = 0; i < 8; ++i) add(i);
  batch.Truncate(sizes[1]);
  for (int i = 2; i < 8; ++i) add(i);
  const std::string payload = batch.Take();
  CHECK(payload.size() == sizes[7]);
  CHECK(batch.empty());

  EffectBatchReader reader(payload);
  int count = 0;
  resp::Parser::Command command;
  for (int database = -1; reader.Next(database, command); ++count) {
    CHECK(database == count);
    CHECK((command.args.back() == value));
  }
  CHECK(reader.valid());
  CHECK(count == 8);
}
