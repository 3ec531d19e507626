#include "server/node/orderly_shutdown.h"

#include <algorithm>
#include <cassert>
#include <csignal>
#include <memory>

#include "server/commands/session/moving_notice.h"
#include "server/partition/replica/memory_shortage.h"
#include "server/platform/io/service_manager.h"
#include "server/platform/logging/logging.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kHandOverTimeoutMs = 3000;
static_assert(kHandOverTimeoutMs >= WarmHandover::kWaitMsMax + 1000);
constexpr uint64_t kWaitForFittestMs = 1000;  // The first part of kHandOverTimeoutMs.
constexpr uint64_t kAskToMoveMs = 1000;  // A client that stays idle for so long gets no notice.
constexpr uint64_t kMoveTimeoutMs = kAskToMoveMs + commands::kMovingSeconds * 1000;
constexpr uint64_t kLastRepliesTimeoutMs = 2000;
constexpr uint64_t kConcludeTimeoutMs = 15'000;
constexpr uint64_t kQuietMs = 50;  // Longer than clients take to follow a MOVED.
// Clients are redirected for kRedirectMs. Then each is closed once it has been silent for
// kSilentMs, because a pipelining client always has commands in flight. After kBusyClientsMs, a
// client is closed after its next reply.
constexpr uint64_t kRedirectMs = 150;
constexpr int64_t kSilentMs = 150;
constexpr uint64_t kBusyClientsMs = 1000;

// Begins the transfers that are due, and returns whether the peers can do without this shard.
bool HandOverShard(Shard& shard, bool prefer_fit) {
  if (!shard.settings().cluster_enabled) return true;
  const Topology& topology = *shard.state().topology;
  return !HandOverAll(shard.hosts(), topology, prefer_fit) &&
         !IsNeededByPeers(shard.hosts(), topology, shard.settings());
}

// Returns true once the replicas are closed, and the node has been told.
bool ConcludeShard(Shard& shard) {
  // The pause stops expiry.
  shard.clients().SetPause({.until_ms = INT64_MAX, .writes_only = true, .is_internal = true});
  bool is_done = !shard.loop().has_deferred();
  for (const auto& host : shard.hosts().all()) {
    if (!HasSlots(*host) || !host->partition().started() || host->lost() ||
        host->shortage().active())
      continue;
    ConcludeAlone(*host);
    is_done = false;
  }
  return is_done;
}

bool HasRunningPeer(const Topology& topology) {
  return std::ranges::any_of(topology.nodes, [&](const ClusterNode& node) {
    return node.id != topology.self && node.connected && !node.suspected &&
           node.unfit != Unfit::kStopping;
  });
}

// As in Redis, a server with save points saves before it exits. With a log, that only brings the
// RDB file up to date, which would take too long for the data of a whole disk.
bool SavesOnSignal(const Settings& settings) {
  if (settings.save.empty()) return false;
  return !settings.appendonly || (!settings.cluster_enabled && settings.rdb_save == RdbSave::kYes &&
                                  settings.tiering == TieringMode::kNo);
}

}  // namespace

void OrderlyShutdown::OnSignal(int signal) {
  logging::Info("received {}, shutting down", signal == SIGTERM ? "SIGTERM" : "SIGINT");
  if (stopping()) {
    // As in Redis, a second Ctrl-C exits at once. Service managers may send SIGTERM twice.
    if (signal != SIGINT) return;
    logging::Warn("not waiting for the rest");
    exit_code_ = 1;
    return Finish();
  }
  const ShutdownOptions& options =
      signal == SIGTERM ? settings_.shutdown_on_sigterm : settings_.shutdown_on_sigint;
  const bool saves = !options.nosave && SavesOnSignal(settings_);
  const bool needs_save = options.save || !settings_.appendonly;
  if (options.force || !needs_save) {
    waiters_.push_back([this](const std::string& error) {
      if (!error.empty()) Begin(FinalSave::kNever);
    });
  }
  const FinalSave otherwise = options.nosave ? FinalSave::kNever : FinalSave::kToStayWarm;
  Begin(options.save || saves ? FinalSave::kAlways : otherwise);
}

void OrderlyShutdown::Request(FinalSave save, Done done) {
  waiters_.push_back(std::move(done));
  if (stopping()) return;
  logging::Info("a client has sent SHUTDOWN, shutting down");
  Begin(save);
}

