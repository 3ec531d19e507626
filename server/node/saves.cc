#include "server/node/saves.h"

#include <memory>

#include "server/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kSaveAgainMs = 5000;  // Redis's CONFIG_BGSAVE_RETRY_DELAY.

}  // namespace

void Saves::Start(size_t caller, const std::function<void(std::string)>& done) {
  if (running_.exchange(true)) return done(kAlreadyRunning);
  began_s_ = std::time(nullptr);
  struct Progress {
    size_t missing;
    std::string error;
  };
  const auto progress = std::make_shared<Progress>(Progress{shards_.size(), ""});
  const auto on_shard_done = [this, caller, progress, done](const std::string& error) {
    shards_.On(caller, [this, progress, done, error](Shard&) {
      if (progress->error.empty()) progress->error = error;
      if (--progress->missing != 0) return;
      OnEnded(progress->error.empty());
      done(progress->error);
    });
  };
  shards_.OnAll([on_shard_done](Shard& shard) { shard.checkpoints().RunAll(on_shard_done); });
}

void Saves::OnEnded(bool ok) {
  last_took_s_ = std::time(nullptr) - began_s_.exchange(0);
  if (ok) last_s_ = std::time(nullptr);
  last_ok_ = ok;
  running_ = false;
}

void Saves::Tick(uint64_t now_ms) {
  if (now_ms - checked_ms_ < 1000) return;
  checked_ms_ = now_ms;
  if (settings_.save.empty() || running_ || shards_[0].state().loading()) return;
  // Save points count from the last successful save, including SAVE and BGSAVE.
  if (saved_ms_ == 0 || seen_last_s_ != last_s_) saved_ms_ = now_ms;
  seen_last_s_ = last_s_;
  if (!last_ok_ && now_ms - tried_ms_ < kSaveAgainMs) return;
  const uint64_t changes = shards_.Sum(&ShardStats::keys_changed);
  const uint64_t seconds = (now_ms - saved_ms_) / 1000;
  for (const SavePoint& point : settings_.save) {
    if (seconds < static_cast<uint64_t>(point.seconds) ||
        changes < static_cast<uint64_t>(point.changes) || changes == 0)
      continue;
    tried_ms_ = now_ms;
    return Start(0, [](const std::string& error) {
      if (!error.empty()) logging::Error("checkpoint by save point failed: {}", error);
    });
  }
}

}  // namespace server
