#include "server/commands/observing/observations.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {
namespace {

constexpr size_t kArgsMax = 32;       // SLOWLOG_ENTRY_MAX_ARGC in Redis.
constexpr size_t kArgBytesMax = 128;  // SLOWLOG_ENTRY_MAX_STRING

std::string Shortened(std::string_view arg) {
  if (arg.size() <= kArgBytesMax) return std::string(arg);
  return std::string(arg.substr(0, kArgBytesMax)) + "... (" +
         std::to_string(arg.size() - kArgBytesMax) + " more bytes)";
}

}  // namespace

void CommandTimes::Insert(size_t bucket, const Command& command) {
  assert(all_.size() < kBuckets / 2);  // The command table is a few hundred rows.
  all_.push_back(std::make_unique<CommandStat>());
  all_.back()->command = &command;
  buckets_[bucket] = all_.back().get();
}

void CommandTimes::Reset() {
  buckets_.fill(nullptr);
  all_.clear();
}

void SlowLog::Add(SlowCommand command, std::span<const std::string_view> args, size_t size_max) {
  const size_t shown = args.size() > kArgsMax ? kArgsMax - 1 : args.size();
  for (const std::string_view arg : args.first(shown)) command.args.push_back(Shortened(arg));
  if (shown < args.size()) {
    command.args.push_back("... (" + std::to_string(args.size() - shown) + " more arguments)");
  }
  command.id = ids_.fetch_add(1, std::memory_order_relaxed);
  commands_.push_front(std::move(command));
  if (commands_.size() > size_max) commands_.resize(size_max);
}

}  // namespace server
