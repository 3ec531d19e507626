#include "server/shard/shard.h"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <ctime>
#include <tuple>
#include <utility>

#include "server/call/replies.h"
#include "server/io/system_random.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/partition/errors.h"
#include "server/partition/replica_id.h"
#include "server/scripting/long_scripts.h"
#include "server/shard/script_host.h"
#include "server/shard/shard_users.h"

namespace server {
namespace {

constexpr std::string_view kUnlogged =
    "UNCERTAIN The command may or may not take effect: there is no space to log what was written";

constexpr uint64_t kTickMs = 10;
constexpr uint64_t kTicksPerSecond = 1000 / kTickMs;
constexpr raft::Index kTransferEntriesMax = 64;  // A turn or a few of a busy partition.

int64_t ReadWallMs() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return static_cast<int64_t>(now.tv_sec) * 1000 + now.tv_nsec / 1000000;
}

}  // namespace

Shard::Shard(Node& node, int index, std::shared_ptr<const Settings> settings, TopologyPtr topology)
    : node_(node),
      command_names_(node.command_names()),
      index_(index),
      loop_(),
      mailbox_((uv_loop_init(&loop_), std::make_unique<Mailbox>(&loop_))),
      settings_(std::move(settings)),
      topology_(std::move(topology)),
      observations_(node.slow_command_ids()),
      executor_(node.checkpoint_worker(), *mailbox_),
      log_writer_({.on_safe = [this](uint64_t sequence) { OnLogSafe(sequence); },
                   .on_failed = [this](const std::string& what) { OnLogFailed(what); },
                   .on_full = [this](bool full) { OnLogFull(full); },
                   .on_written = [this] { stats_.log_writes.Add(); },
                   .on_synced = [this] { sync_times_.Add(log_threads_->write.last_job_ns()); }}),
      resolver_(std::make_unique<DnsResolver>(
          &loop_, DnsResolver::Options{.servers = settings_->discovery_dns_servers})),
      peers_(std::make_unique<Peers>(*this)),
      forwarder_(RandomBits(), static_cast<uint16_t>(index), ForwarderEvents()),
      read_buffer_(std::make_unique<char[]>(kReadBufferBytes)) {
  users_ = std::make_unique<ShardUsers>(*this);
  UpdateTime();
  NoteSettings();
  stats_.entries_to_apply.Set(UINT64_MAX);  // Until they were looked at.
  before_sleep_ = MakeHandle<uv_prepare_t>(
      [this](uv_prepare_t* raw) { return uv_prepare_init(&loop_, raw); }, this);
  busy_ = MakeHandle<uv_idle_t>([this](uv_idle_t* raw) { return uv_idle_init(&loop_, raw); }, this);
  tick_ =
      MakeHandle<uv_timer_t>([this](uv_timer_t* raw) { return uv_timer_init(&loop_, raw); }, this);
  pace_ =
      MakeHandle<uv_timer_t>([this](uv_timer_t* raw) { return uv_timer_init(&loop_, raw); }, this);
  uv_prepare_start(before_sleep_.get(),
                   [](uv_prepare_t* handle) { static_cast<Shard*>(handle->data)->EndIteration(); });
  uv_timer_start(
      tick_.get(), [](uv_timer_t* handle) { static_cast<Shard*>(handle->data)->OnTick(); }, kTickMs,
      kTickMs);
}

Shard::~Shard() {
  // Handles close in the loop's own time: drop all that hold one, then let it run until none is
  // left.
  stopping_ = true;
  (void)StopLog();  // A start that failed has not come to it.
  connections_.Clear();
  foreign_clients_.clear();
  listeners_.clear();
  peers_.reset();
  resolver_.reset();
  hosts_.clear();
  before_sleep_.reset();
  busy_.reset();
  tick_.reset();
  pace_.reset();
  mailbox_.reset();
  uv_run(&loop_, UV_RUN_DEFAULT);
  const int result = uv_loop_close(&loop_);
  assert(result == 0 && "a handle outlives its shard");
  (void)result;
}

void Shard::Run() { uv_run(&loop_, UV_RUN_DEFAULT); }

void Shard::Stop() { uv_stop(&loop_); }

// --- Time and turns

// CLOCK_MONOTONIC stands still while the machine is suspended, and leases would outlive that.
uint64_t Shard::ReadNs() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
}