void OrderlyShutdown::Abort(const std::string& what) {
  logging::Error("stopping: {}", what);
  exit_code_ = 1;
  Finish();
}

void OrderlyShutdown::Tick(uint64_t now_ms) {
  now_ms_ = now_ms;
  if (stage_ == Stage::kSaving) Save();
  if (stage_ == Stage::kHandingOver) HandOver();
  if (stage_ == Stage::kMoving) MoveClients();
  if (stage_ == Stage::kReplying) FinishReplies();
  if (stage_ == Stage::kClosing) CloseClients();
  if (stage_ == Stage::kConcluding) Conclude();
}

void OrderlyShutdown::Begin(FinalSave save) {
  keeps_warm_ = save == FinalSave::kToStayWarm && saves_.worker().MayStopWarm();
  if (save != FinalSave::kAlways && (!keeps_warm_ || settings_.cluster_enabled))
    return BeginHandOver();
  Enter(Stage::kSaving);
  PauseWrites(true);
  Save();
}

// A single server must not acknowledge writes that its last save lacks.
void OrderlyShutdown::PauseWrites(bool paused) {
  if (!settings_.cluster_enabled)
    shards_[0].clients().Pause(
        {.until_ms = paused ? INT64_MAX : 0, .writes_only = true, .is_internal = true});
}

// Writes from before the pause may still wait for values on disk or for memory. Returns true once
// none of them can run after the last save.
bool OrderlyShutdown::FinishWrites() {
  PartitionHost* const host = shards_[0].hosts().FindStarted(0);
  if (settings_.cluster_enabled || host == nullptr || !host->deferred().MayWriteLater())
    return true;
  if (stage_ms() >= kLastRepliesTimeoutMs) host->deferred().RefuseAllWaiting();
  return false;
}

// Ends a running save first, because that one may lack the latest writes.
void OrderlyShutdown::Save() {
  if (saving_) return;
  if (shards_[0].state().loading()) return BeginHandOver();
  if (saves_.status().running) return saves_.Cancel();  // The next tick tries again.
  if (!FinishWrites()) return;
  saving_ = true;
  if (keeps_warm_) return saves_.worker().CheckpointToStopWarm([this] { BeginHandOver(); });
  saves_.Start(0, Saves::Cause::kShutdown, [this](const std::string& error) {
    saving_ = false;
    // CLIENT UNPAUSE may have let writes in. The next tick saves again.
    const bool unpaused =
        !settings_.cluster_enabled && shards_[0].state().pause.until_ms != INT64_MAX;
    if (error.empty() && unpaused) return PauseWrites(true);
    keeps_warm_ = error.empty() && saves_.worker().MayStopWarm();
    if (error.empty()) return BeginHandOver();
    if (error == Saves::kAlreadyRunning) return;
    Enter(Stage::kServing);
    PauseWrites(false);
    Notify(error);
    if (!stopping()) logging::Error("not shutting down: the checkpoint failed: {}", error);
  });
}

void OrderlyShutdown::Notify(const std::string& error) {
  for (const Done& done : std::exchange(waiters_, {})) done(error);
}

void OrderlyShutdown::BeginHandOver() {
  TellServiceManager(settings_, "STOPPING=1");
  Enter(Stage::kHandingOver);
}

// Runs on every tick, because a transfer may fail or a leadership may return.
void OrderlyShutdown::HandOver() {
  const auto is_dispensable = [waits = stage_ms() < kWaitForFittestMs](Shard& shard) {
    return HandOverShard(shard, waits);
  };
  AskShards(is_dispensable, [this](bool all) {
    if (!all && stage_ms() < kHandOverTimeoutMs) return;
    if (settings_.master_port == 0 && settings_.tls_master_port == 0) return SyncLogs();
    Enter(Stage::kMoving);
  });
}

// The ports stay open: a load balancer that still leads here must not make a client back off.
void OrderlyShutdown::MoveClients() {
  // A pool acts once on each id, so all connections get the same one, and the next stop another.
  const int64_t id = stage_ms() < kAskToMoveMs ? static_cast<int64_t>(stage_began_ms_) : 0;
  const auto is_done = [id](Shard& shard) {
    return !HasRunningPeer(*shard.state().topology) || shard.clients().AskToMove(id);
  };
  AskShards(is_done, [this](bool all) {
    if (all || stage_ms() >= kMoveTimeoutMs) SyncLogs();
  });
}

