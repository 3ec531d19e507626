#include "server/partition/partition_call.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <charconv>
#include <numeric>
#include <set>

#include "base/little_endian.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/ticks.h"
#include "server/partition/errors.h"
#include "server/partition/replica_count.h"
#include "server/partition/savepoint.h"

namespace server {
namespace {

// A call, little-endian:
//   flags u8 (1 transaction, 2 stale, 4 user, 8 origin, 16 may span, 32 client,
//   64 pipeline) |
//   RESP version u8 | with 4: user's name | with 8: origin | with 32: client u64 | steps u32 |
//   each step
//   origin: term u64 | client u64 | waited_ms u64 | touches u8 | tracks u8 | no_loop u8
//   step: kind u8 | 0, a reply: length u32, bytes | 1, a command: database u8, count u32 of
//   arguments, each: length u32, bytes | 2, a watched key: database u8, key, reply |
//   3, a script for the node: count u8 of sources, each: length u32, bytes |
//   4, replicas that hold the log: its index in digits, with a length u32. Nodes that do not know
//   a kind answer kUnknownCallError.
constexpr uint8_t kTransactionFlag = 1;
constexpr uint8_t kStaleFlag = 2;
constexpr uint8_t kUserFlag = 4;
constexpr uint8_t kOriginFlag = 8;
constexpr uint8_t kMaySpanFlag = 16;  // Needs Feature::kTransactions.
constexpr uint8_t kClientFlag = 32;   // Likewise.
constexpr uint8_t kPipelineFlag = 64;
enum class StepKind : uint8_t { kReply, kCommand, kWatch, kScript, kReplicas };

// For admission.
constexpr Command kWatch = {"watch", 2, 0, {1, 1, 1}, nullptr, nullptr, "", "", ""};
constexpr Command kScript = {"script", -1, 0, {}, nullptr, nullptr, "", "", ""};
constexpr Command kReplicas = {"wait", 2, 0, {}, nullptr, nullptr, "", "", ""};

int DemandOf(const Command* command) {
  if (command == nullptr) return 0;
  if ((command->flags & kGrows) != 0) return 4;
  if ((command->flags & kWrite) != 0) return 3;
  return (command->flags & kMayWrite) != 0 ? 2 : 1;
}

// Views of a step's arguments. A few of them need no allocation.
class ArgViews {
 public:
  explicit ArgViews(const std::vector<std::string>& args) : size_(args.size()) {
    if (size_ > few_.size()) many_.resize(size_);
    std::ranges::copy(args, many_.empty() ? few_.data() : many_.data());
  }
  std::span<const std::string_view> span() const {
    return {many_.empty() ? few_.data() : many_.data(), size_};
  }

 private:
  std::array<std::string_view, 8> few_;
  std::vector<std::string_view> many_;
  size_t size_;
};

Gate RunStep(const PartitionCall& call, const PartitionCall::Step& step, Partition& partition,
             resp::Writer& writer, BlockRequest* block = nullptr) {
  const ArgViews views(step.args);
  Request request;
  request.command = step.command;
  request.args = views.span();
  request.database = step.database;
  request.block = block;
  request.caller = call.caller;
  if (call.session) call.session->Complete(request);
  const size_t begin = writer.out().size();
  const uint64_t began = ReadTicks();
  const Gate gate = partition.Execute(request, writer);
  const uint64_t ticks = ReadTicks() - began;
  const bool waits = block != nullptr && !block->keys.empty();
  CommandServices& services = partition.services();
  const bool is_nested = call.transaction && !call.pipeline;
  if (!waits) services.OnRan(request, ticks, is_nested);
  if (is_nested) {
    services.OnNested(*step.command, ticks, std::string_view(writer.out()).substr(begin));
    services.LimitReplies(writer, begin);
  }
  return gate;
}

Gate CountReplicas(const PartitionCall::Step& step, Partition& partition, std::string& out) {
  raft::Index index = 0;
  const std::string& digits = step.args[1];
  std::from_chars(digits.data(), digits.data() + digits.size(), index);
  if (index == 0) index = partition.entry().last_write();
  const int64_t replicas =
      partition.state().ReplicasWith(index) + partition.feed().ReplicasWith(index);
  WriteReplicaCount({.replicas = replicas, .index = index}, out);
  return {};
}

// Estimates the effects' size from the arguments. A transaction runs only if it fits into one
// entry.
size_t WrittenBytesMax(const PartitionCall& call) {
  size_t bytes = 0;
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command == nullptr || (step.command->flags & kWrite) == 0) continue;
    bytes += EffectBytesMax(ArgViews(step.args).span());
  }
  return bytes;
}