void Shard::UpdateTime() {
  const uint64_t before_ms = time_.monotonic_ms;
  time_.wall_ms = ReadWallMs();
  turn_ns_ = ReadNs();
  time_.monotonic_ms = turn_ns_ / 1'000'000;
  access_clock_.SetTime(time_.wall_ms);
  const auto long_ms = static_cast<uint64_t>(settings_->election_timeout_ms) / 2;
  const bool was_paused = before_ms != 0 && time_.monotonic_ms - before_ms > long_ms;
  if (was_paused && peers_) [[unlikely]]
    peers_->DoubtLeases(time_.monotonic_ms);
}

// Before the loop sleeps. What one step yields may open gates for the next, so partitions come
// first, then the log, then replies and frames.
void Shard::EndIteration() {
  if (!errands_.empty()) RunErrands();
  FlushPartitions();
  while (log_writer_.Write() && !active_.empty()) FlushPartitions();
  for (size_t i = 0; i < gates_opened_.size(); ++i) gates_opened_[i]->replies().ServeWaiters();
  gates_opened_.clear();
  if (!broadcasts_.empty()) TellBroadcasts();
  copies_forgotten_ = false;
  for (const uint64_t number : std::exchange(to_resume_, {})) {
    if (Connection* connection = FindConnection(number)) connection->Resume();
  }
  // Send a subscription or a setting to the peers first, so that its client rarely outruns it.
  Standalone* const shared = index_ == 0 ? node_.standalone() : nullptr;
  if (shared != nullptr && shared->Flush()) peers_->Flush();
  for (size_t i = 0; i < to_flush_.size(); ++i) {
    Connection* connection = FindConnection(to_flush_[i]);
    if (connection == nullptr) continue;
    connection->wants_flush_ = false;
    connection->FlushOutput();
  }
  to_flush_.clear();
  if (shared != nullptr) shared->Flush();
  peers_->Flush();
  alive_said_ms_ = time_.monotonic_ms;
  connections_.FreeRemoved();

  PaceCheckpoints();
  const bool busy = !active_.empty() || !gates_opened_.empty() || !to_resume_.empty();
  if (busy == busy_running_) return;
  busy_running_ = busy;
  if (busy) {
    uv_idle_start(busy_.get(), [](uv_idle_t*) {});
  } else {
    uv_idle_stop(busy_.get());
  }
}

// Keeps heartbeats flowing during a long command, which would otherwise cause elections. A stuck
// command never gets here, so its shard loses its leaderships, as it should.
void Shard::OnProgress() {
  const uint64_t now_ms = ReadNs() / 1'000'000;
  if (now_ms - alive_said_ms_ < static_cast<uint64_t>(settings_->heartbeat_interval_ms)) return;
  alive_said_ms_ = now_ms;
  for (const auto& host : hosts_) {
    if (host->partition().started()) host->partition().replica().SayAlive();
  }
  peers_->SendHeartbeatsNow();
  // For the command it is still the time at which it began.
  const auto time = std::pair(time_, turn_ns_);
  peers_->ReceiveNow();
  std::tie(time_, turn_ns_) = time;
}

void Shard::FlushPartitions() {
  std::swap(active_, flushing_);
  for (PartitionHost* host : flushing_) {
    host->active_mark = false;
    if (HasSlots(*host) || log_ == nullptr) {
      host->Flush();
    } else {
      // The control group is as good as appendfsync always, whatever that is set to.
      const uint64_t before = log_->last_sequence();
      host->Flush();
      if (log_->last_sequence() != before) log_writer_.SyncNow([] {});
    }
    FreeGarbage(*host);
    host_ticks_.OnFlushed(*host);
    may_pace_ = may_pace_ || host->checkpoints().running() || host->verifier().digesting();
  }
  flushing_.clear();
}

// What was cleared or was large goes on another thread: no pause, whatever its size.
void Shard::FreeGarbage(PartitionHost& host) {
  std::shared_ptr<storage::Garbage> garbage = host.partition().keyspace().TakeGarbage();
  if (garbage) node_.Free(std::move(garbage));
}

