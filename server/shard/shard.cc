#include "server/shard/shard.h"

#include <cassert>
#include <utility>

#include "base/system_random.h"
#include "server/call/protocol_version.h"
#include "server/cluster/peer/stand_in.h"
#include "server/commands/cluster/cluster_view.h"
#include "server/shard/memory/memory_limit.h"
#include "server/shard/memory/pinned_values.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/replicas/partition_settings.h"
#include "storage/keyspace/slot_index.h"

namespace server {
namespace {

void PublishBuffers(Shard& shard) {
  uint64_t client_bytes = 0;
  uint64_t peer_bytes = 0;
  shard.clients().ForEach([&](const ClientSession& each) {
    client_bytes += each.memory_bytes(each.subscriptions.any());
  });
  for (const LinkStatus& link : shard.peers().Status()) peer_bytes += link.queued_bytes;
  shard.maintenance().gauges().client_bytes.Set(client_bytes);
  shard.maintenance().gauges().peer_bytes.Set(peer_bytes);
}

void WatchMemory(Shard& shard, const TickSchedule& schedule) {
  // A walk over the clients in each tick is worth its time only if their buffers may matter.
  const uint64_t limit = shard.settings().process_bytes_max();
  const bool is_short = shard.group().shared().memory.pressure >= MemoryPressure::kHigh ||
                        (limit != 0 && shard.stats().client_bytes.get() > limit / 64);
  if (is_short || schedule.Every(100)) {
    LimitPinnedValues(shard);
    shard.clients().LimitMemory();
  }
  MessageBacklog& backlog = shard.clients().backlog();
  if (is_short || backlog.slows_publishers() || schedule.Every(100)) backlog.Refresh();
  shard.clients().ReleaseThrottled();
  shard.maintenance().defrag().Tick();
  if (schedule.Every(1000)) PublishBuffers(shard);
}

WorkspaceOptions WorkspaceOptionsOf(ShardLoop& loop) {
  WorkspaceOptions options = WorkspaceOptionsOf(loop.state(), loop.access_clock());
  if (loop.instruments()) loop.instruments()->Adjust(options);
  return options;
}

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
              .busy = group.shared().busy,
              .stand_in = group.stand_in(),
              .events = peer_dispatch_,
              .inbox = peer_dispatch_,
              .observer = node.peers}),
      replica_dispatch_(*this, node.replicas),
      replicas_(loop_, hosts_, log_, peers_, replica_dispatch_, node.replicas),
      maintenance_(loop_, hosts_, node_),
      health_(loop_, hosts_, log_),
      router_(loop_, hosts_, call_sender_),
      call_sender_(loop_, hosts_, peers_, router_),
      peer_calls_(loop_, hosts_, peers_, router_, tracking_, counts_),
      exchange_(loop_, hosts_, peers_, router_, command_stats_.timer(), counts_, coordinator_),
      coordinator_(
          base::RandomBits(),
          {.time = loop_.state().time,
           .map = loop_.state().partition_map,
           .services = replica_dispatch_,
           .submit = std::bind_front(&Shard::SubmitStep, this),
           .batches = exchange_,
           .shard = loop_.index(),
           .workspace = WorkspaceOptionsOf(loop_),
           .leads = [this](uint32_t partition) { return loop_.state().Leads(partition); },
           .tick_after =
               [this](uint64_t delay_ms) {
                 loop_.After(static_cast<int64_t>(delay_ms), [this] { coordinator_.Tick(); });
               },
           .sampler = command_stats_.observations().keys,
           .may_restart_empty =
               [this](uint32_t partition) { return MayRestartEmpty(loop_.state(), partition); },
           .notifies_misses =
               [this] {
                 return (EventClassesOf(settings()) & static_cast<uint16_t>(KeyEvent::kKeyMiss)) !=
                        0;
               },
           .names_write_kinds =
               [this] {
                 return settings().maxmemory_policy == MaxmemoryPolicy::kNoEviction &&
                        loop_.state().topology->protocol_version > kProtocolOf040;
               }}),
      clients_(loop_, hosts_, session_context_,
               {.on_closed = [this](const Session& session) { OnClientClosed(session); },
                .on_progress = [this] { exchange_.Flush(); }}),
      ports_(loop_, clients_),
      channels_(loop_, clients_, peers_),
      tracking_(loop_, clients_),
      scripts_(loop_, session_context_, call_sender_, peers_, [this] { ServeWhileBusy(); }),
      services_{node_.ServicesFor(*this),
                loop_.state(),
                loop_,
                router_,
                maintenance_,
                clients_,
                channels_,
                tracking_,
                scripts_,
                &coordinator_},
      session_context_{services_,      loop_.state(), hosts_,       call_sender_.forwarder(),
                       command_stats_, clients_,      coordinator_, download_exchange_.downloads(),
                       spare_batch_},
      tick_(loop_.events(), [this] { OnTick(); }) {}

