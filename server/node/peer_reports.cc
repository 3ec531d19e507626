#include "server/node/peer_reports.h"

#include "discovery/static_seeds.h"
#include "server/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr size_t kForeignNodesMax = 1000;

}  // namespace

void PeerReports::OnAnnouncement(const std::shared_ptr<const Announcement>& announcement,
                                 const std::string& from) {
  shards_.On(
      0, [this, announcement, from](Shard&) { membership_.OnAnnouncement(*announcement, from); });
}

void PeerReports::OnReached(const Announcement& announcement, const std::string& host) {
  shards_.On(0, [this, announcement, host](Shard& home) {
    if (Cluster* cluster = membership_.cluster())
      cluster->OnReached(announcement, host, home.services().wall_ms());
  });
}

void PeerReports::OnFormingFrame(const std::string& from, PeerFrame kind,
                                 std::string_view payload) {
  shards_.On(0, [this, from, kind, own = std::string(payload)](Shard&) {
    if (Cluster* cluster = membership_.cluster()) cluster->OnFrame(from, kind, own);
  });
}

void PeerReports::OnForeignNode(const Announcement& announcement, const std::string& host) {
  shards_.On(0, [this, announcement, host](Shard&) {
    if (foreign_nodes_.size() == kForeignNodesMax ||
        !foreign_nodes_.insert(announcement.node).second) {
      return;
    }
    logging::Warn("node {} at {} belongs to another cluster, {}, and is refused; who has named it?",
                  announcement.node, host, announcement.cluster);
  });
}

void PeerReports::OnDialFailed(const discovery::Endpoint& endpoint, const std::string& why) {
  LogTlsFailure(dial_failures_, "no link to " + discovery::ToString(endpoint) + ": " + why);
}

void PeerReports::OnCallerFailed(const std::string& caller, const std::string& why) {
  LogTlsFailure(caller_failures_, "no link from " + caller + ": " + why);
}

void PeerReports::LogTlsFailure(RepeatFilter& filter, const std::string& text) {
  shards_.On(0, [&filter, text](Shard& home) {
    if (filter.IsNew(text, home.monotonic_ms())) logging::Warn("tls-cluster: {}", text);
  });
}

}  // namespace server
