#include "server/cluster/forwarding/call_codec.h"

#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "base/parse_number.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/partition/execution/database_field.h"

namespace server {
namespace {

// A call, little-endian:
//   flags u8 (1 transaction, 2 stale, 4 user, 8 origin, 16 may span, 32 client, 64 pipeline,
//   128 slot epoch) | RESP version u8 | with 4: user's name | with 8: origin |
//   with 32: client u64 | with 128: slot epoch u32 | steps u32 | each step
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
constexpr uint8_t kClientFlag = 32;   // Needs call format 3, like the next.
constexpr uint8_t kPipelineFlag = 64;
constexpr uint8_t kSlotEpochFlag = 128;  // Needs Feature::kSlots. Without it the epoch is 0.
enum class StepKind : uint8_t { kReply, kCommand, kWatch, kScript, kReplicas };

// An outcome is its reply, and an error's text implies the status. Or it begins with one of these
// bytes, as no reply does:
constexpr char kOwnErrorMark = 1;  // The command ran and returned the error that follows.
constexpr char kResolvedMark = 2;  // The encoded call follows.
constexpr char kSpansMark = 3;     // The digits of the slot follow, if there is one.
constexpr char kMisroutedMark = 4;

void PutOrigin(const CallOrigin& origin, std::string& out) {
  if (origin.only_client) return base::PutInteger(origin.client, out);
  base::PutFields(std::tie(origin.term, origin.client, origin.waited_ms, origin.touches,
                           origin.tracks, origin.no_loop),
                  out);
}

CallOrigin TakeOrigin(base::Reader& in) {
  return {.term = in.Take<uint64_t>(),
          .client = in.Take<uint64_t>(),
          .waited_ms = in.TakeAtMost(INT64_MAX),
          .touches = in.TakeBool(),
          .tracks = in.TakeBool(),
          .no_loop = in.TakeBool()};
}

std::string_view TakeBytes(base::Reader& in) { return in.TakeBytes(in.Take<uint32_t>()); }

base::PackedStrings TakeArguments(base::Reader& in) {
  constexpr uint32_t kUsualCountMax = 16;
  const auto count = in.Take<uint32_t>();
  std::vector<std::string_view> args;
  args.reserve(std::min(count, kUsualCountMax));
  // The count is untrusted. Each argument consumes bytes, so the input bounds the loop.
  for (uint32_t i = 0; i < count && in.ok(); ++i) args.push_back(TakeBytes(in));
  return base::PackedStrings(args);
}

// Looks up the command or subcommand. Returns null if it cannot run on a partition.
const Command* RunnableRowOf(const base::PackedStrings& args) {
  if (args.empty()) return nullptr;
  const Command* command = FindCommand(args[0]);
  if (command == nullptr) command = commands::FindPeerCommand(args[0]);
  if (command != nullptr && !command->subcommands.empty() && args.size() >= 2)
    command = FindSubcommand(*command, args[1]);
  const bool runs = command != nullptr && command->handler != nullptr;
  return runs && ArityFits(*command, args.size()) ? command : nullptr;
}

bool TakeStep(base::Reader& in, PartitionCall::Step& step) {
  switch (static_cast<StepKind>(in.Take<uint8_t>())) {
    case StepKind::kReply:
      step.reply = TakeBytes(in);
      return in.ok();
    case StepKind::kCommand: {
      step.database = TakeDatabase(in);
      step.args = TakeArguments(in);
      step.command = in.ok() ? RunnableRowOf(step.args) : nullptr;
      return step.command != nullptr;
    }
    case StepKind::kWatch: {
      const int database = TakeDatabase(in);
      const std::string_view key = TakeBytes(in);
      step = WatchStep(database, key, std::string(TakeBytes(in)));
      return in.ok();
    }
    case StepKind::kReplicas:
      step = {&commands::kCountReplicas, {commands::kCountReplicas.name, TakeBytes(in)}, 0, {}};
      return in.ok();
    case StepKind::kScript: {
      const auto count = in.Take<uint8_t>();
      step.command = &commands::kShareScript;
      if (count == 1) step.args = {TakeBytes(in)};
      return in.ok() && count <= 1;
    }
  }
  return false;
}

}  // namespace

void Encode(const PartitionCall& call, const std::optional<CallOrigin>& origin, std::string& out) {
  const uint8_t origin_flag = !origin ? 0 : origin->only_client ? kClientFlag : kOriginFlag;
  out.push_back(static_cast<char>(
      (call.transaction ? kTransactionFlag : 0) | (call.caller.stale ? kStaleFlag : 0) |
      (call.user.empty() ? 0 : kUserFlag) | origin_flag | (call.may_span ? kMaySpanFlag : 0) |
      (call.pipeline ? kPipelineFlag : 0) | (call.caller.slot_epoch != 0 ? kSlotEpochFlag : 0)));
  out.push_back(static_cast<char>(call.caller.resp_version));
  if (!call.user.empty()) base::PutFields(call.user, out);
  if (origin) PutOrigin(*origin, out);
  if (call.caller.slot_epoch != 0) base::PutInteger(call.caller.slot_epoch, out);
  base::PutInteger(static_cast<uint32_t>(call.steps.size()), out);
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command == nullptr) {
      out.push_back(static_cast<char>(StepKind::kReply));
      base::PutFields(step.reply, out);
      continue;
    }
    if (step.command == &commands::kWatchKey) {
      out.push_back(static_cast<char>(StepKind::kWatch));
      PutDatabase(step.database, out);
      base::PutFields(step.args[1], out);
      base::PutFields(step.reply, out);
      continue;
    }
    if (step.command == &commands::kCountReplicas) {
      out.push_back(static_cast<char>(StepKind::kReplicas));
      base::PutFields(step.args[1], out);
      continue;
    }
    if (step.command == &commands::kShareScript) {
      out.push_back(static_cast<char>(StepKind::kScript));
      out.push_back(static_cast<char>(step.args.size()));
      for (const std::string_view source : step.args) base::PutFields(source, out);
      continue;
    }
    out.push_back(static_cast<char>(StepKind::kCommand));
    PutDatabase(step.database, out);
    base::PutInteger(static_cast<uint32_t>(step.args.size()), out);
    for (const std::string_view arg : step.args) base::PutFields(arg, out);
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
  if ((flags & kSlotEpochFlag) != 0) call.caller.slot_epoch = in.Take<discovery::SlotEpoch>();
  const auto count = in.Take<uint32_t>();
  if (!in.ok()) return std::nullopt;
  if (call.caller.resp_version != 2 && call.caller.resp_version != 3) return std::nullopt;
  if (!call.transaction && count != 1) return std::nullopt;
  for (uint32_t i = 0; i < count; ++i) {
    PartitionCall::Step step;
    if (!TakeStep(in, step)) return std::nullopt;
    if (!call.transaction && step.command == nullptr) return std::nullopt;
    if (call.transaction && step.command == &commands::kCountReplicas) return std::nullopt;
    if (call.transaction && step.command == &commands::kShareScript) return std::nullopt;
    if (call.pipeline && (step.command == nullptr || !IsScript(*step.command))) return std::nullopt;
    call.steps.push_back(std::move(step));
  }
  if (call.pipeline && !(call.transaction && call.may_span)) return std::nullopt;
  if (!in.AtEnd() || call.strictest() == nullptr) return std::nullopt;
  if (call.may_span && !call.has_script()) return std::nullopt;
  return call;
}

std::string EncodeOutcome(Outcome outcome, bool has_origin) {
  if (outcome.status == Outcome::Status::kResolved) return kResolvedMark + outcome.reply;
  if (outcome.status == Outcome::Status::kSpans)
    return kSpansMark + (outcome.slot ? std::to_string(*outcome.slot) : "");
  if (outcome.status == Outcome::Status::kMisrouted) return {kMisroutedMark};
  // A script may return any error, even MOVED.
  if (has_origin && outcome.status == Outcome::Status::kReplied && outcome.is_error())
    return kOwnErrorMark + outcome.reply;
  return std::move(outcome.reply);
}

Outcome DecodeOutcome(std::string bytes) {
  if (bytes.starts_with(kOwnErrorMark)) return Outcome::Replied(std::move(bytes.erase(0, 1)));
  if (bytes.starts_with(kResolvedMark)) return {Outcome::Status::kResolved, bytes.substr(1)};
  if (bytes.starts_with(kMisroutedMark)) return Outcome::Misrouted();
  if (bytes.starts_with(kSpansMark))
    return {.status = Outcome::Status::kSpans,
            .slot = base::ParseNumber<uint16_t>(bytes.substr(1))};
  return Outcome::Recognize(std::move(bytes));
}

}  // namespace server
