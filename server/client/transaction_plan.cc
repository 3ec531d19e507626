#include "server/client/transaction_plan.h"

#include <algorithm>
#include <utility>

#include "server/call/replies.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"

namespace server {
namespace {

// PUBLISH runs with the commands on keys, if there are any.
bool RunsAnywhere(const Command& command) {
  return command.session != nullptr && command.keys.first == 0;
}

// Such commands run in the session, and so after every PUBLISH that runs on the partition.
bool ChangesSubscriptions(const QueuedCommand& queued) {
  return queued.command->Has(kPubSub) && queued.command->Has(kAllowSubscribed);
}

// MIGRATE waits for another server.
bool IsMigrate(const QueuedCommand& queued) {
  return queued.command->handler == nullptr && (queued.command->flags & kMovableKeys) != 0;
}

// Redis answers EXEC with these errors unchanged (clusterRedirectClient in cluster.c), so that
// cluster clients retry. UNCERTAIN must not become EXECABORT, which says that nothing has run.
bool IsForClusterClients(Outcome::Status status) {
  using enum Outcome::Status;
  return status == kNotLeader || status == kNoLeader || status == kNotExecuted ||
         status == kLocked || status == kUnknown;
}

}  // namespace

TransactionPlan::TransactionPlan(const ShardState& state, std::vector<QueuedCommand> commands,
                                 bool publishes_on_partition)
    : state_(state),
      commands_(std::move(commands)),
      publishes_on_partition_(publishes_on_partition &&
                              std::ranges::none_of(commands_, ChangesSubscriptions)),
      interleaved_(!state.clustered() && state.shards == 1 &&
                   std::ranges::none_of(commands_, IsMigrate) &&
                   std::ranges::none_of(commands_, IsQuery)) {
  for (const QueuedCommand& queued : commands_) has_keys_ = has_keys_ || IsOnKeys(queued);
  for (size_t i = 0; i < size(); ++i) uses_session_ = uses_session_ || IsInSession(i);
}

bool TransactionPlan::IsOnKeys(const QueuedCommand& queued) const {
  return queued.command->handler != nullptr &&
         (publishes_on_partition_ || !RunsAnywhere(*queued.command));
}

std::string_view TransactionPlan::Route(const KeyCommands& keys, KeyScope scope,
                                        const std::vector<WatchedKey>& watched) {
  if (!state_.clustered()) return {};
  const discovery::PartitionMap& map = state_.partition_map;
  std::vector<std::string_view> args;
  bool spans = false;
  for (const QueuedCommand& queued : commands_) {
    if (!IsOnKeys(queued)) continue;
    args.assign(queued.args.begin(), queued.args.end());
    Destination its;
    if (const std::string_view error = keys.Locate(*queued.command, args, its); !error.empty())
      return error;
    // The command may have been queued while there was one partition.
    spans = spans || its.spans || (queued.command->Has(kAllKeys) && state_.partitions() > 1) ||
            (to_.has_keys && its.has_keys && !MayCombine(scope, map, its.slot, to_.slot));
    if (!to_.has_keys) to_ = its;
  }

  // Watched keys are checked where the transaction runs. If it has no keys, the first one decides.
  if (!to_.has_keys && !watched.empty()) {
    to_.slot = map.SlotOf(watched.front().key);
    to_.partition = map.PartitionOf(to_.slot);
    to_.has_keys = true;
  }
  for (const WatchedKey& key : watched) {
    spans = spans || (key.state && map.OwnerOf(key.key) != to_.partition);
  }
  to_.spans = spans;
  const bool has_tokens =
      std::ranges::all_of(watched, [](const WatchedKey& key) { return key.state != nullptr; });
  return !spans || (MaySpan(state_, scope) && has_tokens) ? "" : kCrossSlotError;
}

bool TransactionPlan::IsInSession(size_t step) const {
  const Command& command = *commands_[step].command;
  return command.handler == nullptr || (RunsAnywhere(command) && !has_keys_);
}

size_t TransactionPlan::CountPreparing() const {
  if (interleaved_ || !has_keys_) return 0;
  size_t count = 0;
  for (size_t i = 0; i < size() && IsInSession(i); ++i) {
    if (commands_[i].command->Has(kWrite | kPrepares)) count = i + 1;
  }
  return count;
}

const Command* TransactionPlan::Strictest() const {
  const Command* strictest = nullptr;
  for (const QueuedCommand& queued : commands_) {
    if (IsOnKeys(queued)) strictest = StricterOf(strictest, queued.command);
  }
  return strictest;
}

std::string ExecAbortError(std::string_view error) {
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  return "EXECABORT Transaction discarded because of: " + std::string(error);
}

std::string ExecAbortReply(const Outcome& failure) {
  if (IsForClusterClients(failure.status)) return failure.reply;
  const std::string_view error =
      std::string_view(failure.reply).substr(1, failure.reply.size() - 3);
  return commands::ErrorReply(ExecAbortError(error));
}

}  // namespace server