std::string_view WhyTooLarge(const PartitionCall& call, Partition& partition) {
  const size_t bytes = WrittenBytesMax(call);
  if (bytes > partition.entry().BytesLeft()) return kTransactionTooLargeError;
  const bool fits = !PassesMemoryStep(0, bytes) ||
                    partition.services().HasMemory(bytes + partition.entry().MemoryFor(bytes));
  return fits ? "" : kNoMemoryForTransactionError;
}

Gate RunTransaction(const PartitionCall& call, Partition& partition, std::string& out) {
  Gate last;
  bool wrote = false;
  resp::Writer writer(out, call.caller.resp_version);
  size_t conditions = 0;
  bool changed = false;
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command != &kWatch) continue;
    ++conditions;
    changed =
        !partition.watches().IsUnchanged(step.database, step.args[1], WatchTokenIn(step.reply)) ||
        changed;
  }
  if (changed) {
    writer.NullArray();
    return last;
  }
  if (const std::string_view error = WhyTooLarge(call, partition); !error.empty()) {
    writer.Error(error);
    return last;
  }
  writer.Array(call.steps.size() - conditions);
  for (size_t i = 0; i < call.steps.size(); ++i) {
    const PartitionCall::Step& step = call.steps[i];
    if (step.command == &kWatch) continue;
    if (call.may_span && partition.execution().savepoint()->abandoned()) break;
    if (call.session && call.session->Take(i, step.args, writer)) continue;
    if (step.command == nullptr) {
      out += step.reply;
      continue;
    }
    const Gate gate = RunStep(call, step, partition, writer);
    wrote = wrote || gate.index == partition.entry().index();
    last.index = std::max(last.index, gate.index);
    last.read = std::max(last.read, gate.read);
  }
  // The entry's commit proves leadership. Waiting for a round too would be wrong: a failed round
  // would report "not executed" for an entry that may still commit.
  if (wrote) last.read = 0;
  return last;
}

Gate RunDirectly(const PartitionCall& call, Partition& partition, std::string& out,
                 BlockRequest* block) {
  if (call.transaction) return RunTransaction(call, partition, out);
  resp::Writer writer(out, call.caller.resp_version);
  const PartitionCall::Step& step = call.steps.front();
  if (step.command == &kReplicas) return CountReplicas(step, partition, out);
  if (step.command != &kWatch) return RunStep(call, step, partition, writer, block);
  writer.Integer(static_cast<int64_t>(
      partition.watches().WatchRemotely(step.database, step.args[1], step.reply == kOwnedWatch)));
  return {};
}

// Returns nullopt if the call has to run across partitions.
std::optional<Gate> RunUndoably(const PartitionCall& call, Partition& partition, Outcome& outcome) {
  Savepoint savepoint(partition, call.script_id());
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command != nullptr) savepoint.Declare(*step.command, step.views());
  }
  const Gate gate = RunDirectly(call, partition, outcome.reply, /*block=*/nullptr);
  if (savepoint.abandoned()) {
    savepoint.Undo();
    outcome = {.status = Outcome::Status::kSpans, .slot = savepoint.wanted_slot()};
    return std::nullopt;
  }
  savepoint.Keep();
  return gate;
}

// Whether the next script of a pipeline may follow at once. Blocked clients must be served first,
// and all scripts must share an entry, because they share a gate.
bool MayContinue(const PartitionCall& call, const Command& next, Partition& partition,
                 size_t reply_bytes) {
  constexpr size_t kReplyBytesMax = 16 << 10;
  return reply_bytes < kReplyBytesMax && !partition.key_waits().has_changed() &&
         !partition.entry().large() &&
         partition.Admit(next, call.caller.stale, partition.monotonic_ms()) == Admission::kYes;
}

