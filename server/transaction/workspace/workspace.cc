#include "server/transaction/workspace/workspace.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/call/command_memory.h"
#include "server/call/key_positions.h"
#include "server/call/ticks.h"
#include "server/partition/execution/effect_batch.h"
#include "server/sampling/key_sampler.h"

namespace server {
namespace {

// After a guess, a script runs on wrong data and may never end. These limits cut it short. They
// grow with its progress, so that many keys take few runs.
constexpr size_t kMissingKeysMin = 1000;
constexpr size_t kPendingOperationsMin = 100;
constexpr size_t kCommandsAfterGuessMin = 4000;
constexpr size_t kReportsAfterGuessMin = 20;
constexpr size_t kGuessesPerProgress = 3;
constexpr size_t kReplyBytesPerProgress = 32;

constexpr size_t kEffectBytesMax = 960 << 20;  // As for one partition.

// Effects are copied into a step and its frame, and from there into the log. None of these copies
// exists before the run ends, so each question is about all effects.
bool EffectsMayGrow(base::BudgetRef budget, size_t bytes_before, size_t bytes) {
  constexpr size_t kStepBytes = 256 << 10;
  constexpr size_t kCopies = 4;
  return bytes / kStepBytes == bytes_before / kStepBytes ||
         base::MayAllocate(budget, base::MemoryUse::kWork, kCopies * bytes);
}

}  // namespace

Workspace::Workspace(const CallSequence& sequence, const CoordinatorEnvironment& env,
                     KeyFetcher& fetched, RunConditions& conditions, AttemptBudget& memory)
    : sequence_(sequence),
      env_(env),
      conditions_(conditions),
      memory_(memory),
      operations_(fetched.operations()),
      writes_(sequence.calls.front()->may_write()),
      environment_{.applying = sequence.replays,
                   .log = sequence.replays ? nullptr : this,
                   .gate = this,
                   .random = &conditions.repetition.random,
                   .counts = &counts_,
                   .runner = sequence.replays ? nullptr : this,
                   .thresholds = &env.workspace.thresholds,
                   .databases = sequence.replays ? storage::kDatabases : env.workspace.databases,
                   .memory = memory.get()},
      keys_(fetched.copies(), env.workspace, sequence.replays ? 0 : conditions.now_ms, *this),
      scan_(keys_, fetched.copies(), env.map, conditions.now_ms),
      splitter_(env, keys_.keyspace()),
      messages_(env.services) {
  conditions.repetition.random = conditions.seed;
  conditions.repetition.times_used = 0;
  operations_.BeginRun();
}

Workspace::Ran Workspace::Run(const PartitionCall& call) {
  call_ = &call;
  scan_.BeginCall();
  const uint64_t errors_before = nested_errors_;
  const uint64_t call_began = ReadTicks();
  std::string out;
  resp::Writer reply(out, call.caller.resp_version);
  const auto has_reply = [](const PartitionCall::Step& step) { return !WatchTokenOf(step); };
  if (call.transaction)
    reply.Array(static_cast<size_t>(std::ranges::count_if(call.steps, has_reply)));
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command == nullptr) {
      out += step.reply;
    } else if (has_reply(step) && !IsAbandoned()) {
      const size_t begin = out.size();
      const uint64_t began = ReadTicks();
      call.transaction ? RunNested(*step.command, step.views(), step.database, reply)
                       : RunCommand({*step.command, step.views(), step.database, reply});
      uses_.Add(
          {step.command, step.views(), step.database, ReadTicks() - began, out.size() - begin});
    }
  }
  ticks_.push_back(ReadTicks() - call_began);
  // The statistics recognize only the last nested error when a script returns it.
  const bool returns_error = resp::IsError(out) && nested_errors_ != errors_before && !lacks();
  return {std::move(out), returns_error || may_serve_blocked_ || IsAbandoned()};
}

