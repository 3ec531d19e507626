#include "server/cluster/forwarding/call_codec.h"

#include <utility>
#include <variant>
#include <vector>

#include "base/field_codec.h"
#include "base/parse_number.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/cluster/forwarding/protocol_040.h"
#include "server/partition/execution/database_field.h"
#include "server/partition/execution/download_ticket.h"

namespace server {
namespace {

// A call, little-endian:
//   flags u8 (1 transaction, 2 stale, 4 user, 8 origin, 16 may span, 32 client, 64 pipeline,
//   128 slot epoch) | RESP version u8 (plus 128: downloads) | with 4: user's name |
//   with 8: origin | with 32: client u64 | with 128: slot epoch u32 | steps u32 | each step |
//   with 8 or 32, unless it is 0: room_bytes u64
//   origin: term u64 | client u64 | waited_ms u64 | touches u8 | tracks u8 | no_loop u8
//   text: length u32 | bytes
//
// A step is its kind u8, and then:
//   0, a reply:                     text
//   1, a command:                   database | count u32 | the arguments as texts
//   5, a watched key:               database | key as a text | WatchTerms
//   6, a script for the node:       has a source u8 | the source as a text | ScriptTerms
//   7, replicas that hold the log:  ReplicasTerms
// See protocol_040.cc for the kinds 2 to 4.
constexpr uint8_t kTransactionFlag = 1;
constexpr uint8_t kStaleFlag = 2;
constexpr uint8_t kUserFlag = 4;
constexpr uint8_t kOriginFlag = 8;
constexpr uint8_t kMaySpanFlag = 16;
constexpr uint8_t kClientFlag = 32;
constexpr uint8_t kPipelineFlag = 64;
constexpr uint8_t kSlotEpochFlag = 128;  // Without it the epoch is 0.
constexpr uint8_t kDownloadsFlag = 128;  // In the byte of the RESP version.
enum class StepKind : uint8_t { kReply, kCommand, kWatch = 5, kScript, kReplicas };

// An outcome is its reply, and an error's text implies the status. Or it begins with one of these
// bytes, as no reply does:
constexpr char kOwnErrorMark = 1;  // The command ran and returned the error that follows.
constexpr char kResolvedMark = 2;  // The encoded call follows.
constexpr char kSpansMark = 3;     // The digits of the slot follow, if there is one.
constexpr char kMisroutedMark = 4;
constexpr char kNeedsRoomMark = 5;  // The digits of the size follow.
static_assert(DownloadTicket::kMark > kNeedsRoomMark);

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

template <typename Terms>
Terms TakeTerms(base::Reader& in) {
  Terms terms;
  base::TakeFields(in, terms);
  return terms;
}

bool TakeStep(base::Reader& in, PartitionCall::Step& step) {
  const auto kind = in.Take<uint8_t>();
  switch (static_cast<StepKind>(kind)) {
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
      step = WatchStep(database, key, TakeTerms<WatchTerms>(in));
      return in.ok();
    }
    case StepKind::kReplicas:
      step = ReplicasCall(0).steps.front();
      step.terms = TakeTerms<ReplicasTerms>(in);
      return in.ok();
    case StepKind::kScript:
      step.command = &commands::kShareScript;
      if (in.TakeBool()) step.args = {TakeBytes(in)};
      step.terms = TakeTerms<ScriptTerms>(in);
      return in.ok();
  }
  return TakeStepOf040(kind, in, step);
}

void PutStep(const PartitionCall::Step& step, std::string& out) {
  if (step.command == nullptr) {
    base::PutFields(StepKind::kReply, out);
    base::PutFields(step.reply, out);
  } else if (const auto* watch = std::get_if<WatchTerms>(&step.terms)) {
    base::PutFields(StepKind::kWatch, out);
    PutDatabase(step.database, out);
    base::PutFields(step.args[1], out);
    base::PutFields(*watch, out);
  } else if (const auto* script = std::get_if<ScriptTerms>(&step.terms)) {
    base::PutFields(StepKind::kScript, out);
    base::PutFields(!step.args.empty(), out);
    if (!step.args.empty()) base::PutFields(step.args[0], out);
    base::PutFields(*script, out);
  } else if (const auto* replicas = std::get_if<ReplicasTerms>(&step.terms)) {
    base::PutFields(StepKind::kReplicas, out);
    base::PutFields(*replicas, out);
  } else {
    base::PutFields(StepKind::kCommand, out);
    PutDatabase(step.database, out);
    base::PutInteger(static_cast<uint32_t>(step.args.size()), out);
    for (const std::string_view arg : step.args) base::PutFields(arg, out);
  }
}

}  // namespace