// Makes every acknowledged write durable, whatever appendfsync says.
void OrderlyShutdown::SyncLogs() {
  Enter(Stage::kSyncing);
  auto missing = std::make_shared<size_t>(shards_.size());
  shards_.OnAll([this, missing](Shard& shard) {
    shard.ports().Close();
    shard.log().writer().SyncNow([this, missing] {
      shards_.On(0, [this, missing](Shard&) {
        if (--*missing != 0) return;
        Enter(Stage::kReplying);
        Notify("");  // Otherwise the next stage would wait for their replies.
        last_busy_ms_ = now_ms_;
      });
    });
  });
}

void OrderlyShutdown::FinishReplies() {
  const bool closes = settings_.cluster_enabled && stage_ms() >= kRedirectMs;
  const auto is_done = [closes, busy_too = stage_ms() >= kBusyClientsMs](Shard& shard) {
    if (!shard.ports().Close()) return false;
    const bool served =
        closes ? shard.clients().Dismiss(kSilentMs, busy_too) : !shard.clients().OweReplies();
    // A split may have founded a partition here since the handover.
    if (HasRunningPeer(*shard.state().topology) && !HandOverShard(shard, /*prefer_fit=*/false))
      return false;
    // A peer that still takes this node for a leader would not know the outcome of its next call.
    return served && shard.loop().monotonic_ms() >= shard.peer_calls().redirected_ms() + kQuietMs;
  };
  AskShards(is_done, [this, closes](bool all) {
    // Wait for a pause. A client cannot know the outcome of a command that meets a closed
    // connection.
    const uint64_t commands = shards_.Sum(&ShardStats::commands);
    if (!all || commands != std::exchange(commands_before_, commands)) last_busy_ms_ = now_ms_;
    const uint64_t quiet_ms = settings_.cluster_enabled ? kQuietMs : 0;
    const bool quiet = all && (closes || now_ms_ - last_busy_ms_ >= quiet_ms);
    if (quiet || stage_ms() >= kLastRepliesTimeoutMs) Enter(Stage::kClosing);
  });
}

// Some clients never pause, and blocked ones may be served at any moment. Exiting between a pop and
// its reply would lose the element.
void OrderlyShutdown::CloseClients() {
  const auto is_done = [](Shard& shard) { return shard.clients().EndSessions(); };
  AskShards(is_done, [this](bool all) {
    if (!all && stage_ms() < kLastRepliesTimeoutMs) return;
    if (keeps_warm_ && settings_.cluster_enabled) return Enter(Stage::kConcluding);
    if (FinishLastOutput()) Finish();
  });
}

// The other nodes may stop later, so each node prepares for a restart of the whole cluster.
void OrderlyShutdown::Conclude() {
  AskShards(ConcludeShard, [this](bool all) {
    if ((all || stage_ms() >= kConcludeTimeoutMs) && FinishLastOutput()) Finish();
  });
}

// The HTTP port closes last, so that probes can follow the shutdown.
bool OrderlyShutdown::FinishLastOutput() {
  if (finishing_since_ms_ == 0) finishing_since_ms_ = now_ms_;
  return finish_output_() || now_ms_ >= finishing_since_ms_ + kLastRepliesTimeoutMs;
}

void OrderlyShutdown::Finish() {
  Enter(Stage::kDone);
  shards_.OnAll([](Shard& shard) { shard.Stop(); });
}

// Does nothing while the previous question is unanswered.
void OrderlyShutdown::AskShards(const std::function<bool(Shard&)>& is_done,
                                std::function<void(bool all)> then) {
  if (std::exchange(asking_shards_, true)) return;
  shards_.Gather<bool>(0, is_done, [this, then = std::move(then)](const std::vector<bool>& done) {
    asking_shards_ = false;
    then(std::ranges::count(done, false) == 0);
  });
}

void OrderlyShutdown::Enter(Stage stage) {
  assert(shards_.IsCurrent(0));
  // Only a failed save turns back. After Abort, a step that was under way may still end.
  assert(stage >= stage_ || stage_ == Stage::kSaving || stage_ == Stage::kDone);
  stage_ = stage;
  stage_began_ms_ = now_ms_;
}

}  // namespace server
