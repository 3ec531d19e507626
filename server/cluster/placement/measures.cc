#include "server/cluster/placement/measures.h"

#include <algorithm>

namespace server {
namespace {

struct Tolerance {
  uint64_t divisor;
  uint64_t least;
};

uint64_t KeepIfClose(uint64_t before, uint64_t now, Tolerance tolerance) {
  const auto [low, high] = std::minmax(before, now);
  return high - low <= std::max(low / tolerance.divisor, tolerance.least) ? before : now;
}

}  // namespace

NodeMeasures Steadied(const NodeMeasures& announced, NodeMeasures fresh) {
  // The move of a heavy slot may take 7/8 of the announced figure. One that stays too low could
  // refuse the move for ever, and one that is over an eighth too high could overfill the node.
  const uint64_t divisor = fresh.room > announced.room ? 64 : 8;
  fresh.room = KeepIfClose(announced.room, fresh.room, {.divisor = divisor, .least = 64 << 10});
  fresh.client_rate =
      KeepIfClose(announced.client_rate, fresh.client_rate, {.divisor = 4, .least = 20});
  for (PartitionMeasure& now : fresh.partitions) {
    const auto before = std::ranges::lower_bound(announced.partitions, now.partition, {},
                                                 &PartitionMeasure::partition);
    if (before == announced.partitions.end() || before->partition != now.partition) continue;
    if (before->epoch != now.epoch || before->idle != now.idle) continue;
    now.bytes = KeepIfClose(before->bytes, now.bytes, {.divisor = 32, .least = 64 << 10});
    now.full_bytes =
        KeepIfClose(before->full_bytes, now.full_bytes, {.divisor = 32, .least = 64 << 10});
    now.load = KeepIfClose(before->load, now.load, {.divisor = 4, .least = 500});
  }
  return fresh;
}

}  // namespace server
