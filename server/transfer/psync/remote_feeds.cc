#include "server/transfer/psync/remote_feeds.h"

#include <utility>

namespace server {

void RemoteFeeds::Follow(uint32_t partition, discovery::SlotEpoch epoch, bool has_slots) {
  feeds_[partition] = {{.partition = partition, .epoch = epoch, .has_slots = has_slots}};
  PollSoon();
}

void RemoteFeeds::PollSoon() {
  constexpr int64_t kPollMs = 10;
  if (std::exchange(polls_soon_, true)) return;
  loop_.After(kPollMs, lifetime_.Guard([this] {
    polls_soon_ = false;
    Poll();
  }));
}

// A feed stays with its node while that has a replica, because without a log another node has only
// the latest entries.
raft::NodeId RemoteFeeds::SourceOf(const Feed& feed) const {
  if (feed.node != raft::kNobody) return feed.node;
  const PartitionPlacement* placement = loop_.state().PlacementOf(feed.position.partition);
  // This node reports the end of a partition that is retired.
  return placement == nullptr ? loop_.state().topology->self : placement->leader;
}

void RemoteFeeds::Poll() {
  std::map<raft::NodeId, std::vector<ExportedPart>> questions;
  for (auto& [partition, feed] : feeds_) {
    feed.node = SourceOf(feed);
    if (feed.node != raft::kNobody && !asked_.contains(feed.node))
      questions[feed.node].push_back(feed.position);
  }
  for (auto& [node, parts] : questions) {
    asked_.insert(node);
    calls_.Ask(node, {ExportRequest::Kind::kEntries, reader_, std::move(parts)},
               std::bind_front(&RemoteFeeds::OnReply, this, node), lifetime_.token());
  }
  if (!feeds_.empty()) PollSoon();
}

void RemoteFeeds::OnReply(raft::NodeId node, ExportReply reply) {
  asked_.erase(node);
  for (auto& [partition, feed] : feeds_) {
    if (!reply.ok() && feed.node == node) feed.node = raft::kNobody;
  }
  for (ExportedPart& part : reply.parts) {
    const auto feed = feeds_.find(part.partition);
    if (feed != feeds_.end() && feed->second.node == node) OnPart(feed->second, std::move(part));
  }
}

void RemoteFeeds::OnPart(Feed& feed, ExportedPart part) {
  ExportedPart& position = feed.position;
  if (part.feed == ExportedPart::Feed::kEnded) {
    // The replica may have moved away, or have been restored from the leader.
    const raft::NodeId failed = std::exchange(feed.node, raft::kNobody);
    if (SourceOf(feed) != failed) return;
    feeds_.erase(part.partition);
    return events_.on_ended(part.partition);
  }
  if (part.feed != ExportedPart::Feed::kRunning) return;
  if (std::exchange(position.feed, part.feed) == ExportedPart::Feed::kNew) {
    position.index = part.index;
    position.term = part.term;
    events_.on_started(part.partition, part.index);
  }
  if (part.entries.empty() || part.index != position.index) return;
  position.term = part.term;
  std::vector<raft::Entry> entries;
  for (ExportedEntry& each : part.entries) {
    raft::Entry& entry = entries.emplace_back(raft::Entry{0, ++position.index, each.kind, nullptr});
    if (!each.payload.empty())
      entry.payload = std::make_shared<const std::string>(std::move(each.payload));
  }
  events_.on_entries(part.partition, std::move(entries));
}

}  // namespace server
