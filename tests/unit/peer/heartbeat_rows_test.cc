#include "server/cluster/peer/heartbeat_rows.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/simulation/random.h"

namespace {

using server::HeartbeatReader;
using server::HeartbeatRow;
using server::HeartbeatWriter;
using Rows = std::vector<HeartbeatRow>;

Rows RowsOf(uint32_t partitions, uint64_t round) {
  Rows rows;
  for (uint32_t p = 0; p < partitions; ++p) {
    rows.push_back(
        {.partition = p, .from = 1, .to = 2, .term = 3, .value = 100 + p, .round = round + p});
  }
  return rows;
}

void Sort(Rows& rows) {
  std::stable_sort(rows.begin(), rows.end(), [](const HeartbeatRow& a, const HeartbeatRow& b) {
    return a.partition != b.partition ? a.partition < b.partition : a.round < b.round;
  });
}

struct Link {
  HeartbeatWriter writer;
  HeartbeatReader reader;
  size_t bytes = 0;  // The size of the last frame.

  // Returns the rows that the reader decodes.
  Rows Pass(Rows rows) {
    std::string frame;
    writer.Write(rows, frame);
    bytes = frame.size();
    Rows read;
    REQUIRE(reader.Read(frame, [&](const HeartbeatRow& row) { read.push_back(row); }));
    Sort(read);
    return read;
  }
};

}  // namespace

TEST_CASE("heartbeat rows: while nothing happens a frame is a few bytes, whatever the partitions") {
  Link link;
  for (uint64_t round = 1; round < 20; ++round) {
    CHECK(link.Pass(RowsOf(1024, round)) == RowsOf(1024, round));
    if (round > 1) CHECK(link.bytes < 16);
  }
}

TEST_CASE("heartbeat rows: one busy partition among quiet ones costs its own row") {
  Link link;
  link.Pass(RowsOf(1024, 1));
  Rows next = RowsOf(1024, 2);
  next[500].value += 7;
  CHECK(link.Pass(next) == next);
  CHECK(link.bytes < 64);
  // One partition sends between the rounds of the others.
  const Rows alone = {{.partition = 500, .from = 1, .to = 2, .term = 3, .value = 9, .round = 600}};
  CHECK(link.Pass(alone) == alone);
  CHECK(link.bytes < 64);
  next = RowsOf(1024, 3);
  next[500] = {.partition = 500, .from = 1, .to = 2, .term = 3, .value = 9, .round = 601};
  CHECK(link.Pass(next) == next);
  CHECK(link.bytes < 16);
}

TEST_CASE("heartbeat rows: any rows in any order are decoded unchanged") {
  for (const uint64_t seed : sim::Seeds(50)) {
    CAPTURE(seed);
    sim::Random random(seed);
    Link link;
    Rows state = RowsOf(static_cast<uint32_t>(random.Between(1, 40)), 1);
    for (int i = 0; i < 60; ++i) {
      Rows rows;
      for (HeartbeatRow& row : state) {
        if (random.Percent(4)) row.term += random.Below(3);
        if (random.Percent(5)) row.value += random.Below(9);
        if (random.Percent(3)) row.to = static_cast<server::Generation>(random.Below(4));
        if (random.Percent(20) && random.Percent(20)) continue;  // Skips this round.
        row.round += random.Percent(5) ? 3 : 1;
        rows.push_back(row);
        if (!random.Percent(3)) continue;
        ++row.round;  // A second row in the same frame.
        rows.push_back(row);
      }
      for (size_t k = rows.size(); k > 1 && random.Percent(30); --k) {
        if (rows[k - 1].partition != rows[k - 2].partition) std::swap(rows[k - 1], rows[k - 2]);
      }
      Rows expected = rows;
      Sort(expected);
      CHECK(link.Pass(rows) == expected);
    }
  }
}

TEST_CASE("heartbeat rows: an end that lost its state, and garbage, are noticed") {
  Link link;
  link.Pass(RowsOf(10, 1));
  Rows rows = RowsOf(10, 2);
  std::string frame;
  link.writer.Write(rows, frame);
  const auto ignore = [](const HeartbeatRow&) {};
  HeartbeatReader fresh;  // As after a reconnect that only one end knows of.
  CHECK_FALSE(fresh.Read(frame, ignore));
  HeartbeatReader other;
  CHECK_FALSE(other.Read("", ignore));
  CHECK_FALSE(other.Read("\x02", ignore));
  CHECK_FALSE(other.Read(std::string(1, '\0') + "short", ignore));

  for (const uint64_t seed : sim::Seeds(300)) {
    CAPTURE(seed);
    sim::Random random(seed);
    HeartbeatReader reader;
    Rows first = RowsOf(5, 1);
    HeartbeatWriter writer;
    std::string good;
    writer.Write(first, good);
    REQUIRE(reader.Read(good, ignore));
    std::string bad(random.Between(1, 80), '\0');
    for (char& byte : bad) byte = static_cast<char>(random.Below(4));
    (void)reader.Read(bad, ignore);  // Any result is fine, but it must not crash.
  }
}