Gate RunPipeline(const PartitionCall& call, Partition& partition, Outcome& outcome) {
  std::string replies;
  size_t count = 0;
  Gate last;
  for (const PartitionCall::Step& step : call.steps) {
    if (count > 0 && !MayContinue(call, *step.command, partition, replies.size())) break;
    Savepoint savepoint(partition, ScriptIdOf(step.args[1]));
    savepoint.Declare(*step.command, step.views());
    const size_t begin = replies.size();
    resp::Writer writer(replies, call.caller.resp_version);
    const Gate gate = RunStep(call, step, partition, writer);
    if (savepoint.abandoned()) {
      savepoint.Undo();
      replies.resize(begin);
      break;
    }
    savepoint.Keep();
    ++count;
    last = {std::max(last.index, gate.index), std::max(last.read, gate.read)};
  }
  if (count == 0) {
    outcome.status = Outcome::Status::kSpans;
    return {};
  }
  resp::Writer(outcome.reply, 2).Array(count);
  outcome.reply += replies;
  if (last.index == partition.entry().index()) last.read = 0;  // See RunTransaction.
  return last;
}

Gate RunSteps(const PartitionCall& call, Partition& partition, Outcome& outcome,
              BlockRequest* block) {
  if (call.pipeline) return RunPipeline(call, partition, outcome);
  const std::optional<Gate> gate = call.may_span
                                       ? RunUndoably(call, partition, outcome)
                                       : RunDirectly(call, partition, outcome.reply, block);
  if (!gate) return {};
  for (const PartitionCall::Step& step : call.steps) {
    if (call.transaction && step.command == &kWatch)
      partition.watches().End(WatchTokenIn(step.reply));
  }
  return *gate;
}

void PutOrigin(const CallOrigin& origin, std::string& out) {
  if (origin.only_client) return base::PutInteger(origin.client, out);
  for (const uint64_t number : {origin.term, origin.client, origin.waited_ms}) {
    base::PutInteger(number, out);
  }
  for (const bool flag : {origin.touches, origin.tracks, origin.no_loop}) {
    out.push_back(static_cast<char>(flag));
  }
}

CallOrigin TakeOrigin(base::Reader& in) {
  return {.term = in.Take<uint64_t>(),
          .client = in.Take<uint64_t>(),
          .waited_ms = in.TakeAtMost(INT64_MAX),
          .touches = in.TakeBool(),
          .tracks = in.TakeBool(),
          .no_loop = in.TakeBool()};
}

void PutBytes(std::string_view bytes, std::string& out) {
  base::PutInteger(static_cast<uint32_t>(bytes.size()), out);
  out.append(bytes);
}

std::string_view TakeBytes(base::Reader& in) { return in.TakeBytes(in.Take<uint32_t>()); }

// Looks up the command or subcommand. Returns null if it cannot run on a partition.
const Command* RunnableRowOf(const std::vector<std::string>& args) {
  if (args.empty()) return nullptr;
  const Command* command = CommandOf(ArgViews(args).span());
  if (command == nullptr) command = commands::FindPeerCommand(args[0]);
  const bool runs = command != nullptr && command->handler != nullptr;
  return runs && ArityFits(*command, args.size()) ? command : nullptr;
}

bool TakeStep(base::Reader& in, PartitionCall::Step& step) {
  switch (static_cast<StepKind>(in.Take<uint8_t>())) {
    case StepKind::kReply:
      step.reply = TakeBytes(in);
      return in.ok();
    case StepKind::kCommand: {
      step.database = in.Take<uint8_t>();
      const auto count = in.Take<uint32_t>();
      if (step.database >= storage::kDatabases) return false;
      // The count is untrusted. Each argument consumes bytes, so the input bounds the loop.
      for (uint32_t i = 0; i < count && in.ok(); ++i) step.args.emplace_back(TakeBytes(in));
      step.command = in.ok() ? RunnableRowOf(step.args) : nullptr;
      return step.command != nullptr;
    }
    case StepKind::kWatch: {
      const int database = in.Take<uint8_t>();
      std::string key(TakeBytes(in));
      step = WatchStep(database, std::move(key), std::string(TakeBytes(in)));
      return in.ok() && database < storage::kDatabases;
    }
    case StepKind::kReplicas:
      step = {&kReplicas, {std::string(kReplicas.name), std::string(TakeBytes(in))}, 0, {}};
      return in.ok();
    case StepKind::kScript: {
      const auto count = in.Take<uint8_t>();
      step.command = &kScript;
      if (count == 1) step.args.emplace_back(TakeBytes(in));
      return in.ok() && count <= 1;
    }
  }
  return false;
}

}  // namespace

const Command* StricterOf(const Command* first, const Command* second) {
  return DemandOf(second) > DemandOf(first) ? second : first;
}

const Command* PartitionCall::strictest() const {
  const Command* strictest = nullptr;
  for (const Step& step : steps) strictest = StricterOf(strictest, step.command);
  return strictest;
}

