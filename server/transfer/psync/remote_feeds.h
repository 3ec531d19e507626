// Fetches the committed entries of partitions that have no replica on this node, for its stream.
// Any replica has the same entries, so a feed continues at the next leader.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "base/lifetime.h"
#include "server/transfer/backup/export_calls.h"

namespace server {

class RemoteFeeds {
 public:
  // None of them may destroy this object.
  struct Events {
    std::function<void(uint32_t partition, raft::Index index)> on_started;
    std::function<void(uint32_t partition, std::vector<raft::Entry> entries)> on_entries;
    std::function<void(uint32_t partition)> on_ended;
  };

  RemoteFeeds(ShardLoop& loop, ExportCalls& calls, uint64_t reader, Events events)
      : loop_(loop), calls_(calls), reader_(reader), events_(std::move(events)) {}

  // See StartOfFeed for the last two parameters.
  void Follow(uint32_t partition, discovery::SlotEpoch epoch, bool has_slots);
  bool Follows(uint32_t partition) const { return feeds_.contains(partition); }

 private:
  struct Feed {
    ExportedPart position;
    raft::NodeId node = raft::kNobody;
  };

  void PollSoon();
  void Poll();
  raft::NodeId SourceOf(const Feed& feed) const;
  void OnReply(raft::NodeId node, ExportReply reply);
  void OnPart(Feed& feed, ExportedPart part);

  ShardLoop& loop_;
  ExportCalls& calls_;
  const uint64_t reader_;
  const Events events_;
  std::map<uint32_t, Feed> feeds_;
  std::set<raft::NodeId> asked_;  // The nodes whose reply is due.
  bool polls_soon_ = false;
  base::Lifetime lifetime_;
};

}  // namespace server
