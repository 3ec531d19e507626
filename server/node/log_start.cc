#include "server/node/log_start.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr const char* kLogNotWritten =
    "the log cannot be written: remove the cause, which the server has logged, and try again";
constexpr const char* kBusyForLog = "the server is loading data or running a script: try again";

}  // namespace

bool LogStart::IsAskedBy(const ConfigApi::Pairs& pairs) {
  const auto names_it = [](const auto& pair) {
    return base::EqualsIgnoreCase(pair.first, "appendonly");
  };
  if (config_.settings().appendonly || std::ranges::none_of(pairs, names_it)) return false;
  const auto values = config_.Try(pairs);
  return values && values->at("appendonly") == "yes";
}

void LogStart::Run(Done done) {
  waiters_.push_back(std::move(done));
  if (waiters_.size() > 1) return;
  if (worker_->loop().state().loading()) return Finish(kBusyForLog);
  CheckpointThen(begins_after_.empty() ? &LogStart::Begin : &LogStart::Complete);
}

// `next` runs at the end of an event loop iteration, when no partition is in use.
void LogStart::CheckpointThen(void (LogStart::*next)()) {
  worker_->Checkpoint([this, next](const std::string& error) {
    if (!error.empty()) return Finish("remove the cause of this failure, and try again: " + error);
    worker_->loop().Defer([this, next] { (this->*next)(); });
  });
}

void LogStart::Begin() {
  Shard& home = worker_->home();
  const auto serves = [](const auto& host) {
    return host->state().serving() && !host->keyspace().has_undo_log();
  };
  if (home.state().loading() || !std::ranges::all_of(home.hosts().all(), serves))
    return Finish(kBusyForLog);
  if (!storage_.BeginLog()) return Finish(kLogNotWritten);
  for (const auto& host : home.hosts().all()) {
    begins_after_[host->id()] = host->StartLog(*home.log().Join(host->id()));
    home.hosts().Activate(*host);
  }
  CheckpointThen(&LogStart::Complete);
}

void LogStart::Complete() {
  const auto is_reached = [this](const auto& host) {
    return host->checkpoints().newest().index >= begins_after_.at(host->id());
  };
  if (!std::ranges::all_of(worker_->hosts().all(), is_reached)) return Finish(kBusyForLog);
  if (!storage_.CompleteLog()) return Finish(kLogNotWritten);
  // The other settings of the command may still fail, but this one must now follow the disk.
  const auto set = config_.Set({{"appendonly", "yes"}});
  if (set) logging::Info("the log has begun (appendonly yes)");
  Finish(set ? "" : set.error());
}

void LogStart::Finish(const std::string& cause) {
  const std::string error = cause.empty() ? "" : ConfigSetError("appendonly", cause);
  for (const Done& done : std::exchange(waiters_, {})) done(error);
}

}  // namespace server
