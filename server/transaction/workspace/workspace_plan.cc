// See MakeWorkspacePlan. A run that has guessed is repeated once what it lacked has been fetched.
//
// All runs of an attempt get the same time and random numbers, so a script takes the same path as
// far as it had the right data. Only a run without guesses commits.
#include <algorithm>
#include <cassert>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "resp/memory_errors.h"
#include "server/call/key_positions.h"
#include "server/call/ticks.h"
#include "server/scripting/engine.h"
#include "server/transaction/workspace/fiber.h"
#include "server/transaction/workspace/workspace.h"

namespace server {
namespace {

constexpr std::string_view kOtherKeysError =
    "ERR The script names other undeclared keys each time that it runs: declare them";

// Decides from the progress of an attempt's runs how the next one gets what it lacks.
class Pace {
 public:
  // A function may take another path in a sibling engine, which has variables of its own.
  void OnGuessed(uint64_t progress, bool has_other_variables) {
    uint64_t& best = has_other_variables ? sibling_best_ : best_;
    stalls_ = progress > best ? 0 : stalls_ + 1;
    best = std::max(best, progress);
    total_ += progress + 1;
  }
  // The next run may take another path, because SPOP and the like choose anew.
  void OnValuesReplaced() { best_ = sibling_best_ = 0; }

  // Each run of a script gets further than the last, unless it depends on something that changes
  // between runs, such as os.clock. Its operations then never get their results.
  bool needs_copies() const { return stalls_ >= 4; }
  bool is_hopeless() const { return stalls_ >= 500; }

  // How often the next run waits before it guesses. If each key depends on the last, guesses find
  // one key in each run, and repeating the script would take quadratic time.
  uint64_t waits() const {
    constexpr uint64_t kRepetitionsMax = 8;
    constexpr uint64_t kProgressPerWait = 8;
    constexpr uint64_t kWaitsMin = 100;
    const bool repeats_much = stalls_ < 4 && total_ > kRepetitionsMax * (best_ + 1);
    return repeats_much ? kWaitsMin + std::max(best_, sibling_best_) / kProgressPerWait : 0;
  }

 private:
  uint64_t best_ = 0;
  uint64_t sibling_best_ = 0;
  uint64_t total_ = 0;
  int stalls_ = 0;
};

class WorkspacePlan final : public Plan {
 public:
  WorkspacePlan(const PartitionCall& call, const CoordinatorEnvironment& env, uint64_t seed)
      : only_call_{.calls = {&call}}, sequence_(only_call_), env_(env), seed_(seed) {}
  WorkspacePlan(CallSequence& sequence, const CoordinatorEnvironment& env, uint64_t seed)
      : sequence_(sequence), env_(env), seed_(seed) {}

  bool is_unbounded() const override { return true; }
  bool may_join_group() const override { return sequence_.calls.front()->has_script(); }

  // A later attempt starts with all keys that the earlier ones have found.
  ByPartition<LockRequest> Begin() override {
    if (!fetcher_) AddDeclaredNeeds();
    EndWaitingRun();
    workspace_.reset();
    relay_.reset();
    memory_.ShrinkTo(0);
    budget_.Forget();
    conditions_ = {};
    conditions_.seed = seed_;
    pace_ = {};
    return fetcher_.emplace(env_, needs_).TakeRequests();
  }

