#include "server/cluster/peer/stand_in.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

// Shorter stalls endanger no timeout. The shortest is the lease of a transaction's locks.
constexpr uint64_t kLongStallMs = 250;
constexpr uint64_t kTendDiallingLinksMs = 50;
constexpr uint64_t kTendOpenLinksMs = 5000;  // Well within InboundTimeout::kSilenceMs.

// The period is the longest rest of a shard (Shard::RestMs), and at least one tick.
StallWatch::Options StallOptionsOf(const Settings& settings) {
  const int64_t rest_ms =
      std::min(settings.heartbeat_interval_ms, settings.election_timeout_ms / 4);
  return {.period_ms =
              std::clamp<uint64_t>(static_cast<uint64_t>(rest_ms), 10, BusyMarks::kReportEveryMs),
          .busy_ms_max = static_cast<uint64_t>(settings.cluster_busy_timeout)};
}

}  // namespace

StandIn::StandIn(const Settings& settings, size_t shards, BusyMarks& marks, Scripts scripts)
    : options_(StallOptionsOf(settings)),
      source_(settings.bind_source_addr),
      marks_(marks),
      scripts_(std::move(scripts)),
      stalls_(options_),
      mailbox_(loop_, [] {}),
      resolver_(loop_, {.servers = settings.discovery_dns_servers}),
      link_timer_(loop_, [this] { TendLinks(); }) {
  for (size_t i = 0; i < shards; ++i) {
    if (!shards_.emplace_back(loop_, [this] { OnLate(); }).watchdog.valid())
      logging::Error("thread {} has no watchdog timer: a long command will cause elections", i);
  }
  thread_.Submit([this] { loop_.Run([] { return false; }); });
}

StandIn::~StandIn() {
  mailbox_.Post([this] { loop_.Stop(); });
  thread_.Stop();
}

void StandIn::OnShardStarted(size_t shard) {
  mailbox_.Post([this, shard, probe = ThreadProbe()] { shards_[shard].probe = probe; });
}

void StandIn::OnTick(size_t shard, uint64_t monotonic_ms) {
  shards_[shard].ticked_ms = monotonic_ms;
  shards_[shard].watchdog.Feed(options_.period_ms);
}

void StandIn::OnShardStopped(size_t shard) {
  shards_[shard].watchdog.Feed(0);
  mailbox_.Post([this, shard] { shards_[shard].keep_alives.clear(); });
  shards_[shard].ticked_ms = 0;
}

void StandIn::SetKeepAlives(size_t shard, uint32_t partition, std::vector<KeepAlive> keep_alives) {
  mailbox_.Post([this, shard, partition, all = std::move(keep_alives)] {
    shards_[shard].keep_alives[partition] = all;
  });
}

void StandIn::SetIdentity(const LocalIdentity& identity, std::shared_ptr<const TlsContext> tls) {
  mailbox_.Post([this, identity, tls = std::move(tls)] {
    identity_ = identity;
    tls_ = tls;
  });
}

void StandIn::SetPeer(raft::NodeId node, std::optional<discovery::Endpoint> endpoint) {
  mailbox_.Post([this, node, endpoint = std::move(endpoint)] {
    links_.erase(node);
    if (!endpoint) return;
    const PeerLink::Context context{.loop = loop_,
                                    .resolver = resolver_,
                                    .identity = identity_,
                                    .owner = *this,
                                    .flush_needed = flush_needed_};
    links_[node] = std::make_unique<PeerLink>(context, *endpoint, source_);
    link_timer_.After(0);
  });
}

std::unique_ptr<TlsSession> StandIn::MakeTlsSession() { return tls_ ? tls_->DialPeer() : nullptr; }

// The home shard has accepted the node at this address, so only the node's id is checked.
PeerLink::Verdict StandIn::OnLinkUp(PeerLink& link, const Announcement& announcement) {
  const auto found = links_.find(*NodeIdOf(announcement.node));
  const bool expected = found != links_.end() && found->second.get() == &link;
  return expected ? PeerLink::Verdict::kAccept : PeerLink::Verdict::kRefuse;
}

