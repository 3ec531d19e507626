#include "server/transfer/redis/stream_cut.h"

#include <algorithm>

namespace server {

std::optional<StreamCut> CutFinder::Find(const PartitionIndexes& checkpoints,
                                         PartitionIndexes streamed, Backlog& backlog,
                                         const discovery::PartitionMap& map) const {
  // The checkpoints of other partitions have the keys that have left.
  const auto is_newer = [&](const EntrySpan& span) {
    const auto found = checkpoints.find(span.partition);
    if (span.epoch != map.EpochOf(span.partition)) return span.epoch > map.EpochOf(span.partition);
    return found != checkpoints.end() && span.index > found->second;
  };
  StreamCut cut{.prefix = {}, .offset = begin_};
  PartitionIndexes oldest = streamed;
  for (const EntrySpan& span : spans_) {
    oldest[span.partition] = std::min(oldest[span.partition], span.index - 1);
    if (!is_newer(span)) cut.offset = span.end;
  }
  for (const auto& [partition, index] : checkpoints) {
    if (index < oldest[partition] || index > streamed[partition]) return std::nullopt;
  }
  for (const EntrySpan& span : spans_) {
    if (span.end > cut.offset) break;
    if (is_newer(span) && !backlog.Read(span.begin, span.end, cut.prefix)) return std::nullopt;
  }
  return cut;
}

}  // namespace server
