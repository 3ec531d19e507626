#include "server/scripting/long_scripts.h"

#include <utility>

#include "base/clock.h"
#include "base/memory_budget.h"
#include "server/call/call.h"

namespace server::scripting {

std::string_view BusyError(Kind running) {
  return running == Kind::kScript
             ? "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN "
               "NOSAVE."
             : "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN "
               "NOSAVE.";
}

bool LongScripts::OnProgress(int thread, const Run& run, uint64_t now_ms) {
  std::vector<Answer> kills;
  bool killed = false;
  {
    const std::lock_guard lock(mutex_);
    const auto [it, is_new] = entries_.try_emplace(thread);
    Entry& entry = it->second;
    if (is_new) {
      entry.shown = {
          .kind = run.kind, .name = std::string(run.name), .command = {}, .since_ms = now_ms};
      size_t bytes = 0;
      for (const std::string_view arg : run.call.args) {
        bytes += sizeof(std::string) + arg.size();
        if (bytes > base::kUnreservedBytes) break;
        entry.shown.command.emplace_back(arg);
      }
    }
    entry.has_written = run.has_written;
    kills = std::exchange(entry.kills, {});
    entry.killed = entry.killed || (!kills.empty() && !run.has_written);
    killed = entry.killed;
  }
  for (const Answer& answer : kills) answer(run.has_written ? kUnkillable : std::string_view());
  return killed;
}

void LongScripts::Ended(int thread) {
  std::vector<Answer> kills;
  {
    const std::lock_guard lock(mutex_);
    const auto entry = entries_.find(thread);
    if (entry == entries_.end()) return;
    kills = std::move(entry->second.kills);
    entries_.erase(entry);
  }
  for (const Answer& answer : kills) answer(kNotBusy);
}

void LongScripts::Kill(Kind kind, Answer answer) {
  std::string_view error = kNotBusy;
  {
    const std::lock_guard lock(mutex_);
    Entry* killed = nullptr;
    for (auto& [thread, entry] : entries_) {
      if (entry.shown.kind != kind) {
        error = entry.has_written ? kUnkillable : BusyError(entry.shown.kind);
      } else if (killed == nullptr || killed->has_written) {
        killed = &entry;
      }
    }
    if (killed != nullptr) {
      killed->kills.push_back(std::move(answer));
      return;
    }
  }
  answer(error);
}

std::optional<LongScripts::Shown> LongScripts::Find(Kind kind) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [thread, entry] : entries_) {
    if (entry.shown.kind == kind) return entry.shown;
  }
  return std::nullopt;
}

std::optional<Kind> LongScripts::Over(int64_t threshold_ms) const {
  if (threshold_ms == 0) return std::nullopt;
  const auto now_ms = static_cast<int64_t>(base::ReadMonotonicNs() / 1'000'000);
  const std::lock_guard lock(mutex_);
  for (const auto& [thread, entry] : entries_) {
    if (now_ms - static_cast<int64_t>(entry.shown.since_ms) >= threshold_ms) {
      return entry.shown.kind;
    }
  }
  return std::nullopt;
}

}  // namespace server::scripting
