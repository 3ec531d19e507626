#include "server/commands/observing/observations.h"

#include <cassert>

#include "server/commands/observing/secrets.h"
#include "server/platform/config/settings.h"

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

std::vector<std::string> LoggedArgs(const Command& command,
                                    std::span<const std::string_view> args) {
  const std::vector<std::string_view> all = commands::HideSecrets(command, args);
  const size_t shown = all.size() > kArgsMax ? kArgsMax - 1 : all.size();
  std::vector<std::string> logged;
  for (const std::string_view arg : std::span(all).first(shown)) logged.push_back(Shortened(arg));
  if (shown < all.size())
    logged.push_back("... (" + std::to_string(all.size() - shown) + " more arguments)");
  return logged;
}

size_t EntriesMaxOf(LogKind kind, const Settings& settings) {
  if (kind == kSlowLog) return static_cast<size_t>(settings.slowlog_max_len);
  return static_cast<size_t>(kind == kLargeRequestLog ? settings.commandlog_large_request_max_len
                                                      : settings.commandlog_large_reply_max_len);
}

void AddErrors(std::string_view code, uint64_t count, ErrorCounts& errors) {
  constexpr size_t kCodesMax = 128;  // As in Redis.
  const auto found = errors.find(code);
  if (found != errors.end()) {
    found->second += count;
  } else if (errors.size() < kCodesMax) {
    errors.emplace(code, count);
  }
}

}  // namespace server