Shard::~Shard() {
  (void)log_.Stop();  // A failed start has not done it.
  hosts_ = {};        // Replicas use most of the other members.
}

void Shard::Run() {
  assert(group().IsCurrent(index()));
  loop_.UpdateTime();
  KeepAwake();
  StandIn* const stand_in = group().stand_in();
  if (stand_in != nullptr) stand_in->OnShardStarted(index());
  loop_.events().Run([this] { return EndIteration(); });
  if (stand_in != nullptr) stand_in->OnShardStopped(index());
}

// Each step may open gates for the next. Returns true if work is left for another iteration.
bool Shard::EndIteration() {
  stats().iterations.Add();
  if (hosts_.has_active() || clients_.has_work()) KeepAwake();
  clients_.RunQueued();
  exchange_.BeginIteration();
  if (loop_.has_deferred()) loop_.RunDeferred();
  if (coordinator_.has_work()) {
    KeepAwake();
    loop_.UpdateTime();
    coordinator_.Flush();
    exchange_.DeliverOwn();
  }
  replicas_.Flush();
  exchange_.Exchange();
  tracking_.EndIteration();

  // A subscription or setting goes to the peers first, so that its client rarely outruns it.
  NodeRelay* const relay = index() == 0 ? group().relay() : nullptr;
  if (relay != nullptr && relay->Flush()) peers_.Flush();
  clients_.Flush();
  if (relay != nullptr) relay->Flush();
  peers_.Flush();
  exchange_.Exchange();
  maintenance_.compression().KeepUp();
  if (schedule_.resting() && !IsIdle()) KeepAwake();
  clients_.lending().Flush();
  if (loop_.background().has_work() && loop_.RunBackground()) {
    replicas_.Flush();  // Otherwise each search for expired keys would end a rest.
    return true;        // The next iteration sends what the slice has produced.
  }
  return hosts_.has_work() || clients_.has_work() || loop_.has_deferred() ||
         coordinator_.has_work() || exchange_.has_work();
}

void Shard::OnTick() {
  assert(group().IsCurrent(index()));
  loop_.UpdateTime();
  const uint64_t now_ms = loop_.monotonic_ms();
  if (StandIn* stand_in = group().stand_in()) stand_in->OnTick(index(), now_ms);
  if (hosts_.has_active() || !IsIdle()) schedule_.OnActivity(now_ms);
  schedule_.BeginTick(now_ms);
  // Nothing changes during a rest, so the walks over all partitions are rarely needed.
  const bool walks = !schedule_.resting() || schedule_.Every(1000);

  replicas_.Tick();
  log_.Tick();
  peers_.Tick(now_ms);
  clients_.EndDuePauses(now_ms);
  clients_.Tick();
  router_.Tick();
  coordinator_.Tick();
  call_sender_.Tick();
  if (walks || maintenance_.expiry().has_deadlines()) maintenance_.expiry().Tick();
  // With sizes that are 100 ms old, a new index could empty a cache that has just filled.
  const bool publishes = walks && (settings().maxmemory != 0 || schedule_.Every(100));
  if (publishes || settings().process_bytes_max() != 0) maintenance_.PublishMemory();
  if (walks) maintenance_.upkeep().Tick(services());
  tracking_.EnforceLimit();
  health_.MeasureFitness(TickSchedule::kTickMs + schedule_.delay_ms(),
                         maintenance_.tiering().slow_read_ms());
  if (schedule_.Every(100)) {
    if (walks) replica_dispatch_.meter().Measure(coordinator_);
    if (walks) health_.PublishStats();
    health_.CheckCoverage();
    maintenance_.hints().Send(*this);
  }
  maintenance_.compression().Tick();
  maintenance_.tiering().Tick();
  maintenance_.memory().Tick();
  WatchMemory(*this, schedule_);
  if (schedule_.Every(1000)) {
    clients_.OnSecond();
    download_exchange_.OnSecond();
    for (const auto& host : hosts_.all()) {
      if (host->partition().started()) storage::SlotIndex::OnSecond(host->keyspace());
    }
    health_.LogLoading();
    maintenance_.VerifyIfDue();
    if (index() == 0) state().counters.cursors.DropIdle(now_ms);
    tracking_.keys().Sweep();
  }
  if (index() == 0) node_.OnTick(now_ms);

  replicas_.Flush();  // Otherwise the tick's own work would count as activity.
  tick_.After(schedule_.PlanNext(now_ms, RestMs()));
}

// A script may have run for long since the clock was read; see Partition::Admit.
void Shard::SubmitStep(uint32_t partition, Deferred step) {
  loop_.UpdateTime();
  if (loop_.instruments() && !loop_.instruments()->OnStep(*this, partition, step)) return;
  router_.Submit(partition, std::move(step));
}

