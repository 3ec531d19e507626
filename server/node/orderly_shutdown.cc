// Shutting down in order: a checkpoint if it is asked for, leaderships handed over, logs synced,
// replies sent.
#include <csignal>
#include <utility>

#include "server/admin/http_server.h"
#include "server/io/service_manager.h"
#include "server/logging/logging.h"
#include "server/node/node.h"

namespace server {
namespace {

constexpr uint64_t kHandOverPatienceMs = 3000;
constexpr uint64_t kWaitForFittestMs = 1000;  // Of that.
constexpr uint64_t kReplyPatienceMs = 2000;
constexpr uint64_t kQuietMs = 50;  // Longer than clients take to follow a MOVED.
// So long clients that go on sending are told where to go; then each is let go when it has been
// silent, since one that sends many commands at a time has some on their way at any moment. Who is
// not silent for long is let go after an answer.
constexpr uint64_t kShowTheWayMs = 150;
constexpr int64_t kSilentMs = 150;
constexpr uint64_t kBusyClientsMs = 1000;

}  // namespace

void Node::OnSignal(int signal) {
  logging::Info("received {}, shutting down", signal == SIGTERM ? "SIGTERM" : "SIGINT");
  if (stage_ != Stage::kServing) {
    // As Redis: who presses Ctrl-C twice insists. Service managers may send SIGTERM twice.
    if (signal != SIGINT) return;
    logging::Warn("not waiting for the rest");
    exit_code_ = 1;
    return Finish();
  }
  const ShutdownOptions& options =
      signal == SIGTERM ? settings_->shutdown_on_sigterm : settings_->shutdown_on_sigint;
  if (options.force) {
    shutdown_askers_.push_back([this](const std::string& error) {
      if (!error.empty()) BeginShutdown(/*save=*/false);
    });
  }
  // As Redis: what a log would keep a save point's checkpoint keeps.
  const bool saves = !options.nosave && !settings_->appendonly && !settings_->save.empty();
  BeginShutdown(options.save || saves);
}

void Node::RequestShutdown(Shard& asker, bool save, std::function<void(std::string)> done) {
  OnShard(shards_[0], [this, &asker, save, done = std::move(done)](Shard&) {
    shutdown_askers_.push_back([this, &asker, done](const std::string& error) {
      OnShard(asker, [done, error](Shard&) { done(error); });
    });
    if (stage_ != Stage::kServing) return;
    logging::Info("a client has sent SHUTDOWN, shutting down");
    BeginShutdown(save);
  });
}

void Node::BeginShutdown(bool save) {
  if (!save) return HandOver();
  stage_ = Stage::kSaving;
  SaveLast();
}

// Behind a checkpoint that is under way, whose contents are older.
void Node::SaveLast() {
  if (saving_last_ || checkpoint_running()) return;  // ContinueShutdown comes again.
  saving_last_ = true;
  Checkpoint(shards_[0], [this](const std::string& error) {
    saving_last_ = false;
    if (error.empty()) return HandOver();
    if (error == kCheckpointUnderWay) return;
    logging::Error("not shutting down: the checkpoint failed: {}", error);
    stage_ = Stage::kServing;
    TellShutdownAskers(error);
  });
}

void Node::TellShutdownAskers(const std::string& error) {
  for (const auto& tell : std::exchange(shutdown_askers_, {})) tell(error);
}

// From here on there is no way back: until then a failed checkpoint lets the node go on.
void Node::HandOver() {
  TellServiceManager(*settings_, "STOPPING=1");
  stage_ = Stage::kHandingOver;
  stage_deadline_ms_ = now_ms_ + kHandOverPatienceMs;
}

void Node::ContinueShutdown() {
  if (stage_ == Stage::kSaving) SaveLast();
  if (stage_ == Stage::kHandingOver && !asking_shards_) {
    asking_shards_ = true;
    const bool waits = now_ms_ + kHandOverPatienceMs < stage_deadline_ms_ + kWaitForFittestMs;
    OnEveryShard(
        shards_[0],
        [this, waits](Shard& shard) {
          // Again and again: a transfer may fail, or a leadership come back.
          return std::string(
              cluster_ && HandOverAll(shard.hosts(), *shard.state().topology, waits) ? 1 : 0, 'x');
        },
        [this](const std::string& leading) {
          asking_shards_ = false;
          if (leading.empty() || now_ms_ >= stage_deadline_ms_) SyncAll();
        });
  }
  if (stage_ == Stage::kReplying && !asking_shards_) {
    asking_shards_ = true;
    const bool lets_go = cluster_ && now_ms_ >= replying_since_ms_ + kShowTheWayMs;
    const bool busy_too = now_ms_ >= replying_since_ms_ + kBusyClientsMs;
    OnEveryShard(
        shards_[0],
        [lets_go, busy_too](Shard& shard) {
          const bool done = lets_go ? shard.clients().Dismiss(kSilentMs, busy_too)
                                    : !shard.clients().OweReplies();
          return std::string(done ? 0 : 1, 'x');
        },
        [this, lets_go](const std::string& waiting) {
          asking_shards_ = false;
          // A command that meets a closed connection has an unknown fate.
          uint64_t commands = 0;
          for (const auto& shard : shards_) commands += shard->stats().commands.get();
          if (!waiting.empty() || commands != std::exchange(commands_before_, commands)) {
            last_busy_ms_ = now_ms_;
          }
          const bool quiet =
              waiting.empty() && (lets_go || now_ms_ - last_busy_ms_ >= (cluster_ ? kQuietMs : 0));
          if ((quiet || now_ms_ >= stage_deadline_ms_) && LeaveHttp()) Finish();
        });
  }
}

// When nothing else is left to do: until then probes are to hear how it goes. Again and again,
// until it is true.
bool Node::LeaveHttp() {
  if (!http_) return true;
  if (leaving_http_since_ms_ == 0) leaving_http_since_ms_ = now_ms_;
  return http_->Leave() || now_ms_ >= leaving_http_since_ms_ + kReplyPatienceMs;
}

// What was acknowledged is on disk already, as appendfsync promises; a shutdown in order leaves
// nothing to chance.
void Node::SyncAll() {
  stage_ = Stage::kSyncing;
  auto missing = std::make_shared<size_t>(shards_.size());
  OnAllShards([this, missing](Shard& shard) {
    shard.ports().Close();
    shard.log().writer().SyncNow([this, missing] {
      OnShard(shards_[0], [this, missing](Shard&) {
        if (--*missing != 0) return;
        stage_ = Stage::kReplying;
        TellShutdownAskers("");  // Nobody waits for their answers.
        last_busy_ms_ = now_ms_;
        replying_since_ms_ = now_ms_;
        stage_deadline_ms_ = now_ms_ + kReplyPatienceMs;
      });
    });
  });
}

void Node::Finish() {
  stage_ = Stage::kDone;
  OnAllShards([](Shard& shard) { shard.Stop(); });
}

void Node::OnFatal(const std::string& what) {
  OnShard(shards_[0], [this, what](Shard&) {
    logging::Error("stopping: {}", what);
    exit_code_ = 1;
    Finish();
  });
}

}  // namespace server
