// Keeps committed entries for the streams of nodes that have no replica of their partition.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "server/shard/shard.h"
#include "server/transfer/backup/export_messages.h"

namespace server {

// Returns the index above which a new stream reads the partition, or nullopt if it cannot. The
// stream has the partition up to `epoch`, and `has_slots` there.
std::optional<raft::Index> StartOfFeed(PartitionHost& host, discovery::SlotEpoch epoch,
                                       bool has_slots);

class FeedSource {
 public:
  explicit FeedSource(ShardLoop& loop) : loop_(loop) {}

  ExportReply Serve(const ExportRequest& request);
  void Tick();

 private:
  class Buffer;
  struct Feed {
    std::shared_ptr<Buffer> buffer;
    uint64_t named_ms = 0;  // By the slow clock.
  };
  using Feeds = std::map<std::pair<uint64_t, uint32_t>, Feed>;  // By reader and partition.

  std::shared_ptr<Buffer> Start(uint64_t reader, const ExportedPart& wanted);
  Feeds::iterator Stop(Feeds::iterator feed);

  ShardLoop& loop_;
  Feeds feeds_;
};

}  // namespace server