void StandIn::OnLinkFailed(PeerLink&, bool /*port_closed*/) {
  link_timer_.After(kTendDiallingLinksMs);
}

void StandIn::OnKillScript(uint64_t serial) {
  const auto script =
      scripts_.reports.Find({raft::kNobody, serial}, base::ReadMonotonicNs() / 1'000'000);
  if (script && !script->ended) scripts_.kill(script->kind);
}

void StandIn::TendLinks() {
  const uint64_t now_ns = base::ReadMonotonicNs();
  const uint64_t now_ms = now_ns / 1'000'000;
  const uint64_t slow_ms = slow_clock_.Advance(now_ns, marks_.busy(now_ms));
  bool all_up = true;
  for (const auto& [node, link] : links_) {
    link->Tick(now_ms);
    link->WatchAcks(now_ms, slow_ms);
    if (link->writable()) link->QueueBusy(false);
    link->Flush();
    all_up = all_up && link->up();
  }
  link_timer_.After(all_up ? kTendOpenLinksMs : kTendDiallingLinksMs);
}

std::vector<StallWatch::Sample> StandIn::SampleShards(uint64_t now_ms) const {
  std::vector<StallWatch::Sample> samples;
  for (const Watched& shard : shards_) {
    StallWatch::Sample& sample = samples.emplace_back();
    sample.ticked_ms = shard.ticked_ms;
    if (!shard.probe || !stalls_.IsLate(sample.ticked_ms, now_ms)) continue;
    sample.cpu_ns = shard.probe->ReadCpuNs();
    sample.runnable = shard.probe->IsRunnable();
  }
  return samples;
}

void StandIn::OnLate() {
  using State = StallWatch::State;
  const uint64_t now_ms = base::ReadMonotonicNs() / 1'000'000;
  if (now_ms - judged_ms_ < options_.period_ms * 3 / 4) return;  // Several shards are late.
  judged_ms_ = now_ms;
  const StallWatch::Verdict verdict = stalls_.Judge(SampleShards(now_ms), now_ms);
  marks_.SetDeafUntil(verdict.deaf ? now_ms + stalls_.valid_ms() : 0, now_ms);
  for (size_t i = 0; i < shards_.size(); ++i) {
    const bool overdue = verdict.shards[i] == State::kOverdue;
    if (!std::exchange(shards_[i].overdue, overdue) && overdue)
      logging::Warn("thread {} has been blocked for longer than cluster-busy-timeout", i);
  }
  if (verdict.busy_ms == 0) return;

  // A shard that is on time cannot answer the heartbeats that wait in a busy shard's links.
  for (size_t i = 0; i < shards_.size(); ++i) {
    const State state = verdict.shards[i];
    if (state == State::kBusy || state == State::kOnTime)
      AddKeepAlives(shards_[i], /*only_replies=*/state == State::kOnTime);
  }
  const bool is_long = verdict.busy_ms >= kLongStallMs;
  if (is_long) marks_.MarkBusy(now_ms);
  const std::string scripts = scripts_.reports.EncodeOwn();
  for (const auto& [node, link] : links_) {
    if (!link->writable()) continue;
    if (is_long) link->QueueBusy(true, scripts);
    link->QueueHeartbeats(/*even_none=*/true);  // The peer's failure detector needs a frame.
    link->Flush();
  }
}

void StandIn::AddKeepAlives(const Watched& shard, bool only_replies) {
  for (const auto& [partition, keep_alives] : shard.keep_alives) {
    for (const KeepAlive& each : keep_alives) {
      const auto link = links_.find(each.to);
      if (link == links_.end() || !link->second->writable()) continue;
      if (each.is_reply || !only_replies) link->second->AddHeartbeat(each.row, each.is_reply);
    }
  }
}

}  // namespace server
