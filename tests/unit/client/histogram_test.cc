#include "server/commands/observing/histogram.h"

#include <doctest/doctest.h>

#include "server/commands/observing/observations.h"

namespace {

using server::Histogram;

TEST_CASE("histogram: everything falls below its bucket's bound, and not below the one before") {
  for (size_t i = 0; i < Histogram::kBuckets; ++i) {
    Histogram below;
    below.Add(Histogram::BoundNs(i) - 1);
    CHECK(below.count(i) == 1);
    Histogram at;
    at.Add(Histogram::BoundNs(i));
    CHECK(at.count(std::min(i + 1, Histogram::kBuckets - 1)) == 1);
  }
  Histogram ends;
  ends.Add(0);
  ends.Add(UINT64_MAX / 2);
  CHECK(ends.count(0) == 1);
  CHECK(ends.count(Histogram::kBuckets - 1) == 1);
  CHECK(ends.total() == 2);
}

TEST_CASE("histogram: quantiles are the bounds of the buckets that they fall into") {
  Histogram times;
  CHECK(times.QuantileNs(0.5) == 0);
  times.Add(1500, 99);
  times.Add(1'000'000);
  CHECK(times.QuantileNs(0.5) == 2048);
  CHECK(times.QuantileNs(0.99) == 2048);
  CHECK(times.QuantileNs(0.999) == 2048);  // Of a hundred, the 99th.
  CHECK(times.QuantileNs(1) == 1 << 20);
  CHECK(times.sum_ns() == 1500 * 99 + 1'000'000);
  Histogram more;
  more.Add(3'000'000'000, 900);
  more.Add(times);
  CHECK(more.total() == 1000);
  CHECK(more.QuantileNs(0.5) == uint64_t{1} << 32);
}

TEST_CASE("command times: each command has one row, and all are told apart") {
  server::CommandTimes times;
  for (int round = 0; round < 2; ++round) {
    for (const server::Command* command : server::AllCommands()) {
      times.Of(*command).times.Add(1);
      for (const server::Command& sub : command->subcommands) times.Of(sub).rejected += 1;
    }
  }
  size_t rows = 0;
  for (const server::Command* command : server::AllCommands()) {
    CHECK(times.Of(*command).times.total() == 2);
    CHECK(times.Of(*command).command == command);
    rows += 1 + command->subcommands.size();
    for (const server::Command& sub : command->subcommands) CHECK(times.Of(sub).rejected == 2);
  }
  CHECK(times.all().size() == rows);
  times.Reset();
  CHECK(times.all().empty());
  CHECK(times.Of(*server::AllCommands()[0]).times.total() == 0);
}

}  // namespace
