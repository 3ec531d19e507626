#include "server/client/transaction_plan.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ascii.h"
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

bool ChangesFunctions(const Command& command) {
  return command.verb() == Verb::kManageFunctions && command.Has(kWrite);
}

// Functions change only once their definition is stored.
bool CallsChangedFunctions(const std::vector<QueuedCommand>& commands) {
  bool has_changed = false;
  for (const QueuedCommand& queued : commands) {
    if (has_changed && queued.command->verb() == Verb::kRunFunction) return true;
    has_changed = has_changed || ChangesFunctions(*queued.command);
  }
  return false;
}

bool TracksMore(const QueuedCommand& queued) {
  return base::EqualsIgnoreCase(queued.args[2], "on") ||
         base::EqualsIgnoreCase(queued.args[2], "yes");
}

// The first and the last step of some kind.
struct StepRange {
  size_t first = SIZE_MAX;
  size_t last = 0;

  void Add(size_t step) {
    first = std::min(first, step);
    last = step;
  }
};

// Where the commands on keys are in a transaction.
struct KeySteps {
  StepRange all, writes, reads, scripts, digests, functions;

  void Add(const Command& command, size_t step) {
    all.Add(step);
    if (MayChangeKeys(command)) writes.Add(step);
    if (command.Has(kRead | kMayWrite)) reads.Add(step);
    if (command.verb() == Verb::kRunDigest || command.verb() == Verb::kRunSource) scripts.Add(step);
    if (command.verb() == Verb::kRunDigest) digests.Add(step);
    if (command.verb() == Verb::kRunFunction) functions.Add(step);
  }
};

enum class StepOrder { kFirst, kLast, kImpossible };

// For a session command. It may overtake the commands on keys that do not depend on it.
StepOrder OrderOf(const QueuedCommand& queued, size_t step, const KeySteps& keys) {
  using enum StepOrder;
  const Command& command = *queued.command;
  const auto among = [step](const StepRange& dependent, StepOrder if_between) {
    if (dependent.last <= step) return kLast;
    return step < dependent.first ? kFirst : if_between;
  };
  if (IsQuery(queued)) return among(keys.writes, kLast);
  if (command.Has(kWrite | kPrepares) && step < keys.all.first) return kFirst;
  if (ChangesFunctions(command)) return among(keys.functions, kImpossible);
  // To track too many reads does no harm.
  if (command.verb() == Verb::kTrack) return among(keys.reads, TracksMore(queued) ? kFirst : kLast);
  if (command.verb() == Verb::kLoadScript && step < keys.digests.last) return kFirst;
  if (command.verb() == Verb::kManageFunctions) return among(keys.functions, kLast);
  if (command.Has(kScripting)) return among(keys.scripts, kLast);
  return kLast;
}

// Whether a session command must stay behind an earlier one.
bool DependsOn(const QueuedCommand& queued, const Command& earlier) {
  const Verb verb = queued.command->verb();
  switch (earlier.verb()) {
    case Verb::kSelect:
      return IsQuery(queued);
    case Verb::kFlushScripts:
      return verb == Verb::kLoadScript;
    case Verb::kTrack:
      return verb == Verb::kTrack;
    default:
      return earlier.Has(kPrepares) && !earlier.Has(kScripting);  // Such as AUTH.
  }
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
                   std::ranges::none_of(commands_, IsQuery) && !CallsChangedFunctions(commands_)) {
  for (const QueuedCommand& queued : commands_) has_keys_ = has_keys_ || IsOnKeys(queued);
  for (size_t i = 0; i < size(); ++i) uses_session_ = uses_session_ || IsInSession(i);
}

bool TransactionPlan::IsOnKeys(const QueuedCommand& queued) const {
  return queued.command->handler != nullptr &&
         (publishes_on_partition_ || !RunsAnywhere(*queued.command));
}

std::string_view TransactionPlan::Route(const KeyCommands& keys, KeyScope scope,
                                        const std::vector<WatchedKey>& watched) {
  if (!OrderSessionSteps()) {
    return "EXECABORT Transaction discarded because of: functions change too late for FCALL: "
           "change them first";
  }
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
  return !spans || (MaySpan(scope) && has_tokens) ? "" : kCrossSlotError;
}

bool TransactionPlan::IsInSession(size_t step) const {
  const Command& command = *commands_[step].command;
  return command.handler == nullptr || (RunsAnywhere(command) && !has_keys_);
}

bool TransactionPlan::OrderSessionSteps() {
  if (interleaved_ || !has_keys_ || !uses_session_) return true;
  KeySteps keys;
  for (size_t i = 0; i < size(); ++i) {
    if (!IsInSession(i)) keys.Add(*commands_[i].command, i);
  }
  std::set<const Command*> late;
  for (size_t i = 0; i < size(); ++i) {
    if (!IsInSession(i)) continue;
    const QueuedCommand& queued = commands_[i];
    const StepOrder order = OrderOf(queued, i, keys);
    if (order == StepOrder::kFirst && std::ranges::none_of(late, [&](const Command* earlier) {
          return DependsOn(queued, *earlier);
        })) {
      runs_first_.resize(i + 1);
      runs_first_[i] = true;
    } else if (order != StepOrder::kLast && ChangesFunctions(*queued.command)) {
      return false;
    } else if (i > keys.all.first) {
      late.insert(queued.command);
    }
  }
  // The leading session commands keep their order.
  std::fill_n(runs_first_.begin(), std::min(keys.all.first, runs_first_.size()), true);
  return true;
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