bool PartitionCall::has_script() const {
  return std::ranges::any_of(
      steps, [](const Step& step) { return step.command != nullptr && IsScript(*step.command); });
}

uint64_t PartitionCall::script_id() const {
  if (!transaction) return ScriptIdOf(steps.front().args[1]);
  std::set<uint64_t> ids;
  for (const Step& step : steps) {
    if (step.command != nullptr && IsScript(*step.command)) ids.insert(ScriptIdOf(step.args[1]));
  }
  return std::reduce(ids.begin(), ids.end());
}

size_t PartitionCall::bytes() const {
  size_t bytes = sizeof *this;
  for (const Step& step : steps) {
    bytes += sizeof step + step.reply.size();
    for (const std::string& arg : step.args) bytes += sizeof arg + arg.size();
  }
  return bytes;
}

PartitionCall CallOf(const Command& command, std::span<const std::string_view> args, int database,
                     int resp_version) {
  PartitionCall call;
  call.steps.push_back({&command, {args.begin(), args.end()}, database, {}});
  call.caller.resp_version = resp_version;
  return call;
}

void SetCaller(PartitionCall& call, Caller caller, bool may_span) {
  call.caller = std::move(caller);
  call.may_span = may_span && call.has_script();
  if (call.caller.rights) call.user = call.caller.rights->name();
}

PartitionCall PeerCallOf(const Command& command, std::string message) {
  PartitionCall call;
  PartitionCall::Step& step = call.steps.emplace_back();
  step.command = &command;
  step.args.reserve(2);
  step.args.emplace_back(command.name);
  step.args.push_back(std::move(message));
  return call;
}

PartitionCall::Step WatchStep(int database, std::string key, std::string reply) {
  return {&kWatch, {std::string(kWatch.name), std::move(key)}, database, std::move(reply)};
}

uint64_t WatchTokenIn(std::string_view reply) {
  uint64_t token = 0;
  if (reply.starts_with(':')) std::from_chars(reply.data() + 1, reply.data() + reply.size(), token);
  return token;
}

std::optional<uint64_t> WatchTokenOf(const PartitionCall::Step& step) {
  if (step.command != &kWatch) return std::nullopt;
  return WatchTokenIn(step.reply);
}

PartitionCall ReplicasCall(raft::Index index) {
  PartitionCall call;
  call.steps.push_back({&kReplicas, {std::string(kReplicas.name), std::to_string(index)}, 0, {}});
  return call;
}

PartitionCall ScriptCall(std::optional<std::string_view> source) {
  PartitionCall call;
  call.steps.push_back({&kScript, {}, 0, {}});
  if (source) call.steps.front().args.emplace_back(*source);
  return call;
}

bool IsScriptCall(const PartitionCall& call) { return call.steps.front().command == &kScript; }

Gate Run(const PartitionCall& call, Partition& partition, Outcome& outcome, BlockRequest* block) {
  if (!call.origin) return RunSteps(call, partition, outcome, block);
  // The sender repeats the call once its term has ended, or its fence is logged, without a receipt.
  const raft::Term term = call.origin->term;
  if (term != 0 && (term != partition.term() || partition.fences().Refuses(term, call.receipt))) {
    outcome = Outcome::Of(Outcome::Status::kNotLeader);
    return {};
  }
  const Gate gate = RunSteps(call, partition, outcome, block);
  const std::string_view reply = outcome.reply;
  if (term != 0 && partition.serving() && !reply.empty()) {
    const Command* command = call.strictest();
    if (command == &commands::kFence) partition.fences().Add(term, call.receipt);
    // A write that changed nothing needs a receipt only if its reply cannot leave at once.
    const bool writes = (command->flags & (kWrite | kMayWrite)) != 0 && gate.index != 0;
    if (writes || command == &commands::kFence) partition.entry().LogReceipt(call.receipt, reply);
  }
  if (!gate.open()) partition.gates().CountHeldReply(reply.size());
  return gate;
}

Gate RunPlainly(const PartitionCall& call, Partition& partition, std::string& reply) {
  assert(!call.origin);
  assert(!call.may_span);
  Outcome outcome{.reply = std::move(reply)};
  const Gate gate = Run(call, partition, outcome);
  reply = std::move(outcome.reply);
  return gate;
}

PartitionCall FenceCall() { return CallOf(commands::kFence, {&commands::kFence.name, 1}, 0, 2); }