void Workspace::RunNested(const Command& command, std::span<const std::string_view> args,
                          int database, resp::Writer& reply) {
  const size_t begin = reply.out().size();
  const uint64_t began = ReadTicks();
  RunCommand({command, args, database, reply});
  ran_.Add(command, ReadTicks() - began, reply.FailureAt(begin));
  if (IsAudited(command)) {
    NestedAudit audit =
        NestedAudit::Of(command, args, database, call_->caller, reply.FailureAt(begin));
    audit.moment = env_.services.Moment();
    ran_.Add(std::move(audit));
  }
  if (reply.FailureAt(begin).empty()) return;
  ++nested_errors_;
  if (sequence_.replays && error_.empty() && !lacks()) error_ = kEffectFailedError;
}

void Workspace::RunCommand(const Nested& nested) {
  const KeyCounts before = counts_;
  const size_t begin = nested.reply.out().size();
  Dispatch(nested);
  if (memory_.lacks() && error_.empty()) {
    if (IsScript(nested.command) || !nested.reply.FailureAt(begin).empty()) {
      error_ = commands::kNoMemoryForCommand;
    } else {
      memory_.Forget();
    }
  }
  uses_.AddLookups(nested.command, nested.args, counts_.hits - before.hits,
                   counts_.misses - before.misses);
  if (!call_->caller.tracker || !nested.command.Has(kRead) || IsScript(nested.command)) return;
  (void)ForEachKey(nested.command, nested.args,
                   [this](std::string_view key) { splitter_.OnRead(key); });
}

void Workspace::Dispatch(const Nested& nested) {
  const size_t begin = nested.reply.out().size();
  Way way = Way::kHere;
  std::optional<Carry> carry;
  std::optional<std::string> page;
  do {
    carry = keys_.FindCarry(nested.command, nested.args, nested.database);
    page = scan_.Reply(nested.command, nested.args, nested.database);
    way = carry || page ? Way::kHere : keys_.Provide(nested.command, nested.args, nested.database);
  } while (Await());
  nested.reply.BeginReply(nested.is_probe ? base::kUnlimitedMemory : environment_.memory);
  if (way == Way::kRewritten && !RunRewritten(nested)) {
    keys_.ProvideValues(nested.command, nested.args, nested.database);
    way = Way::kHere;
  }
  if (way == Way::kOperation) Operate(nested);
  if (page) nested.reply.Raw(*page);
  if (way == Way::kHere && !page) RunHere(nested, carry ? &*carry : nullptr);
  if (nested.reply.overflowed()) error_ = commands::kNoMemoryForCommand;
  nested.reply.EndReply();
  has_guessed_ = lacks();
  progress_.commands_after_guess += has_guessed_ ? 1 : 0;
  if (has_guessed_) return;
  progress_.work += 1 + (nested.reply.out().size() - begin) / kReplyBytesPerProgress;
  (void)ForEachKeyIndex(nested.command, nested.args, [this](size_t) { ++progress_.work; });
}

// Returns true if the run has waited for what it lacked, and must look for that again.
bool Workspace::Await() {
  if (has_guessed_ || !lacks()) return false;
  has_guessed_ = !conditions_.await || !conditions_.await();
  if (has_guessed_) return false;
  keys_.ForgetMissing();
  operations_.Rewind();
  return true;
}

void Workspace::RunHere(const Nested& nested, const Carry* carry) {
  const Command& command = nested.command;
  const size_t begin = nested.reply.out().size();
  const Nested* outer = std::exchange(running_, &nested);
  Call call(nested.args, nested.reply, environment_,
            {.keyspace = keys_.keyspace(),
             .now_ms = conditions_.now_ms,
             .database = nested.database,
             .may_expire = writes_ && !sequence_.replays,
             .reads = command.Has(kRead) && !nested.is_probe,
             .events = this,
             .user = call_->caller.rights.get()});
  // Effects and plans are derived from the replies of writes and probes.
  nested.reply.BeginReply(command.Has(kWrite) || nested.is_probe ? base::kUnlimitedMemory
                                                                 : environment_.memory);
  if (carry != nullptr) keys_.BeginCarry(*carry);
  command.handler(call);
  if (sequence_.replays && command.Has(kWrite)) LogAsIs(nested.database);
  nested.reply.EndReply();
  nested.reply.BeginReply(base::kUnlimitedMemory);
  if (!command.Has(kNeedsNoValue)) {
    for (const KeyName& name : changed_) keys_.OnOverwritten(name);
  }
  if (nested.reply.overflowed()) effects_.clear();  // The call fails; see Dispatch.
  if (carry != nullptr) keys_.EndCarry(*carry, changed_);
  if (command.Has(kAllKeys) && !effects_.empty()) {
    keys_.OnDatabasesChanged(effects_.front());
    may_serve_blocked_ = true;
  }
  AddEffects(std::string_view(nested.reply.out()).substr(begin), carry);
  running_ = outer;
}

