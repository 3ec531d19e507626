#include "server/shard/shard.h"

#include <utility>

#include "server/shard/client_memory.h"
#include "server/shard/partition_settings.h"
#include "server/shard/standalone.h"

namespace server {
namespace {

constexpr uint64_t kTickMs = 10;

}  // namespace

Shard::Shard(ShardGroup& group, ShardState state, const NodeEvents& node)
    : node_(node.owner),
      loop_(group, std::move(state), [this] { peers_.DoubtLeases(loop_.monotonic_ms()); }),
      command_stats_(loop_.state(), loop_.stats()),
      log_(loop_, hosts_, node_,
           {.on_safe = [this](uint64_t sequence) { replicas_.OnLogSafe(sequence); },
            .on_failed = [this] { replicas_.OnLogFailed(); },
            .on_full_changed = [this] { replicas_.ApplySettings(); }}),
      peer_dispatch_(*this),
      peers_({.loop = loop_.events(),
              .resolver = loop_.resolver(),
              .state = loop_.state(),
              .tls = loop_.tls(),
              .pulses = group.shared().pulses,
              .events = peer_dispatch_,
              .inbox = peer_dispatch_,
              .observer = node.peers}),
      replica_dispatch_(*this, node.replicas),
      replicas_(loop_, hosts_, log_, peers_, replica_dispatch_, node.replicas),
      maintenance_(loop_, hosts_, node_),
      health_(loop_, hosts_, log_),
      router_(loop_, hosts_, forwarding_),
      forwarding_(loop_, hosts_, peers_, router_),
      peer_calls_(loop_, hosts_, peers_, router_),
      clients_(loop_, session_context_,
               {.on_closed = [this](const Session& session) { OnClientClosed(session); },
                .on_progress = [this] { OnProgress(); }}),
      ports_(loop_, clients_),
      requests_(loop_, session_context_, clients_),
      channels_(loop_, clients_, peers_),
      tracking_(loop_, clients_),
      scripts_(loop_, session_context_, forwarding_, [this] { ServeWhileBusy(); }),
      services_{node_.ServicesFor(*this),
                loop_.state(),
                loop_,
                router_,
                maintenance_,
                clients_,
                channels_,
                tracking_,
                scripts_},
      session_context_{services_,      loop_.state(), hosts_,   forwarding_.forwarder(),
                       command_stats_, clients_,      requests_},
      tick_(loop_.events(), [this] { OnTick(); }) {}

Shard::~Shard() {
  (void)log_.Stop();  // A failed start has not done it.
  hosts_ = {};        // Replicas use most of the other members.
}

void Shard::Run() {
  loop_.UpdateTime();
  ticked_ms_ = loop_.monotonic_ms();
  tick_.Every(kTickMs);
  loop_.events().Run([this] { return EndIteration(); });
}

// Each step may open gates for the next. Returns true if work is left for another iteration.
bool Shard::EndIteration() {
  if (loop_.has_deferred()) loop_.RunDeferred();
  replicas_.Flush();
  requests_.Flush();
  tracking_.EndIteration();

  // A subscription or setting goes to the peers first, so that its client rarely outruns it.
  Standalone* const standalone = index() == 0 ? group().standalone() : nullptr;
  if (standalone != nullptr && standalone->Flush()) peers_.Flush();
  clients_.Flush();
  if (standalone != nullptr) standalone->Flush();
  peers_.Flush();
  requests_.Flush();
  heartbeats_sent_ms_ = loop_.monotonic_ms();
  return hosts_.has_work() || clients_.has_work() || loop_.has_deferred();
}

void Shard::OnTick() {
  loop_.UpdateTime();
  const uint64_t now_ms = loop_.monotonic_ms();
  const uint64_t before_ms = std::exchange(ticked_ms_, now_ms);
  const auto every = [&](uint64_t interval_ms) {
    return now_ms / interval_ms != before_ms / interval_ms;
  };

  replicas_.Tick();
  log_.Tick();
  peers_.Tick(now_ms);
  if (state().pause.active() && state().time.wall_ms >= state().pause.until_ms)
    clients_.SetPause({});
  router_.Tick();
  forwarding_.Tick();
  maintenance_.expiry().Tick();
  maintenance_.memory().Evict();
  tracking_.EnforceLimit();
  health_.MeasureFitness(now_ms - before_ms);
  if (every(100)) {
    health_.PublishStats();
    health_.CheckCoverage();
    maintenance_.memory().Share();
    LimitClientMemory(loop_, clients_);
  }
  if (every(1000)) {
    clients_.OnSecond();
    health_.LogLoading();
    maintenance_.verification().StartDue();
    tracking_.keys().Sweep();
  }
  if (index() == 0) node_.OnTick(now_ms);
}

void Shard::OnProgress() {
  requests_.Flush();
  const uint64_t now_ms = ReadMonotonicNs() / 1'000'000;
  if (now_ms - heartbeats_sent_ms_ < static_cast<uint64_t>(settings().heartbeat_interval_ms))
    return;
  heartbeats_sent_ms_ = now_ms;
  for (const auto& host : hosts_.all()) {
    if (host->partition().started()) host->partition().replica().SendKeepAlive();
  }
  peers_.SendHeartbeatsNow();
  loop_.KeepingTime([this] { peers_.ReceiveNow(); });
}

// Clients get BUSY, and may stop the script. No key is touched.
void Shard::ServeWhileBusy() {
  loop_.KeepingTime([this] {
    loop_.mailbox().DeliverUrgent();
    requests_.Flush();
    ports_.AcceptPending();
    clients_.ServeNow();
  });
}

void Shard::OnClientClosed(const Session& session) {
  if (session.key_wait) forwarding_.forwarder().OnClientGone(*session.key_wait);
  Standalone* standalone = group().standalone();
  if (session.tracking.client && standalone != nullptr)
    standalone->OnTrackingClientGone(session.id);
}

void Shard::SetSettings(std::shared_ptr<const Settings> settings) {
  loop_.SetSettings(std::move(settings));
  log_.writer().SetMode(SyncModeOf(loop_.settings()));
  command_stats_.OnSettings();
  replicas_.ApplySettings();
  maintenance_.memory().Share();
}

void Shard::SetTopology(TopologyPtr topology) {
  channels_.OnTopology(*std::exchange(state().topology, std::move(topology)));
}

void Shard::ResetStats() {
  health_.PublishStats();
  command_stats_.Reset();
}

}  // namespace server
