#include "server/client/command_stats.h"

#include <algorithm>
#include <utility>

#include "resp/reply_size.h"
#include "server/call/errors.h"
#include "server/sampling/key_sampler.h"

namespace server {
namespace {

// A script may end with the error of a nested command, which was counted already.
bool RepeatsError(const Command& command, std::string_view reply, std::string_view nested) {
  return command.Has(kNoMandatoryKeys) && !nested.empty() && reply.starts_with(nested);
}

size_t ShardsWithKeys(const ShardState& state) {
  const Settings& settings = *state.settings;
  if (!settings.cluster_enabled) return 1;
  if (settings.partitions_auto) return state.shards;
  return std::clamp<size_t>(static_cast<size_t>(settings.partitions), 1, state.shards);
}

}  // namespace

CommandStats::CommandStats(const ShardState& state, ShardStats& counters)
    : state_(state),
      counters_(counters),
      key_sampler_(std::make_unique<KeySampler>(state.time.wall_ms, ShardsWithKeys(state))) {
  observations_.keys = key_sampler_.get();
  OnSettings();
}

CommandStats::~CommandStats() = default;

// A threshold of -1 becomes the largest size.
void CommandStats::OnSettings() {
  timer_.SetSettings(*state_.settings);
  key_sampler_->SetSettings(*state_.settings);
  large_request_bytes_ = static_cast<size_t>(state_.settings->commandlog_request_larger_than);
  large_reply_bytes_ = static_cast<size_t>(state_.settings->commandlog_reply_larger_than);
  notable_reply_bytes_ = std::min(large_reply_bytes_, kNotableReplyBytes);
}

void CommandStats::Reset() {
  counters_.Reset();
  for (const auto& stat : observations_.command_times.all()) {
    const auto sum = std::ranges::find(before_reset_, stat->command, &CommandStat::command);
    if (sum == before_reset_.end()) {
      before_reset_.push_back(*stat);
      continue;
    }
    sum->rejected += stat->rejected;
    sum->failed += stat->failed;
    sum->times.Add(stat->times);
  }
  observations_.command_times.Reset();
  observations_.errors.clear();
  key_sampler_->ResetCounts();
}

void CommandStats::CountError(std::string_view reply) {
  counters_.errors.Add();
  AddErrors(ErrorCodeOf(reply), 1, observations_.errors);
}

void CommandStats::CountFailure(const Command& command, std::string_view reply) {
  ++Of(command).failed;
  if (!RepeatsError(command, reply, std::exchange(nested_error_, {}))) CountError(reply);
}

void CommandStats::OnSlowCommand(const Command& command, std::vector<std::string> args, uint64_t ns,
                                 const Session* session) {
  if (IsInternal(command)) return;
  const Settings& settings = *state_.settings;
  const uint64_t micros = ns / 1000;
  const int64_t at_s = state_.time.wall_ms / 1000;
  const int64_t slow_micros = settings.slowlog_log_slower_than;
  const bool is_slow = slow_micros >= 0 && micros >= static_cast<uint64_t>(slow_micros);
  if (is_slow && !command.Has(kSkipSlowlog)) Log(kSlowLog, std::move(args), micros, session);
  const auto threshold_ms = static_cast<uint64_t>(settings.latency_monitor_threshold);
  if (threshold_ms == 0 || micros / 1000 < threshold_ms) return;
  observations_.latencies[(command.flags & kFast) != 0 ? "fast-command" : "command"].Add(
      {at_s, micros / 1000});
}

void CommandStats::OnLarge(LogKind kind, const Command& command, Args args, size_t bytes,
                           const Session& session) {
  if (IsInternal(command)) return;
  if (!args.empty()) return Log(kind, LoggedArgs(command, args), bytes, &session);
  const size_t bar = command.name.find('|');
  std::vector<std::string> words{std::string(command.name.substr(0, bar))};
  if (bar != std::string_view::npos) words.emplace_back(command.name.substr(bar + 1));
  Log(kind, std::move(words), bytes, &session);
}

void CommandStats::Log(LogKind kind, std::vector<std::string> args, uint64_t value,
                       const Session* session) {
  CommandLog& log = observations_.logs[kind];
  log.push_front({.id = state_.counters.command_log_ids[kind]++,
                  .at_s = state_.time.wall_ms / 1000,
                  .value = value,
                  .args = std::move(args),
                  .address = session != nullptr ? session->origin.address : "",
                  .client_name = session != nullptr ? commands::Excerpt(session->info.name) : "",
                  .user = session != nullptr ? commands::Excerpt(session->login.user) : ""});
  log.resize(std::min(log.size(), EntriesMaxOf(kind, *state_.settings)));
}

void CommandStats::OnNested(const Command& command, uint64_t ticks, std::string_view error) {
  const bool failed = !error.empty();
  if (remote_ != nullptr) {
    RemoteCounts::Row& row = remote_->Of(command);
    ++row.nested;
    row.nested_ns += RoughNsOf(ticks);
    row.failed += failed ? 1 : 0;
  } else {
    counters_.commands.Add();
    Of(command).times.Add(RoughNsOf(ticks));
    if (failed) ++Of(command).failed;
  }
  if (failed && !RepeatsError(command, error, std::exchange(nested_error_, {})))
    CountNestedError(error);
}

void CommandStats::OnNestedRejected(const Command* command, std::string_view error) {
  if (command != nullptr)
    ++(remote_ != nullptr ? remote_->Of(*command).rejected : Of(*command).rejected);
  CountNestedError('-' + std::string(error));
}

void CommandStats::CountNestedError(std::string_view reply) {
  constexpr size_t kRemoteErrorsMax = 256;
  nested_error_ = reply.substr(0, reply.find('\r'));
  if (remote_ == nullptr) return CountError(reply);
  AddErrors(ErrorCodeOf(reply), 1, remote_->errors);
  if (remote_errors_.size() == kRemoteErrorsMax) remote_errors_.erase(remote_errors_.begin());
  remote_errors_.push_back(nested_error_);
}

// Takes back the nested errors that the scripts have returned.
void CommandStats::EndRemote(std::string_view script_replies) {
  ErrorCounts& errors = std::exchange(remote_, nullptr)->errors;
  if (remote_errors_.empty()) return;
  for (std::string_view rest = script_replies; !rest.empty();
       rest.remove_prefix(resp::ReplySize(rest))) {
    const auto returned = std::ranges::find_if(
        remote_errors_, [&](const std::string& error) { return rest.starts_with(error); });
    if (returned == remote_errors_.end()) continue;
    const auto counted = errors.find(ErrorCodeOf(*returned));
    if (counted != errors.end() && --counted->second == 0) errors.erase(counted);
    remote_errors_.erase(returned);
  }
  remote_errors_.clear();
  nested_error_.clear();
}

void CommandStats::Add(const RemoteCounts& counts) {
  counters_.keyspace_hits.Add(counts.hits);
  counters_.forwarded_hits.Add(counts.hits);
  counters_.keyspace_misses.Add(counts.misses);
  for (const RemoteCounts::Row& row : counts.rows) {
    CommandStat& stat = Of(*row.command);
    counters_.commands.Add(row.nested);
    if (row.nested > 0) stat.times.Add(row.nested_ns / row.nested, row.nested);
    stat.times.AddToSum(row.ns);
    stat.failed += row.failed;
    stat.rejected += row.rejected;
  }
  for (const auto& [code, count] : counts.errors) {
    counters_.errors.Add(count);
    AddErrors(code, count, observations_.errors);
  }
}

}  // namespace server