void Shard::OnTick() {
  UpdateTime();
  host_ticks_.Tick(time_.monotonic_ms, static_cast<uint64_t>(settings_->heartbeat_interval_ms));
  log_writer_.Tick(time_.monotonic_ms);
  peers_->Tick(time_.monotonic_ms);
  ++ticks_;
  if (paused() && time_.wall_ms >= paused_until_ms_) SetPause(0, false);
  if (!retiring_.empty()) ContinueRetiring();
  if (log_recovery_) ContinueLogRecovery();
  if (!elsewhere_.empty()) AskElsewhereAgain();
  TickForwarder();
  if (scripts_) scripts_->sharing().heard.Tick(time_.monotonic_ms);
  bool expiry_is_due = expiring_;
  for (expire_credit_ += settings_->hz * static_cast<int64_t>(kTickMs); expire_credit_ >= 1000;
       expire_credit_ -= 1000) {
    expiry_is_due = true;
  }
  if (expiry_is_due) ExpireKeys();
  ShowLoading();
  KeepWithinMemory();
  MeasureFitness();
  if (ticks_ % (kTicksPerSecond / 10) == 0) {
    PublishStats();
    ShareMemory();
    LimitClientMemory();
  }
  if (ticks_ % kTicksPerSecond == 0) {
    connections_.ForEach([](Connection& connection) { connection.OnSecond(); });
    VerifySome();
    tracked_keys_.Sweep();
  }
  ForgetTrackedKeys();
  if (ticks_ % (kTicksPerSecond / 10) == 0) WatchCoverage();
  if (index_ == 0) node_.OnTick(time_.monotonic_ms);
}

// --- Partitions

bool Shard::loading() const { return node_.loading(); }

void Shard::OnActive(PartitionHost& host) {
  if (host.active_mark) return;
  host.active_mark = true;
  active_.push_back(&host);
}

void Shard::OnGatesOpened(PartitionHost& host) {
  if (std::find(gates_opened_.begin(), gates_opened_.end(), &host) == gates_opened_.end()) {
    gates_opened_.push_back(&host);
  }
}

void Shard::OnGatesFailed(PartitionHost& host, raft::Index above, GateFailure failure) {
  std::string_view why = failure == GateFailure::kUnknown ? kUncertainError : kNotExecutedError;
  if (failure == GateFailure::kUnknown && host.partition().IsLeader()) why = kUnlogged;
  std::string error;
  resp::Writer(error, 2).Error(why);
  connections_.ForEach(
      [&](Connection& connection) { connection.OnGatesFailed(&host.partition(), above, error); });
}

void Shard::OnReady(const std::vector<uint64_t>& connections) {
  if (connections.empty()) return;
  const uint64_t now_ns = ReadNs();
  for (const uint64_t number : connections) {
    Connection* connection = FindConnection(number);
    if (connection == nullptr) continue;
    const uint64_t since_ns = std::exchange(connection->gated_since_ns_, 0);
    if (since_ns != 0) gate_times_.Add(now_ns - std::min(now_ns, since_ns));
    WantsFlush(*connection);
  }
}

void Shard::OnRoleChanged(PartitionHost& host) {
  if (!host.partition().started()) return;
  // Alone it elects itself at once, so that nobody ever sees a server without a leader.
  if (!host.ready_mark && (host.partition().serving() || !host.membership().alone())) {
    host.ready_mark = true;
    node_.PartitionReady();
  }
  const raft::Core& core = host.partition().replica().core();
  const raft::NodeId leader =
      host.partition().serving() || !host.partition().IsLeader() ? core.leader() : raft::kNobody;
  node_.OnLeader(host.id(), NodeOf(leader), core.term());
  const bool serves = host.partition().serving();
  if (serves == host.served_mark) return;
  // What was settled in an earlier term is so in this one.
  if (serves && host.membership().settled_revision() != 0) OnSettled(host);
  host.served_mark = serves;
  if (serves) stats_.elections_won.Add();
  logging::Info("partition {} {} term={} log={}/{}", host.id(),
                serves ? "became leader" : "ceased to lead", core.term(), core.last().term,
                core.last().index);
}

void Shard::Report(PartitionHost& host, bool error, const std::string& event) {
  if (error) {
    logging::Error("partition {} {}", host.id(), event);
  } else {
    logging::Info("partition {} {}", host.id(), event);
  }
}

std::string Shard::MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const {
  const ClusterNode* node = topology_->Find(NodeOf(leader));
  if (node == nullptr || !node->has_address()) return "";
  const EndpointType type = settings_->cluster_preferred_endpoint_type;
  // Without a host, the client takes the one that it asked.
  std::string host;
  if (type != EndpointType::kUnknown) host = EndpointHost(*node, type == EndpointType::kHostname);
  return "MOVED " + std::to_string(slot) + " " + host + ":" +
         std::to_string(node->PortFor(encrypted));
}

bool Shard::Leads(uint32_t partition) const {
  const PartitionPlacement* place = PlaceOf(partition);
  return place != nullptr && place->leader == topology_->self;
}