void Workspace::Operate(const Nested& nested) {
  std::string_view key;
  (void)ForEachKey(nested.command, nested.args, [&key](std::string_view each) { key = each; });
  const KeyName name = keys_.OriginalName(nested.database, key);
  storage::Keyspace& keyspace = keys_.keyspace();
  const storage::Item& stub = *keyspace.database(nested.database).FindLoaded(keyspace.Hash(key));
  const OperationResult* result = nullptr;
  do {
    result = operations_.Add(name,
                             {{name.first, {nested.args.begin(), nested.args.end()}},
                              nested.reply.version(),
                              stub.expire_at_ms()},
                             stub.access());
  } while (Await());
  if (result == nullptr) return Guess(nested, name);

  nested.reply.Raw(result->reply);
  keys_.OnOperated(nested.database, key, *result);
  if (lacks()) return;
  counts_.hits += nested.is_probe ? 0 : result->hits;
  counts_.misses += nested.is_probe ? 0 : result->misses;
  for (const StoredEvent& each : result->events)
    splitter_.Add({each.kind, each.event, nested.database, each.key});
  for (const StoredCommand& effect : result->effects)
    effects_.push_back({nested.database, effect.args});
  if (!effects_.empty()) changed_.emplace(nested.database, key);
  AddEffects(result->reply);
}

// A loop goes on if it gets the same reply again, so one run finds all of its operations.
void Workspace::Guess(const Nested& nested, const KeyName& name) {
  if (const std::string* similar = operations_.FindSimilarReply(name)) {
    nested.reply.BeginReply(environment_.memory);
    nested.reply.Raw(*similar);
    nested.reply.EndReply();
    nested.reply.BeginReply(base::kUnlimitedMemory);
    return;
  }
  if (!guessed_) guessed_.emplace(env_.workspace.hash_seed);
  const Call::Environment environment{.random = environment_.random, .memory = environment_.memory};
  Call call(nested.args, nested.reply, environment,
            {.keyspace = *guessed_, .now_ms = conditions_.now_ms, .database = nested.database});
  nested.command.handler(call);
}

// Plays the participants of the command's probe plan. Returns false if the command has none.
bool Workspace::RunRewritten(const Nested& nested) {
  const PartitionCall call =
      CallOf(nested.command, nested.args, nested.database, nested.reply.version());
  const std::unique_ptr<Plan> plan = MakeProbePlan(call, env_);
  if (!plan) return false;
  const auto run = [this](const StoredCommand& command, int resp_version, bool is_probe) {
    std::string reply;
    resp::Writer writer(reply, resp_version);
    Dispatch({*command.row(), command.views(), command.database, writer, is_probe});
    return reply;
  };
  ByPartition<StepReply> probed;
  for (const auto& [partition, lock] : plan->Begin()) {
    for (const StoredCommand& probe : lock.probes)
      probed[partition].replies.push_back(run(probe, 2, /*is_probe=*/true));
  }
  const bool is_move = nested.command.verb() == Verb::kListMove;
  ByPartition<std::vector<std::string>> replies;
  Plan::Next next = plan->OnLocked(std::move(probed));
  for (auto& [partition, work] : next.work) {
    if (is_move) std::ranges::reverse(work.commands);  // Redis reports the push before the pop.
    for (const StoredCommand& command : work.commands)
      replies[partition].push_back(run(command, work.resp_version, /*is_probe=*/false));
  }
  if (!error_.empty()) {
    nested.reply.Error(error_);
    return true;
  }
  const std::string reply = plan->Reply(std::move(replies));
  nested.reply.Raw(reply);
  if (reply.empty()) is_move ? nested.reply.Null() : nested.reply.NullArray();  // It would block.
  return true;
}

