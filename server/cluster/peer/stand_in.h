// A thread that sends keep-alives for shards that are too busy to send heartbeats. See "Busy
// threads" in docs/internals/failover.md.
//
// It has its own link to each peer, so it shares no socket, TLS session or lock with a shard, and
// no large frame can delay it. It sleeps until a shard misses a tick.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/api/busy_scripts.h"
#include "server/cluster/peer/busy_marks.h"
#include "server/cluster/peer/peer_link.h"
#include "server/cluster/peer/stall_watch.h"
#include "server/platform/config/settings.h"
#include "server/platform/io/dns_resolver.h"
#include "server/platform/io/mailbox.h"
#include "server/platform/io/thread_probe.h"
#include "server/platform/io/timer.h"
#include "server/platform/io/tls_context.h"
#include "server/platform/io/watchdog.h"
#include "server/platform/io/worker.h"

namespace server {

// Any thread may call the public functions.
class StandIn final : private PeerLink::Owner {
 public:
  struct KeepAlive {
    raft::NodeId to;  // The node.
    HeartbeatRow row;
    bool is_reply;
  };

  // The stand-in reports this node's long scripts, and passes on the peers' SCRIPT KILL.
  struct Scripts {
    const BusyScripts& reports;
    std::function<void(scripting::Kind)> kill;
  };

  StandIn(const Settings& settings, size_t shards, BusyMarks& marks, Scripts scripts);
  ~StandIn() override;

  // The shard's own thread calls these three.
  void OnShardStarted(size_t shard);
  void OnTick(size_t shard, uint64_t monotonic_ms);
  void OnShardStopped(size_t shard);

  // Replaces the partition's keep-alives.
  void SetKeepAlives(size_t shard, uint32_t partition, std::vector<KeepAlive> keep_alives);
  // For future links. `tls` is null unless links use TLS.
  void SetIdentity(const LocalIdentity& identity, std::shared_ptr<const TlsContext> tls);
  // Replaces the link to `node`. The host must be a numeric address. nullopt closes the link.
  void SetPeer(raft::NodeId node, std::optional<discovery::Endpoint> endpoint);

 private:
  struct Watched {
    Watched(EventLoop& loop, std::function<void()> on_late) : watchdog(loop, std::move(on_late)) {}

    Watchdog watchdog;
    std::atomic<uint64_t> ticked_ms = 0;
    // Only the stand-in's thread uses the rest.
    std::optional<ThreadProbe> probe;
    std::map<uint32_t, std::vector<KeepAlive>> keep_alives;  // By partition.
    bool overdue = false;
  };

  std::unique_ptr<TlsSession> MakeTlsSession() override;
  PeerLink::Verdict OnLinkUp(PeerLink& link, const Announcement& announcement) override;
  void OnLinkDown(PeerLink&) override {}
  void OnLinkFailed(PeerLink& link, bool port_closed) override;
  void OnTlsFailed(PeerLink&, const std::string&) override {}  // The shards' links report it.
  void OnKillScript(uint64_t serial) override;

  void OnLate();
  std::vector<StallWatch::Sample> SampleShards(uint64_t now_ms) const;
  void AddKeepAlives(const Watched& shard, bool only_replies);
  void TendLinks();

  const StallWatch::Options options_;
  const std::string source_;
  BusyMarks& marks_;
  const Scripts scripts_;
  StallWatch stalls_;
  uint64_t judged_ms_ = 0;
  SlowClock slow_clock_;
  LocalIdentity identity_;
  std::shared_ptr<const TlsContext> tls_;

  EventLoop loop_;
  Mailbox mailbox_;
  DnsResolver resolver_;
  Timer link_timer_;
  std::deque<Watched> shards_;
  bool flush_needed_ = false;
  std::map<raft::NodeId, std::unique_ptr<PeerLink>> links_;
  Worker thread_{"stand-in"};
};

}  // namespace server