uint32_t Shard::OwnPartition() const {
  uint32_t own = 0;
  for (uint32_t partition = partitions(); partition-- > 0;) {
    if (!Leads(partition)) continue;
    own = partition;
    if (host(partition) != nullptr) break;
  }
  return own;
}

void Shard::OnPartition(uint32_t partition, Deferred command) {
  // What came earlier runs earlier, wherever that is.
  if (forwards(partition, command.stale) && Forward(partition, LeaderElsewhere(partition), command))
    return;
  if (PartitionHost* local = RunningHost(partition)) return local->Submit(std::move(command));
  Shard* owner = node_.ShardOf(partition);
  if (owner == nullptr || owner == this) return AskElsewhere(partition, std::move(command));
  // There and back: the answer belongs to this thread.
  auto answer = std::move(command.answer);
  command.answer = [home = mailbox_.get(), answer = std::move(answer)](std::string reply) {
    home->Post([answer, reply = std::move(reply)]() mutable { answer(std::move(reply)); });
  };
  owner->mailbox().PostCommand([owner, partition, command = std::move(command)](bool busy) mutable {
    if (busy)
      return command.answer(commands::ErrorReply(scripting::BusyError(*owner->busy_with())));
    owner->RefreshMonotonicTime();  // After the command was read, as for commands of its own.
    owner->OnPartition(partition, std::move(command));
  });
}

bool Shard::IsInStep(const raft::Core& core, const raft::Progress& follower) const {
  return follower.state == raft::Progress::State::kReplicate &&
         follower.match + kTransferEntriesMax >= core.last().index;
}

bool Shard::TransferLeadership(uint32_t partition, raft::NodeId to) {
  PartitionHost* local = host(partition);
  if (local == nullptr || !local->partition().serving()) return false;
  if (local->partition().replica().core().transferring()) return false;
  local->partition().Seal();
  // Writes wait while a transfer is under way, so one to a member that is far behind has to wait
  // until it has caught up.
  const raft::Core& core = local->partition().replica().core();
  const auto ready = std::find_if(
      core.followers().begin(), core.followers().end(), [&](const raft::Progress& follower) {
        return NodeOf(follower.id) == NodeOf(to) && IsInStep(core, follower);
      });
  if (ready == core.followers().end()) return false;
  local->partition().replica().TransferLeadership(ready->id);
  OnActive(*local);
  return true;
}

bool Shard::HandOverLeaderships(bool waits) {
  bool has_successors = false;
  for (const auto& host : hosts_) {
    if (!host->partition().started()) continue;
    const raft::Core& core = host->partition().replica().core();
    if (!host->partition().IsLeader()) continue;
    const raft::Progress* best = BestSuccessor(core, waits);
    if (best == nullptr) continue;
    has_successors = true;
    if (!core.transferring()) TransferLeadership(host->id(), NodeOf(best->id));
  }
  return has_successors;
}

void Shard::OnLinkBroken(raft::NodeId node) {
  for (const auto& host : hosts_) host->OnLinkBroken(node);
  AbandonCalls(node);
  if (!scripts_) return;
  scripts_->sharing().heard.OnGone(node);
  scripts_->sharing().sent.erase(node);
}

void Shard::Suspect(raft::NodeId node) {
  for (const auto& host : hosts_) {
    if (!host->partition().started()) continue;
    host->partition().Seal();
    const raft::NodeId leader = host->partition().replica().core().leader();
    if (NodeOf(leader) != node) continue;
    host->partition().replica().Suspect(leader);
    OnActive(*host);
  }
}

bool Shard::TakeMoveBytes(size_t bytes) {
  if (!node_.move_bandwidth().Take(bytes, time_.monotonic_ms)) return false;
  stats_.move_bytes.Add(bytes);
  return true;
}

void Shard::After(int64_t delay_ms, std::function<void()> work) {
  struct Once {
    uv_timer_t timer;
    std::function<void()> work;
  };
  auto* once = new Once{{}, std::move(work)};
  uv_timer_init(&loop_, &once->timer);
  once->timer.data = once;
  uv_timer_start(
      &once->timer,
      [](uv_timer_t* timer) {
        auto* due = static_cast<Once*>(timer->data);
        auto* shard = static_cast<Shard*>(timer->loop->data);
        if (!shard->stopping_) {
          shard->UpdateTime();
          due->work();
        }
        uv_close(reinterpret_cast<uv_handle_t*>(timer),
                 [](uv_handle_t* closed) { delete static_cast<Once*>(closed->data); });
      },
      static_cast<uint64_t>(delay_ms), 0);
  loop_.data = this;
}

}  // namespace server
