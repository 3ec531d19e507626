// One run of some calls at their coordinator. It can be discarded until Publish: nothing outside
// changes but the variables of function libraries, and the destructor takes that back.
//
// Commands run on copies of small values, and as operations on large ones. A run that lacks a key
// or the result of an operation goes on with a guess, to find more of what it needs.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/attempt_budget.h"
#include "server/call/errors.h"
#include "server/partition/execution/held_counts.h"
#include "server/partition/execution/held_messages.h"
#include "server/partition/execution/held_variables.h"
#include "server/sampling/held_uses.h"
#include "server/transaction/workspace/effect_splitter.h"
#include "server/transaction/workspace/key_fetcher.h"
#include "server/transaction/workspace/paged_scan.h"

namespace server {

inline constexpr std::string_view kEffectFailedError =
    "ERR The standby needs a new base, because an effect on several partitions has failed";

// Calls that run one after another. Either all of them may write, or none.
struct CallSequence {
  std::vector<const PartitionCall*> calls;
  // No client is blocked on these keys. A run ends after a call that changes any other key, so that
  // blocked clients are served before the next call.
  std::set<KeyName> unawaited = {};
  // The commands are effects from a log: they run without a clock, and are their own effects. If
  // one fails, the run ends with kEffectFailedError.
  bool replays = false;

  // Of the last run. It has a reply for the first call, and for each later one that it has reached.
  std::vector<std::string> replies = {};
  std::optional<size_t> failed_call = {};  // See Workspace::error.
};

// What all runs of an attempt share.
struct RunConditions {
  int64_t now_ms = 0;
  uint64_t seed = 0;
  std::string refusal;  // See StepReply::error.
  uint16_t event_classes = 0;
  Repetition repetition;
  // The next two are set only while a run can wait. `await` returns true once what the run lacks
  // has been fetched, or false if the run must guess.
  std::function<bool()> await;
  scripting::Engine* engine = nullptr;
};

class Workspace final : private CommandRunner,
                        private EffectLog,
                        private ReadGate,
                        private KeyEvents,
                        private storage::ChangeObserver {
 public:
  Workspace(const CallSequence& sequence, const CoordinatorEnvironment& env, KeyFetcher& fetched,
            RunConditions& conditions, AttemptBudget& memory);

  struct Ran {
    std::string reply;  // It and the work are valid only if nothing is lacking or in error.
    bool is_last;       // Further calls need another transaction.
  };
  Ran Run(const PartitionCall& call);  // Takes the calls of the sequence in order.
  bool lacks() const { return missing().size() + operations_.pending_count() > 0; }
  const CopyNeeds& missing() const { return keys_.missing(); }
  std::string_view error() const { return error_; }  // Empty unless the call must fail.
  // Measures the work before the first guess, roughly in commands.
  uint64_t progress() const { return progress_.work; }
  void OnKilled() override { error_ = commands::kScriptKilled; }

  ByPartition<Work> TakeWork() { return splitter_.Take(); }
  const std::vector<RelayedValue>& relayed() const { return splitter_.relayed(); }
  // Call it at once if the run cannot commit, before other calls see what its functions have left.
  void UndoVariables() { variables_.Undo(); }
  void KeepVariables() { variables_.Keep(); }
  // Sends the messages, and counts the commands.
  void Publish();

 private:
  struct Nested {
    const Command& command;
    std::span<const std::string_view> args;
    int database;
    resp::Writer& reply;
    bool is_probe = false;  // It counts as neither a hit nor a miss.
  };
  struct Progress {
    uint64_t work = 0;
    uint64_t reports = 0;  // See OnProgress.
    uint64_t reports_after_guess = 0;
    uint64_t commands_after_guess = 0;
  };

  void RunCommand(const Nested& nested);
  void Dispatch(const Nested& nested);
  bool Await();
  void RunHere(const Nested& nested, const Carry* carry);
  void Operate(const Nested& nested);
  void Guess(const Nested& nested, const KeyName& name);
  bool RunRewritten(const Nested& nested);
  void AddEffects(std::string_view reply, const Carry* carry = nullptr);

  // CommandRunner
  void RunNested(const Command& command, std::span<const std::string_view> args, int database,
                 resp::Writer& reply) override;
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override {
    return messages_.Add(kind, channel, message);
  }
  std::string_view RefusalOf(const Command& command) override;
  std::string_view WhyTooLarge(std::span<const std::string_view> args) override;
  void OnProgress() override { ++(lacks() ? progress_.reports_after_guess : progress_.reports); }
  bool HasSlot(uint16_t /*slot*/) const override { return true; }
  void WantSlot(uint16_t /*slot*/) override {}
  bool MayRun(const Command&, std::span<const std::string_view>) override { return !IsAbandoned(); }
  bool IsAbandoned() override;
  void HoldVariables(std::unique_ptr<VariableChange> change) override {
    variables_.Add(std::move(change));
  }
  Repetition* repetition() override { return &conditions_.repetition; }
  scripting::Engine* scripts() override {
    return conditions_.engine != nullptr ? conditions_.engine : env_.services.scripts();
  }

  // EffectLog, ReadGate, KeyEvents and ChangeObserver
  void LogAsIs(int database) override { Log(database, running_->args); }
  void Log(int database, std::span<const std::string_view> command) override;
  void OnRead(int database, const storage::HashedKey& key) override;
  void OnReadAll() override {}
  void OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                  std::string_view key) override;
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int /*database*/) override {}

  const CallSequence& sequence_;
  const PartitionCall* call_ = nullptr;  // The one that runs.
  const CoordinatorEnvironment& env_;
  RunConditions& conditions_;
  AttemptBudget& memory_;
  OperationLog& operations_;
  const bool writes_;
  KeyCounts counts_;
  const Call::Environment environment_;
  PartialKeyspace keys_;
  PagedScan scan_;
  std::optional<storage::Keyspace> guessed_;  // Large values, as if they had been empty.
  EffectSplitter splitter_;
  HeldMessages messages_;
  HeldCounts ran_;
  HeldUses uses_;
  HeldVariables variables_;
  std::vector<uint64_t> ticks_;  // For each call that has run.
  Progress progress_;
  bool has_guessed_ = false;
  bool may_serve_blocked_ = false;
  uint64_t nested_errors_ = 0;
  size_t script_bytes_ = 0;  // The writes and messages of scripts.
  std::string_view error_;
  const Nested* running_ = nullptr;  // Null unless a handler runs.
  std::vector<StoredCommand> effects_;
  std::set<KeyName> changed_;
};

}  // namespace server