void Encode(const PartitionCall& call, const std::optional<CallOrigin>& origin, uint32_t protocol,
            std::string& out) {
  const uint8_t origin_flag = !origin ? 0 : origin->only_client ? kClientFlag : kOriginFlag;
  out.push_back(static_cast<char>(
      (call.transaction ? kTransactionFlag : 0) | (call.caller.stale ? kStaleFlag : 0) |
      (call.user.empty() ? 0 : kUserFlag) | origin_flag | (call.may_span ? kMaySpanFlag : 0) |
      (call.pipeline ? kPipelineFlag : 0) | (call.caller.slot_epoch != 0 ? kSlotEpochFlag : 0)));
  out.push_back(
      static_cast<char>(call.caller.resp_version | (call.caller.downloads ? kDownloadsFlag : 0)));
  if (!call.user.empty()) base::PutFields(call.user, out);
  if (origin) PutOrigin(*origin, out);
  if (call.caller.slot_epoch != 0) base::PutInteger(call.caller.slot_epoch, out);
  base::PutInteger(static_cast<uint32_t>(call.steps.size()), out);
  for (const PartitionCall::Step& step : call.steps) {
    if (protocol <= kProtocolOf040 && step.terms.index() != 0) {
      PutStepFor040(step, out);
    } else {
      PutStep(step, out);
    }
  }
  if (origin && origin->room_bytes != 0 && protocol > kProtocolOf040)
    base::PutInteger(origin->room_bytes, out);
}

std::optional<PartitionCall> DecodePartitionCall(std::string_view bytes) {
  base::Reader in(bytes);
  PartitionCall call;
  const auto flags = in.Take<uint8_t>();
  call.transaction = (flags & kTransactionFlag) != 0;
  call.caller.stale = (flags & kStaleFlag) != 0;
  call.may_span = (flags & kMaySpanFlag) != 0;
  call.pipeline = (flags & kPipelineFlag) != 0;
  const auto version = in.Take<uint8_t>();
  call.caller.resp_version = version & ~kDownloadsFlag;
  call.caller.downloads = (version & kDownloadsFlag) != 0;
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
  if (call.transaction ? call.caller.downloads : count != 1) return std::nullopt;
  for (uint32_t i = 0; i < count; ++i) {
    PartitionCall::Step step;
    if (!TakeStep(in, step)) return std::nullopt;
    if (!call.transaction && step.command == nullptr) return std::nullopt;
    if (call.transaction && step.command == &commands::kCountReplicas) return std::nullopt;
    if (call.transaction && step.command == &commands::kShareScript) return std::nullopt;
    if (call.pipeline && (step.command == nullptr || !IsScript(*step.command))) return std::nullopt;
    call.steps.push_back(std::move(step));
  }
  if (call.origin && !in.AtEnd()) {
    call.origin->room_bytes = in.Take<uint64_t>();
    if (call.origin->room_bytes == 0) return std::nullopt;
  }
  if (call.pipeline && !(call.transaction && call.may_span)) return std::nullopt;
  if (!in.AtEnd() || call.strictest() == nullptr) return std::nullopt;
  if (call.may_span && !call.has_script()) return std::nullopt;
  return call;
}

std::string EncodeOutcome(Outcome outcome) {
  if (outcome.status == Outcome::Status::kResolved) return kResolvedMark + outcome.reply;
  if (outcome.status == Outcome::Status::kSpans)
    return kSpansMark + (outcome.slot ? std::to_string(*outcome.slot) : "");
  if (outcome.status == Outcome::Status::kMisrouted) return {kMisroutedMark};
  if (outcome.status == Outcome::Status::kNeedsRoom)
    return kNeedsRoomMark + std::to_string(outcome.wanted_bytes);
  // A script may return any error, even MOVED.
  if (outcome.status == Outcome::Status::kReplied && outcome.is_error())
    return kOwnErrorMark + outcome.reply;
  return std::move(outcome.reply);
}

Outcome DecodeOutcome(std::string bytes) {
  if (bytes.starts_with(kOwnErrorMark)) return Outcome::Replied(std::move(bytes.erase(0, 1)));
  if (bytes.starts_with(kResolvedMark)) return {Outcome::Status::kResolved, bytes.substr(1)};
  if (bytes.starts_with(kMisroutedMark)) return Outcome::Misrouted();
  if (bytes.starts_with(kNeedsRoomMark))
    return Outcome::NeedsRoom(base::ParseNumber<uint32_t>(bytes.substr(1)).value_or(0));
  if (bytes.starts_with(kSpansMark))
    return {.status = Outcome::Status::kSpans,
            .slot = base::ParseNumber<uint16_t>(bytes.substr(1))};
  return Outcome::Recognize(std::move(bytes));
}

}  // namespace server