  Next OnLocked(ByPartition<StepReply> granted) override {
    if (relay_) return RelayOrCommit(std::move(granted));
    for (auto& [partition, reply] : granted) {
      if (conditions_.refusal.empty()) conditions_.refusal = reply.error;
      conditions_.event_classes |= reply.event_classes;
      fetcher_->Accept(partition, std::move(reply));
    }
    const size_t more = fetcher_->memory_bytes() - memory_.bytes();
    if (more > base::kUnreservedBytes && !memory_.Grow(more))
      return FailForMemory(kNoMemoryToReadError);
    if (ByPartition<LockRequest> rest = fetcher_->TakeRequests(); !rest.empty())
      return {.locks = std::move(rest)};

    memory_.Settle();
    Run();
    if (budget_.lacks() && !workspace_->error().empty()) return FailForMemory(workspace_->error());
    if (!workspace_->error().empty()) return {.error = workspace_->error()};
    if (!workspace_->lacks()) {
      relay_.emplace(env_, fetcher_->copies(), workspace_->relayed());
      return RelayOrCommit({});
    }
    if (!fiber_) pace_.OnGuessed(workspace_->progress(), has_other_variables_);
    if (pace_.is_hopeless()) return {.error = kOtherKeysError};
    fetcher_->Want(workspace_->missing());
    fetcher_->WantResults(conditions_.now_ms, pace_.needs_copies());
    Next next{.locks = fetcher_->TakeRequests()};
    assert(!next.locks.empty());  // Otherwise a run that has guessed would commit.
    return next;
  }

  void OnAborted() override {
    EndWaitingRun();
    if (workspace_) workspace_->UndoVariables();
  }
  // A counter may skip a number, but must not return one twice.
  void OnUncertain() override { workspace_->KeepVariables(); }
  void OnCommitted() override { workspace_->Publish(); }
  bool needs_replies() const override { return false; }
  std::string Reply(ByPartition<std::vector<std::string>> /*replies*/) override {
    return std::move(sequence_.replies.front());
  }

 private:
  // Frees the attempt's memory. The transaction starts again if room can be made.
  Next FailForMemory(std::string_view hopeless_error) {
    EndWaitingRun();
    workspace_.reset();
    sequence_.replies.clear();
    fetcher_.emplace(env_, needs_);
    memory_.ShrinkTo(0);
    const size_t wanted = budget_.End(/*kept_bytes=*/0);
    memory_error_ = wanted != 0 ? resp::LackError(wanted) : std::string(hopeless_error);
    return {.error = memory_error_};
  }

  Next RelayOrCommit(ByPartition<StepReply> replies) {
    ByPartition<LockRequest> round = relay_->NextRound(std::move(replies));
    if (round.empty()) return {.work = workspace_->TakeWork()};
    return {.locks = std::move(round), .relays = true};
  }

  void AddDeclaredNeeds() {
    for (const PartitionCall* call : sequence_.calls) {
      for (const PartitionCall::Step& step : call->steps) {
        if (step.command != nullptr && !WatchTokenOf(step) && !step.command->Has(kPubSub))
          AddNeeds(*step.command, step.views(), step.database);
      }
    }
  }

  void AddNeeds(const Command& command, std::span<const std::string_view> args, int database) {
    const auto need = [&](std::string_view key) -> bool& {
      return needs_.keys[{database, std::string(key)}];
    };
    (void)ForEachKey(command, args, need);
    if (!IsScript(command) && WayOf(command, args) == Way::kHere)
      ForEachSource(command, args, [&](std::string_view key) { need(key) = true; });
  }

  // Continues the run that waits, or else starts one.
  void Run() {
    if (fetcher_->TakeReplaced()) {
      EndWaitingRun();
      pace_.OnValuesReplaced();
    }
    if (fetcher_->TakeOutdatedPages()) {
      EndWaitingRun();
      pace_ = {};
    }
    if (!fiber_) {
      if (!workspace_) conditions_.now_ms = env_.time.wall_ms;
      workspace_.emplace(sequence_, env_, *fetcher_, conditions_, budget_);
      const bool waits = StartWaitingRun();
      has_other_variables_ = waits && CallsFunctions();
      if (!waits) return RunCalls();
    }
    fiber_->Resume();
    if (!fiber_->ended()) return;
    EndWaitingRun();
    if (!MayCommit() || !has_other_variables_) return;
    // The engine of a waiting run has variables of its own, so that run has served only to fetch.
    has_other_variables_ = false;
    workspace_.emplace(sequence_, env_, *fetcher_, conditions_, budget_);
    RunCalls();
  }

