#include "server/transaction/workspace.h"

#include <algorithm>
#include <utility>

#include "server/call/ticks.h"
#include "server/partition/batch.h"
#include "server/partition/errors.h"

namespace server {
namespace {

// After a missing key, a script runs on wrong data and may never end. These limits cut it short.
constexpr size_t kMissingKeysMin = 1000;
constexpr size_t kReportsAfterMissMax = 20;

constexpr size_t kEffectBytesMax = 960 << 20;  // As for one partition.
constexpr size_t kCountedCommandsMax = 1 << 20;

}  // namespace

Workspace::Workspace(const PartitionCall& call, const CoordinatorEnvironment& env,
                     const Copies& copies, RunConditions& conditions)
    : call_(call),
      env_(env),
      conditions_(conditions),
      writes_(call.may_write()),
      missing_max_(kMissingKeysMin + copies.keys.size()),
      environment_{.log = this,
                   .gate = this,
                   .random = &conditions.repetition.random,
                   .counts = &counts_,
                   .runner = this,
                   .thresholds = &env.workspace.thresholds,
                   .databases = env.workspace.databases},
      keys_(copies, env.workspace, *this),
      splitter_(env, keys_.keyspace()),
      messages_(env.services) {
  conditions.repetition.random = conditions.seed;
  conditions.repetition.times_used = 0;
}

std::string Workspace::Run() {
  std::string out;
  resp::Writer reply(out, call_.caller.resp_version);
  if (!call_.transaction) {
    const PartitionCall::Step& step = call_.steps.front();
    const uint64_t began = ReadTicks();
    RunCommand(*step.command, step.views(), step.database, reply);
    ticks_ = ReadTicks() - began;
    return out;
  }
  const auto has_reply = [](const PartitionCall::Step& step) { return !WatchTokenOf(step); };
  reply.Array(static_cast<size_t>(std::ranges::count_if(call_.steps, has_reply)));
  for (const PartitionCall::Step& step : call_.steps) {
    if (step.command == nullptr) {
      out += step.reply;
    } else if (has_reply(step) && !IsAbandoned()) {
      const size_t begin = out.size();
      RunNested(*step.command, step.views(), step.database, reply);
      env_.services.LimitReplies(reply, begin);
    }
  }
  return out;
}

void Workspace::RunNested(const Command& command, std::span<const std::string_view> args,
                          int database, resp::Writer& reply) {
  const size_t begin = reply.out().size();
  const uint64_t began = ReadTicks();
  RunCommand(command, args, database, reply);
  if (ran_.size() < kCountedCommandsMax)
    ran_.push_back({&command, ReadTicks() - began,
                    reply.out()[begin] == '-' ? reply.out().substr(begin) : ""});
}

void Workspace::RunCommand(const Command& command, std::span<const std::string_view> args,
                           int database, resp::Writer& reply) {
  command_ = &command;
  args_ = args;
  keys_.Provide(command, args, database);
  const size_t begin = reply.out().size();
  Call call(args, reply, environment_,
            {.keyspace = keys_.keyspace(),
             .now_ms = conditions_.now_ms,
             .database = database,
             .may_expire = writes_,
             .reads = (command.flags & kRead) != 0,
             .events = this,
             .user = call_.caller.rights.get()});
  command.handler(call);
  if (effects_.empty()) return changed_.clear();
  if ((command.flags & kAllKeys) != 0) keys_.OnDatabasesChanged(effects_.front());
  command_ = nullptr;
  if (missing().size() == 0)
    splitter_.Add(std::move(effects_), changed_, std::string_view(reply.out()).substr(begin));
  if (splitter_.bytes() > kEffectBytesMax || splitter_.largest_share_bytes() > kTransactionBytesMax)
    error_ = kTooLargeToSpanError;
  effects_.clear();
  changed_.clear();
}

void Workspace::Publish() {
  messages_.Publish();
  for (const Ran& each : ran_) env_.services.OnNested(*each.command, each.ticks, each.error);
  if (call_.transaction) return;
  const std::vector<std::string_view> args = call_.steps.front().views();
  Request request;
  request.command = call_.steps.front().command;
  request.args = args;
  request.caller.client = call_.caller.client;
  env_.services.OnRan(request, ticks_, /*is_nested=*/false);
}

std::string_view Workspace::RefusalOf(const Command& command) {
  return RefusalApplies(conditions_.refusal, command) ? conditions_.refusal : std::string_view();
}

void Workspace::OnProgress() {
  if (missing().size() != 0) ++reports_since_miss_;
}

std::string_view Workspace::WhyTooLarge(std::span<const std::string_view> args) {
  const size_t before = script_bytes_;
  script_bytes_ = std::max(before, splitter_.bytes()) + EffectBytesMax(args);
  if (PassesMemoryStep(before, script_bytes_) && !HasMemory(kEffectCopiesInCluster * script_bytes_))
    error_ = kNoMemoryToWriteError;
  return error_;
}

bool Workspace::IsAbandoned() {
  return !error_.empty() || missing().size() > missing_max_ ||
         reports_since_miss_ > kReportsAfterMissMax;
}

void Workspace::Log(int database, std::span<const std::string_view> command) {
  if (writes_) effects_.push_back({database, {command.begin(), command.end()}});
}

void Workspace::OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                           std::string_view key) {
  if ((conditions_.event_classes & static_cast<uint16_t>(kind)) != 0)
    splitter_.Add({kind, std::string(event), database, std::string(key)});
}

void Workspace::OnChange(int database, const storage::HashedKey& key) {
  if (command_ == nullptr) return;  // The splitter rewrites a value.
  changed_.emplace(database, key.key);
  if (keys_.keyspace().database(database).Find(key) == nullptr)
    OnKeyEvent(KeyEvent::kNew, "new", database, key.key);
}

}  // namespace server
