#include "tests/simulation/cluster/sim_node.h"

#include <algorithm>
#include <cassert>
#include <cstring>

#include "base/little_endian.h"
#include "raft/codec.h"

namespace sim {
namespace {

constexpr Time kTick = 10 * kMillisecond;           // server/shard/shard.cc
constexpr Time kCheckpointPace = 1 * kMillisecond;  // server/shard/maintenance.cc
constexpr size_t kCheckpointSliceBytes = 128 << 10;
constexpr uint64_t kExpireEveryMs = 100;  // hz 10
constexpr size_t kExpireSampleKeys = 20;
constexpr size_t kPacketBytes = 256;             // Enough for most messages.
constexpr raft::Index kTransferEntriesMax = 64;  // server/shard/shard.cc

}  // namespace

SimNode::SimNode(World& world, Seat seat, uint64_t seed)
    : world_(world),
      seat_(seat),
      random_(seed),
      clock_(world.queue(), static_cast<Time>(random_.Below(1000 * kSecond))),
      disk_(std::make_unique<SimulatedDisk>(random_.Next())),
      store_(std::make_unique<MemoryStore>()),
      by_partition_(world.plan().groups_max() + 1),
      packets_(world.plan().nodes + 1) {}

SimNode::~SimNode() {
  if (running_) EndProcess(false);
}

void SimNode::Start() {
  assert(!running_);
  ++incarnation_;
  dying_ = iteration_end_scheduled_ = pacing_ = false;
  paused_until_ = 0;
  refuses_.clear();
  running_ = true;
  StartServer();
  UpdateTime();
  if (!OpenLogs()) {
    if (refuses_ != noted_) Note("does not start: " + refuses_);
    noted_ = refuses_;
    return disk_->power_is_off() ? LosePower() : EndProcess(false);
  }
  checkpoints_ = NewExecutor([this] {
    return static_cast<Time>(random_.Between(200, 5000)) +
           static_cast<Time>(random_.Below(static_cast<uint64_t>(disk_delay_max) + 1));
  });
  Note("starts, incarnation " + std::to_string(incarnation_));
  StartCluster();
  TickAfter(static_cast<Time>(random_.Below(kTick)));
  ScheduleIterationEnd();
}

void SimNode::UpdateTime() {
  time_ = {clock_.wall_ms(), clock_.monotonic_ms()};
  server_->SetTime(time_);
}

void SimNode::Kill() {
  if (running_) EndProcess(false);
}

void SimNode::LosePower() {
  if (running_) EndProcess(true);
  disk_->Crash();
  if (world_.plan().sync_mode != storage::SyncMode::kAlways) may_have_lost_ = true;
}

// Ends the process from within one of its own events.
void SimNode::EndSoon() {
  dying_ = true;
  world_.queue().At(world_.queue().now(), [this, incarnation = incarnation_] {
    if (incarnation == incarnation_ && running_) EndProcess(false);
  });
}

void SimNode::ReplaceDisk() {
  Note("comes back on an empty disk");
  if (running_) EndProcess(true);
  disk_ = std::make_unique<SimulatedDisk>(random_.Next());
  store_ = std::make_unique<MemoryStore>();
  ++tenant_;
  registry_.clear();
  records_.clear();
  may_have_lost_ = started_before_ = disk_damaged = false;
}

void SimNode::EndProcess(bool machine_too) {
  if (refuses_.empty()) {
    Note(machine_too ? "loses power" : "its process ends");
    noted_.clear();
  }
  dying_ = true;
  cluster_.reset();
  host_ticks_ = {};
  std::fill(by_partition_.begin(), by_partition_.end(), nullptr);
  // The kernel closes a dead process's sockets. A machine that goes down just falls silent.
  if (!machine_too) std::ranges::for_each(server_->shards(), &SimShard::CloseSockets);
  server_.reset();  // Work that the destructors submit is dropped.
  replicas_.clear();
  keeper_.reset();
  logs_.clear();
  lost_at_start_.clear();
  heard_.clear();
  deferred_tasks_.clear();
  checkpoints_.reset();
  for (std::string& packet : packets_) packet.clear();
  held_.clear();
  running_ = false;
  world_.OnProcessEnded(*this, machine_too);
}

// As server/node/orderly_shutdown.cc does it, but for a fixed time.
void SimNode::Shutdown() {
  if (!running_ || paused()) return;
  Note("shuts down");
  for (auto& [id, replica] : replicas_) {
    if (!replica.host->partition().started() || !replica.host->state().IsLeader()) continue;
    const raft::Core& core = replica.host->core();
    const raft::Progress* best = nullptr;
    for (const raft::Progress& follower : core.followers()) {
      if (best == nullptr || follower.match > best->match) best = &follower;
    }
    if (best != nullptr) TransferLeadership(id, best->id);
  }
  At(world_.queue().now() + 300 * kMillisecond, false, [this] {
    for (Log& log : logs_) {
      for (SimExecutor* executor :
           {log.writes.get(), log.writes_beside.get(), log.prepares.get()}) {
        executor->Stop();
      }
      (void)log.writer->Finish();
    }
    EndSoon();
  });
}

void SimNode::Pause(Time duration) {
  if (!running_) return;
  paused_until_ = std::max(paused_until_, world_.queue().now() + duration);
  world_.queue().At(paused_until_, [this, incarnation = incarnation_] {
    if (incarnation == incarnation_ && running_ && !paused()) Resume();
  });
}

// Events that arrived during the pause run in one iteration. Sockets are read in random order.
void SimNode::Resume() {
  Note("goes on");
  std::deque<Held> held = std::exchange(held_, {});
  if (random_.Percent(50)) {
    std::map<Seat, uint64_t> ranks;
    for (const Held& event : held) ranks.try_emplace(event.source, random_.Next());
    std::stable_sort(held.begin(), held.end(), [&](const Held& one, const Held& other) {
      return ranks.at(one.source) < ranks.at(other.source);
    });
  }
  for (Held& event : held) {
    if (dying_) return;
    event.work();
  }
}

// An iteration usually handles one event, and sometimes several.
void SimNode::ScheduleIterationEnd() {
  if (iteration_end_scheduled_ || dying_ || !running_) return;
  if (!random_.Percent(15)) return EndIteration();
  iteration_end_scheduled_ = true;
  At(world_.queue().now() + static_cast<Time>(random_.Below(300)), true,
     [this] { iteration_end_scheduled_ = false; });
}

void SimNode::EndIteration() {
  UpdateTime();
  FlushPartitions();
  for (Log& log : logs_) {
    while (log.writer->Write() && server_->has_work()) FlushPartitions();
  }
  for (SimShard& shard : server_->shards()) shard.state().log_memory_full = limits_.log.exhausted();
  server_->ServeWaiters();
  while (!deferred_tasks_.empty() && !dying_) {
    for (EventQueue::Work& task : std::exchange(deferred_tasks_, {})) task();
  }
  if (dying_) return;
  for (SimShard& shard : server_->shards()) shard.Flush();
  for (Seat to = 1; to < packets_.size(); ++to) {
    if (!packets_[to].empty()) world_.Send(seat_, to, std::exchange(packets_[to], {}));
  }
  PaceCheckpoints();
  if (server_->has_work()) At(world_.queue().now() + 50, true, [] {});
  if (tick_at_ > world_.queue().now() + kTick && !IsQuiet()) TickAfter(kTick);
}

void SimNode::FlushPartitions() {
  for (SimShard& shard : server_->shards())
    shard.hosts().ForEachActive([this](server::PartitionHost& host) { FlushHost(host); });
}

void SimNode::FlushHost(server::PartitionHost& host) {
  Log& log = LogOf(host.id());
  const uint64_t before = log.log->last_sequence();
  host.Flush();
  // The control group always waits for a sync, regardless of appendfsync.
  if (!server::HasSlots(host) && log.log->last_sequence() != before) log.writer->SyncNow([] {});
  (void)host.keyspace().TakeGarbage();
  if (host.partition().started()) world_.OnFlushed(*this, *replica(host.id()));
  host_ticks_.OnFlushed(host);
  may_pace_ = may_pace_ || host.checkpoints().running();
}

void SimNode::PaceCheckpoints() {
  if (pacing_ || !may_pace_) return;
  size_t running = 0;
  for (const auto& [id, replica] : replicas_) running += replica.host->checkpoints().running();
  may_pace_ = running > 0;
  if (running == 0) return;
  pacing_ = true;
  At(world_.queue().now() + kCheckpointPace, true, [this, running] {
    pacing_ = false;
    for (auto& [id, replica] : replicas_) {
      if (!replica.host->checkpoints().running()) continue;
      replica.host->checkpoints().Advance(kCheckpointSliceBytes / running);
    }
  });
}

void SimNode::OnTick() {
  host_ticks_.Tick(time_.monotonic_ms, world_.plan().heartbeat_interval_ms);
  if (time_.monotonic_ms >= expire_at_ms_) ExpireKeys();
  for (Log& log : logs_) log.writer->Tick(time_.monotonic_ms);
  for (SimShard& shard : server_->shards()) shard.Tick();
  for (const auto& [peer, heard] : heard_) {
    if (!IsConnected(peer)) BreakCalls(peer);
  }
  JudgeFitness();
  if (world_.plan().moves_slots && time_.monotonic_ms >= measure_at_ms_) Measure();
  watch_->Tick(time_.monotonic_ms);
  cluster_->Tick(time_.monotonic_ms, time_.wall_ms);
  keeper_->Tick(time_.monotonic_ms);
  if (!IsQuiet()) return TickAfter(kTick);
  // Production's shard wakes up every 10 ms all the same, and finds nothing to do.
  const uint64_t beat_ms = world_.plan().heartbeat_interval_ms;
  uint64_t next_ms = (time_.monotonic_ms / beat_ms + 1) * beat_ms;
  next_ms = std::min(next_ms, cluster_->next_tick_ms());
  if (some_may_expire_) next_ms = std::min(next_ms, expire_at_ms_);
  TickAfter(std::max(kTick, static_cast<Time>(next_ms) * kMillisecond - clock_.monotonic() + 1));
}

bool SimNode::IsQuiet() const {
  return host_ticks_.all_quiet() && cluster_->next_tick_ms() != 0 &&
         std::ranges::all_of(server_->shards(), [](SimShard& shard) {
           return shard.coordinator().idle() && !shard.has_timers() &&
                  shard.router().forwarder().calls() == 0;
         });
}

// Replaces the scheduled tick. The delay is measured on the node's own clock.
void SimNode::TickAfter(Time own_delay) {
  tick_at_ = world_.queue().now() + clock_.TrueTime(own_delay);
  At(tick_at_, true, [this, tick = ++tick_] {
    if (tick == tick_) OnTick();
  });
}

void SimNode::ExpireKeys() {
  expire_at_ms_ = time_.monotonic_ms + kExpireEveryMs;
  some_may_expire_ = false;
  for (auto& [id, replica] : replicas_) {
    if (!replica.host->partition().started() || !replica.host->partition().expiry().MayExpire())
      continue;
    some_may_expire_ = true;
    replica.host->partition().expiry().ExpireSome(kExpireSampleKeys);
    OnActive(*replica.host);
  }
}

void SimNode::OnActive(server::PartitionHost& host) {
  server_->ShardOf(host.id()).hosts().Activate(host);
}

void SimNode::OnGatesOpened(server::PartitionHost& host) {
  server_->ShardOf(host.id()).hosts().OnGatesOpened(host);
}

void SimNode::OnRoleChanged(server::PartitionHost& host) {
  if (!host.partition().started()) return;
  const raft::Core& core = host.core();
  const raft::NodeId leader =
      host.partition().serving() || !host.state().IsLeader() ? core.leader() : raft::kNobody;
  if (!keeper_->HoldsRetired(host.id()))
    cluster_->OnLeader(host.id(), server::NodeOf(leader), core.term());
  const bool serves = host.partition().serving();
  if (serves == host.served_mark) return;
  if (serves && host.membership().settled_revision() != 0) OnSettled(host);
  host.served_mark = serves;
  Note("partition " + std::to_string(host.id()) + (serves ? " became leader" : " ceased to lead") +
       " term=" + std::to_string(core.term()) + " log=" + std::to_string(core.last().term) + "/" +
       std::to_string(core.last().index));
}

void SimNode::Report(server::PartitionHost& host, bool error, const std::string& event) {
  Note("partition " + std::to_string(host.id()) + " " + event);
  if (error && !disk_damaged) {
    world_.Violation(seat_,
                     "partition " + std::to_string(host.id()) + " on a sound disk: " + event);
  }
}

// The format of messages between simulated nodes.
//
//   a packet, little-endian:  node u64 | frame*
//   frame:                    kind u8 | size u32 | payload
//   of raft:                  partition u32 | from u64 | to u64 | an encoded raft::Message

std::string& SimNode::PacketTo(Seat to) {
  std::string& packet = packets_[to];
  if (packet.empty()) {
    packet.reserve(kPacketBytes);
    base::PutInteger(self(), packet);
  }
  return packet;
}

void SimNode::SendRaft(uint32_t partition, raft::NodeId from, raft::NodeId to,
                       const raft::Message& message) {
  if (dying_) return;
  std::string& packet = PacketTo(SeatOf(to));
  base::PutInteger(static_cast<uint8_t>(server::PeerFrame::kRaft), packet);
  const size_t size_at = packet.size();
  base::PutInteger(uint32_t{0}, packet);
  base::PutInteger(partition, packet);
  base::PutInteger(from, packet);
  base::PutInteger(to, packet);
  raft::Encode(message, packet);
  const auto size = static_cast<uint32_t>(packet.size() - size_at - sizeof(uint32_t));
  std::memcpy(packet.data() + size_at, &size, sizeof size);
}

void SimNode::OnPacket(Seat from, std::string packet) {
  if (!running_) return;
  const auto read = [this, packet = std::move(packet)] {
    base::Reader reader(packet);
    const auto node = reader.Take<uint64_t>();
    while (!reader.AtEnd() && reader.ok()) {
      const auto kind = static_cast<server::PeerFrame>(reader.Take<uint8_t>());
      base::Reader frame(reader.TakeBytes(reader.Take<uint32_t>()));
      if (kind != server::PeerFrame::kRaft) {
        OnControlFrame(node, kind, frame.TakeBytes(frame.rest()));
        continue;
      }
      const auto partition = frame.Take<uint32_t>();
      const auto replica_from = frame.Take<uint64_t>();
      const auto to = frame.Take<uint64_t>();
      OnRaftFrame(replica_from, to, partition, frame.TakeBytes(frame.rest()));
    }
  };
  RunEvent(incarnation_, true, read, from);
}

// Drops frames for another incarnation of the replica, as the server does.
void SimNode::OnRaftFrame(raft::NodeId from, raft::NodeId to, uint32_t partition,
                          std::string_view payload) {
  SimReplica* own = replica(partition);
  if (own == nullptr || own->host->replica_id() != to) return;
  const std::optional<raft::Message> message = raft::Decode(payload);
  if (!message) return world_.Violation(seat_, "a message does not decode");
  if (std::holds_alternative<raft::Heartbeat>(*message) ||
      std::holds_alternative<raft::HeartbeatReply>(*message)) {
    watch_->OnHeard(server::NodeOf(from), time_.monotonic_ms);
  }
  own->host->OnMessage(from, *message);
}

void SimNode::OnCall(raft::NodeId from, CallFrame frame) {
  const auto read = [this, from, frame = std::move(frame)] {
    server_->ShardOf(frame.partition).OnFrame(from, frame);
  };
  RunEvent(incarnation_, true, read, SeatOf(from));
}

void SimNode::AbandonCalls(raft::NodeId peer) {
  RunEvent(incarnation_, true, [this, peer] { BreakCalls(peer); });
}

void SimNode::BreakCalls(raft::NodeId peer) {
  for (SimShard& shard : server_->shards()) shard.OnLinkBroken(peer);
}

void SimNode::OnLinkBroken(Seat peer) {
  if (!running_) return;
  const auto note = [this, peer] {
    const auto heard =
        std::ranges::find(heard_, peer, [](auto& each) { return SeatOf(each.first); });
    if (heard != heard_.end()) BreakCalls(heard_.extract(heard).key());
    for (auto& [id, replica] : replicas_) {
      if (!replica.host->partition().started()) continue;
      const auto& followers = replica.host->core().followers();
      const auto found = std::find_if(followers.begin(), followers.end(),
                                      [&](const auto& each) { return SeatOf(each.id) == peer; });
      if (found != followers.end()) replica.host->OnLinkBroken(server::NodeOf(found->id));
    }
  };
  RunEvent(incarnation_, true, note, peer);
}

void SimNode::Suspect(Seat peer) {
  if (!running_) return;
  const auto note = [this, peer] { SuspectLeader(peer); };
  RunEvent(incarnation_, true, note, peer);
}

// As Shard::Suspect does it.
void SimNode::SuspectLeader(Seat peer) {
  for (auto& [id, replica] : replicas_) {
    if (!replica.host->partition().started()) continue;
    replica.host->partition().Seal();
    const raft::NodeId leader = replica.host->core().leader();
    if (leader == raft::kNobody || SeatOf(leader) != peer) continue;
    replica.host->replica().Suspect(leader);
    OnActive(*replica.host);
  }
}

void SimNode::Accept(const std::shared_ptr<SimConnection>& connection) {
  server_->Accept(connection, static_cast<uint32_t>(random_.Below(world_.plan().shards)));
}

// As Shard::TransferLeadership does it.
bool SimNode::TransferLeadership(uint32_t partition, raft::NodeId to) {
  SimReplica* own = replica(partition);
  if (own == nullptr || paused() || !own->host->partition().serving()) return false;
  if (own->host->core().transferring()) return false;
  own->host->partition().Seal();
  const raft::Core& core = own->host->core();
  const auto ready = std::find_if(
      core.followers().begin(), core.followers().end(), [&](const raft::Progress& follower) {
        return server::NodeOf(follower.id) == server::NodeOf(to) &&
               follower.state == raft::Progress::State::kReplicate &&
               follower.match + kTransferEntriesMax >= core.last().index;
      });
  if (ready == core.followers().end()) return false;
  server::BeginTransfer(own->host->partition(), ready->id);
  OnActive(*own->host);
  ScheduleIterationEnd();
  return true;
}

bool SimNode::ChangeReads() {
  if (!running_ || paused()) return false;
  reads_by_round_ = !reads_by_round_;
  Note(std::string("read-consistency is ") + (reads_by_round_ ? "readindex" : "lease"));
  for (auto& [id, replica] : replicas_) {
    replica.host->SetLive({.checkpoint_log_bytes = world_.plan().checkpoint_log_bytes,
                           .reads_by_round = reads_by_round_,
                           .thresholds = {},
                           .eviction = {}});
  }
  return true;
}

bool SimNode::StartCheckpoint(uint32_t partition) {
  SimReplica* own = replica(partition);
  if (own == nullptr || paused() || !own->host->checkpoints().Start()) return false;
  OnActive(*own->host);
  ScheduleIterationEnd();
  return true;
}

}  // namespace sim