  bool MayCommit() const { return !workspace_->lacks() && workspace_->error().empty(); }

  bool CallsFunctions() const {
    const auto is_function = [](const PartitionCall::Step& step) {
      return step.command != nullptr && step.command->verb() == Verb::kRunFunction;
    };
    return std::ranges::any_of(sequence_.calls, [&](const PartitionCall* call) {
      return std::ranges::any_of(call->steps, is_function);
    });
  }

  // Later runs take no more calls than this one, so that they find no more to fetch.
  void RunCalls() {
    constexpr uint64_t kTicksMax = 10'000'000;  // A few milliseconds.
    constexpr size_t kReplyBytesMax = 256 << 10;
    sequence_.replies.clear();
    sequence_.failed_call.reset();
    const uint64_t began = ReadTicks();
    for (size_t i = 0, reply_bytes = 0; i < calls_max_; ++i) {
      Workspace::Ran ran = workspace_->Run(*sequence_.calls[i]);
      if (!workspace_->error().empty()) sequence_.failed_call = i;
      reply_bytes += sequence_.replies.emplace_back(std::move(ran.reply)).size();
      if (ran.is_last || reply_bytes > kReplyBytesMax || ReadTicks() - began > kTicksMax)
        calls_max_ = i + 1;
    }
    if (!MayCommit()) workspace_->UndoVariables();
  }

  bool StartWaitingRun() {
    waits_left_ = pace_.waits();
    if (waits_left_ == 0) return false;
    fiber_ = Fiber::Create([this] { RunCalls(); });
    if (!fiber_) return false;
    if (!engine_ && env_.services.scripts() != nullptr)
      engine_ = env_.services.scripts()->NewSibling();
    conditions_.engine = engine_.get();
    conditions_.await = [this] { return Await(); };
    return true;
  }

  // It runs on the fiber.
  bool Await() {
    if (waits_left_ == 0) return false;
    --waits_left_;
    if (engine_) engine_->OnSuspended();
    fiber_->Suspend();
    return workspace_->error().empty();
  }

  // A script that still waits runs to an error, which frees what it has allocated.
  void EndWaitingRun() {
    if (fiber_ && !fiber_->ended()) {
      workspace_->OnKilled();
      fiber_->Resume();
    }
    fiber_.reset();
    conditions_.engine = nullptr;
    conditions_.await = nullptr;
  }

  CallSequence only_call_;
  CallSequence& sequence_;
  size_t calls_max_ = sequence_.calls.size();
  const CoordinatorEnvironment& env_;
  const uint64_t seed_;
  CopyNeeds needs_;
  AttemptBudget budget_{env_.workspace.memory};
  std::string memory_error_;
  // The current attempt.
  std::optional<KeyFetcher> fetcher_;
  RunConditions conditions_;
  Pace pace_;
  base::Reservation memory_{budget_.get(), base::MemoryUse::kWork};
  std::optional<ValueRelay> relay_;  // Set after the last run.
  // The current run.
  std::optional<Workspace> workspace_;
  std::unique_ptr<Fiber> fiber_;  // Set while it can wait.
  uint64_t waits_left_ = 0;
  bool has_other_variables_ = false;           // It calls functions in engine_.
  std::unique_ptr<scripting::Engine> engine_;  // For the runs that can wait.
};

}  // namespace

std::unique_ptr<Plan> MakeWorkspacePlan(const PartitionCall& call,
                                        const CoordinatorEnvironment& env, uint64_t seed) {
  return std::make_unique<WorkspacePlan>(call, env, seed);
}

std::unique_ptr<Plan> MakeWorkspacePlan(CallSequence& sequence, const CoordinatorEnvironment& env,
                                        uint64_t seed) {
  return std::make_unique<WorkspacePlan>(sequence, env, seed);
}

}  // namespace server