// False while something waits for a timeout, or continues in the next tick.
bool Shard::IsIdle() {
  return replicas_.idle() && router_.idle() && coordinator_.idle() &&
         call_sender_.forwarder().calls() == 0 && !log_.failed() && !state().pauses_clients() &&
         !maintenance_.expiry().behind() && stats().over_memory.get() == 0 && peers_.idle() &&
         !maintenance_.defrag().running() && maintenance_.tiering().idle() &&
         !clients_.has_throttled() && !clients_.backlog().slows_publishers() &&
         (index() != 0 || node_.idle());
}

void Shard::KeepAwake() {
  if (!schedule_.OnActivity(loop_.monotonic_ms())) return;
  log_.Tick();  // Otherwise the rest would count towards the duration of the next write.
  tick_.After(schedule_.PlanNext(loop_.monotonic_ms(), RestMs()));
}

uint64_t Shard::RestMs() {
  // The failure detector, and INFO's rates of the last two seconds, need ten ticks a second.
  int64_t rest_ms = state().clustered() || schedule_.idle_ms() < 2000 ? 100 : 500;
  if (settings().process_bytes_max() != 0) rest_ms = 100;  // Other threads may fill the memory.
  if (maintenance_.expiry().has_deadlines()) rest_ms = std::min(rest_ms, 1000 / settings().hz);
  if (state().clustered()) {
    // A rest must not look like a stall, and each heartbeat interval must begin with a tick.
    rest_ms = std::clamp<int64_t>(settings().election_timeout_ms / 4, 1, rest_ms);
    while (settings().heartbeat_interval_ms % rest_ms != 0) --rest_ms;
  }
  return static_cast<uint64_t>(rest_ms);
}

// Clients get BUSY, and may stop the script. No key is touched.
void Shard::ServeWhileBusy() {
  loop_.KeepingTime([this] {
    loop_.mailbox().DeliverUrgent();
    exchange_.Flush();
    ports_.AcceptPending();
    clients_.ServeNow();
  });
}

void Shard::OnClientClosed(const Session& session) {
  // The call was forwarded by its partition's shard, which need not be this one.
  if (session.key_wait && session.key_wait->call_id.load() != 0) {
    group().OnAll([wait = session.key_wait](Shard& shard) {
      shard.call_sender().forwarder().OnClientGone(*wait);
    });
  }
  tracking_.OnClientClosed(session);
}

void Shard::SetSettings(std::shared_ptr<const Settings> settings) {
  assert(group().IsCurrent(index()));  // Commands read the snapshot without a lock.
  loop_.SetSettings(std::move(settings));
  log_.writer().SetMode(SyncModeOf(loop_.settings()));
  command_stats_.OnSettings();
  coordinator_.workspace_options() = WorkspaceOptionsOf(loop_);
  replicas_.ApplySettings();
  // Compression starts before a limit that comes with it can evict.
  maintenance_.compression().SetTerms();
  maintenance_.memory().Share();
  maintenance_.PublishMemory();  // Other shards compare it with a new maxmemory.
}

void Shard::SetTopology(TopologyPtr topology) {
  assert(group().IsCurrent(index()));  // Commands read the snapshot without a lock.
  ++state().topology_count;
  state().led_until.resize(state().topology->partitions.size());
  for (uint32_t id = 0; id < state().led_until.size(); ++id) {
    if (state().Leads(id)) state().led_until[id] = state().topology_count;
  }
  const TopologyPtr before = std::exchange(state().topology, std::move(topology));
  if (state().clustered() && state().topology->formed) {
    ShownMap shown = commands::ShownMapOf(*state().topology, state().topology->self);
    // Connections keep their maps, so equal ones are shared.
    if (!state().shown_map || *state().shown_map != shown)
      state().shown_map = std::make_shared<const ShownMap>(std::move(shown));
  }
  if (state().partition_map != state().topology->map) {
    const uint32_t partitions = state().partitions();
    state().partition_map = state().topology->map;
    for (const auto& host : hosts_.all()) {
      if (HasSlots(*host)) host->SetMap(state().partition_map);
    }
    if (state().partitions() != partitions) replicas_.ApplySettings();
  }
  ports_.Steer();
  channels_.OnTopology(*before);
  coordinator_.workspace_options() = WorkspaceOptionsOf(loop_);
}

void Shard::ResetStats() {
  assert(group().IsCurrent(index()));  // A counter has one writer.
  health_.PublishStats();
  command_stats_.Reset();
  loop_.background().ResetUsage();
  ShardMemory& gauges = maintenance_.gauges();
  for (Counter* counter : {&gauges.defrag_hits, &gauges.defrag_misses, &gauges.defrag_key_hits,
                           &gauges.defrag_key_misses, &gauges.hits_for_peers, &gauges.disk_hits}) {
    counter->Reset();
  }
  if (index() == 0) loop_.shared().memory.defrag_ms.Reset();
}

}  // namespace server
