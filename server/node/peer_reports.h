// Carries the events of peer links from their shards to the home shard, and logs refused links.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "server/node/membership.h"
#include "server/node/repeat_filter.h"
#include "server/peer/peer_events.h"

namespace server {

class PeerReports final : public PeerObserver {
 public:
  PeerReports(ShardGroup& shards, Membership& membership)
      : shards_(shards), membership_(membership) {}

  void OnAnnouncement(const std::shared_ptr<const Announcement>& announcement,
                      const std::string& from) override;
  void OnReached(const Announcement& announcement, const std::string& host) override;
  void OnFormingFrame(const std::string& from, PeerFrame kind, std::string_view payload) override;
  void OnForeignNode(const Announcement& announcement, const std::string& host) override;
  void OnDialFailed(const discovery::Endpoint& endpoint, const std::string& why) override;
  void OnCallerFailed(const std::string& caller, const std::string& why) override;

 private:
  void LogTlsFailure(RepeatFilter& filter, const std::string& text);

  ShardGroup& shards_;
  Membership& membership_;
  std::set<std::string> foreign_nodes_;  // Nodes of other clusters that have been logged.
  // Two filters, so that unknown callers cannot suppress the warnings about members.
  RepeatFilter dial_failures_;
  RepeatFilter caller_failures_;
};

}  // namespace server