void UseResolvedArguments(Deferred& command) {
  if (!command.wait || command.wait->resolved.empty()) return;
  PartitionCall call = *command.call;
  call.steps.front().args = command.wait->resolved;
  command.call = std::make_shared<const PartitionCall>(std::move(call));
}

Deferred DeferredOf(PartitionCall call, uint16_t slot) {
  Deferred deferred;
  deferred.command = call.strictest();
  deferred.caller = call.caller;
  deferred.slot = slot;
  deferred.bytes = call.bytes();
  deferred.call = std::make_shared<const PartitionCall>(std::move(call));
  return deferred;
}

void Encode(const PartitionCall& call, const std::optional<CallOrigin>& origin, std::string& out) {
  const uint8_t origin_flag = !origin ? 0 : origin->only_client ? kClientFlag : kOriginFlag;
  out.push_back(static_cast<char>(
      (call.transaction ? kTransactionFlag : 0) | (call.caller.stale ? kStaleFlag : 0) |
      (call.user.empty() ? 0 : kUserFlag) | origin_flag | (call.may_span ? kMaySpanFlag : 0) |
      (call.pipeline ? kPipelineFlag : 0)));
  out.push_back(static_cast<char>(call.caller.resp_version));
  if (!call.user.empty()) PutBytes(call.user, out);
  if (origin) PutOrigin(*origin, out);
  base::PutInteger(static_cast<uint32_t>(call.steps.size()), out);
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command == nullptr) {
      out.push_back(static_cast<char>(StepKind::kReply));
      PutBytes(step.reply, out);
      continue;
    }
    if (step.command == &kWatch) {
      out.push_back(static_cast<char>(StepKind::kWatch));
      out.push_back(static_cast<char>(step.database));
      PutBytes(step.args[1], out);
      PutBytes(step.reply, out);
      continue;
    }
    if (step.command == &kReplicas) {
      out.push_back(static_cast<char>(StepKind::kReplicas));
      PutBytes(step.args[1], out);
      continue;
    }
    if (step.command == &kScript) {
      out.push_back(static_cast<char>(StepKind::kScript));
      out.push_back(static_cast<char>(step.args.size()));
      for (const std::string& source : step.args) PutBytes(source, out);
      continue;
    }
    out.push_back(static_cast<char>(StepKind::kCommand));
    out.push_back(static_cast<char>(step.database));
    base::PutInteger(static_cast<uint32_t>(step.args.size()), out);
    for (const std::string& arg : step.args) PutBytes(arg, out);
  }
}

std::optional<PartitionCall> DecodePartitionCall(std::string_view bytes) {
  base::Reader in(bytes);
  PartitionCall call;
  const auto flags = in.Take<uint8_t>();
  call.transaction = (flags & kTransactionFlag) != 0;
  call.caller.stale = (flags & kStaleFlag) != 0;
  call.may_span = (flags & kMaySpanFlag) != 0;
  call.pipeline = (flags & kPipelineFlag) != 0;
  call.caller.resp_version = in.Take<uint8_t>();
  if ((flags & kUserFlag) != 0) call.user = TakeBytes(in);
  if ((flags & kOriginFlag) != 0) call.origin = TakeOrigin(in);
  if ((flags & kClientFlag) != 0) {
    if (call.origin) return std::nullopt;
    call.origin = {.client = in.Take<uint64_t>(), .only_client = true};
  }
  const auto count = in.Take<uint32_t>();
  if (!in.ok() || flags >= 2 * kPipelineFlag) return std::nullopt;
  if (call.caller.resp_version != 2 && call.caller.resp_version != 3) return std::nullopt;
  if (!call.transaction && count != 1) return std::nullopt;
  for (uint32_t i = 0; i < count; ++i) {
    PartitionCall::Step step;
    if (!TakeStep(in, step)) return std::nullopt;
    if (!call.transaction && step.command == nullptr) return std::nullopt;
    if (call.transaction && step.command == &kReplicas) return std::nullopt;
    if (call.transaction && step.command == &kScript) return std::nullopt;
    if (call.pipeline && (step.command == nullptr || !IsScript(*step.command))) return std::nullopt;
    call.steps.push_back(std::move(step));
  }
  if (call.pipeline && !(call.transaction && call.may_span)) return std::nullopt;
  if (!in.AtEnd() || call.strictest() == nullptr) return std::nullopt;
  if (call.may_span && !call.has_script()) return std::nullopt;
  return call;
}

}  // namespace server