// Passes the effects of a command on to the splitter.
void Workspace::AddEffects(std::string_view reply, const Carry* carry) {
  if (!effects_.empty() && !lacks()) {
    const Nested* outer = std::exchange(running_, nullptr);
    const size_t before = splitter_.bytes();
    splitter_.Add(std::move(effects_), changed_, reply, carry);
    for (const KeyName& name : changed_) {
      splitter_.OnChanged(name.second);
      may_serve_blocked_ = may_serve_blocked_ || !sequence_.unawaited.contains(name);
    }
    running_ = outer;
    const size_t bytes = splitter_.bytes();
    if (bytes > kEffectBytesMax || splitter_.largest_share_bytes() > kExtendedBytesMax) {
      error_ = commands::kTooMuchAtOnce;
    } else if (splitter_.lacks_memory() || !EffectsMayGrow(environment_.memory, before, bytes)) {
      error_ = kNoMemoryToWriteError;
    }
  }
  effects_.clear();
  changed_.clear();
}

void Workspace::Publish() {
  variables_.Keep();
  messages_.Publish();
  ran_.Report(env_.services);
  env_.services.OnLookups(counts_.hits, counts_.misses);
  if (env_.sampler != nullptr) env_.sampler->AddCoordinated(uses_);
  for (size_t i = 0; i < ticks_.size(); ++i) {
    const PartitionCall& call = *sequence_.calls[i];
    if (call.transaction) continue;
    const std::vector<std::string_view> args = call.steps.front().views();
    Request request;
    request.command = call.steps.front().command;
    request.args = args;
    request.caller.client = call.caller.client;
    env_.services.OnRan(request, ticks_[i], /*is_nested=*/false);
  }
}

std::string_view Workspace::RefusalOf(const Command& command) {
  return RefusalApplies(conditions_.refusal, command) ? conditions_.refusal : std::string_view();
}

std::string_view Workspace::WhyTooLarge(std::span<const std::string_view> args) {
  const size_t before = script_bytes_;
  script_bytes_ = std::max(before, splitter_.bytes()) + EffectBytesMax(args);
  if (!EffectsMayGrow(environment_.memory, before, script_bytes_)) error_ = kNoMemoryToWriteError;
  return error_;
}

bool Workspace::IsAbandoned() {
  const uint64_t earned = kGuessesPerProgress * progress_.work;
  return !error_.empty() || memory_.lacks() || missing().size() > kMissingKeysMin + earned ||
         operations_.pending_count() > kPendingOperationsMin + earned ||
         progress_.commands_after_guess > kCommandsAfterGuessMin + earned ||
         progress_.reports_after_guess >
             kReportsAfterGuessMin + kGuessesPerProgress * progress_.reports;
}

void Workspace::Log(int database, std::span<const std::string_view> command) {
  if (writes_) effects_.push_back({database, {command.begin(), command.end()}});
}

// Only SORT reads the values of keys that it does not name. Others test them in another database.
void Workspace::OnRead(int database, const storage::HashedKey& key) {
  const auto is_key = [&key](std::string_view arg) { return arg.data() == key.key.data(); };
  keys_.Provide(
      database, key.key,
      running_->command.Has(kKeyPatterns) && std::ranges::none_of(running_->args, is_key));
}

void Workspace::OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                           std::string_view key) {
  if ((conditions_.event_classes & static_cast<uint16_t>(kind)) != 0)
    splitter_.Add({kind, std::string(event), database, std::string(key)});
}

void Workspace::OnChange(int database, const storage::HashedKey& key) {
  if (running_ == nullptr) return;  // The splitter rewrites a value.
  changed_.emplace(database, key.key);
  if (running_->command.verb() != Verb::kLeaseKey &&
      keys_.keyspace().database(database).Find(key) == nullptr)
    OnKeyEvent(KeyEvent::kNew, "new", database, key.key);
}

}  // namespace server
