#include "server/partition/execution/transaction_messages.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"

namespace server {
namespace {

bool IsDatabase(int index) { return index >= 0 && index < storage::kDatabases; }

bool IsWrite(const StoredCommand& command) { return (command.row()->flags & kWrite) != 0; }

size_t BytesOf(const std::vector<StoredCommand>& commands) {
  size_t bytes = 0;
  for (const StoredCommand& command : commands) {
    for (const std::string& arg : command.args) bytes += LoggedBytes(arg);
  }
  return bytes;
}

bool Runs(const StoredCommand& command) { return command.row() != nullptr; }

bool IsValidTrial(const Trial& trial, bool may_write) {
  const auto fits = [&](const StoredCommand& command) {
    return Runs(command) && command.database == trial.of.database &&
           !UsesUnnamedKeys(*command.row(), command.views()) && (may_write || !IsWrite(command));
  };
  return IsDatabase(trial.of.database) && std::ranges::all_of(trial.effects, fits) &&
         std::ranges::all_of(trial.operations, [&](const Operation& each) {
           return fits(each.command) && (each.resp_version == 2 || each.resp_version == 3);
         });
}

bool HasValidExtension(const LockRequest& lock) {
  using std::ranges::all_of;
  return all_of(lock.pieces, [](const ValuePiece& each) { return IsDatabase(each.of.database); }) &&
         all_of(lock.trials,
                [&](const Trial& each) { return IsValidTrial(each, lock.claim.writes); });
}

bool IsValidResult(const OperationResult& result) {
  return !result.reply.empty() && result.type <= storage::Type::kStream &&
         std::ranges::all_of(result.effects, Runs);
}

bool IsValid(const StepReply& reply) {
  return reply.status <= StepReply::Status::kFailed &&
         std::ranges::all_of(reply.trials, [](const TrialResult& trial) {
           return std::ranges::all_of(trial.results, IsValidResult);
         });
}

auto ExtensionOfCopy(auto& copy) {
  return std::tie(copy.size, copy.memory_bytes, copy.hash_seed, copy.note, copy.is_fenced);
}

bool IsValid(const StepRequest& request) {
  using std::ranges::all_of;
  const LockRequest& lock = request.lock;
  const Work& work = request.work;
  // The ledger reserves the zero id.
  const bool named = request.id != TransactionId() || request.kind == StepRequest::Kind::kForget;
  const bool is_conditional = request.kind == StepRequest::Kind::kCommitIf;
  return request.kind <= StepRequest::Kind::kVerify && named &&
         is_conditional != request.awaited.empty() && HasValidExtension(lock) &&
         all_of(work.events, IsDatabase, &StoredEvent::database) &&
         all_of(lock.listed, IsDatabase) &&
         all_of(lock.watches, IsDatabase, &WatchToken::database) &&
         all_of(lock.copies, IsDatabase, &WantedCopy::database) && all_of(lock.probes, Runs) &&
         std::ranges::none_of(lock.probes, IsWrite) && all_of(work.commands, Runs) &&
         all_of(work.effects, Runs) && (work.resp_version == 2 || work.resp_version == 3) &&
         (request.kind != StepRequest::Kind::kRead || !work.writes());
}

const Command& RowOfStep(const StepRequest& request) {
  if (request.replays && request.kind == StepRequest::Kind::kLock)
    return commands::kTransactionReplay;
  const bool logs = request.kind > StepRequest::Kind::kRead || request.lock.staged;
  return logs ? commands::kTransactionWrite : commands::kTransactionRead;
}

}  // namespace

const Command* StoredCommand::row() const {
  if (args.empty() || !IsDatabase(database)) return nullptr;
  const Command* command = FindCommand(args[0]);
  if (command == nullptr) command = commands::FindLockedCommand(args[0]);
  if (command != nullptr && !command->subcommands.empty() && args.size() >= 2)
    command = FindSubcommand(*command, args[1]);
  if (command == nullptr || command->handler == nullptr) return nullptr;
  const bool needs_runner = IsScript(*command) || (command->flags & kPubSub) != 0;
  return !needs_runner && ArityFits(*command, args.size()) ? command : nullptr;
}

bool Work::writes() const { return !effects.empty() || std::ranges::any_of(commands, IsWrite); }

size_t Work::bytes() const { return BytesOf(commands) + BytesOf(effects); }

size_t StepReply::value_bytes() const {
  size_t bytes = 0;
  for (const KeyCopy& copy : copies) bytes += copy.key.size() + copy.value.size();
  for (const ValuePiece& piece : pieces) bytes += piece.bytes.size();
  for (const TrialResult& trial : trials) {
    for (const OperationResult& result : trial.results) bytes += result.bytes();
  }
  return bytes;
}

size_t OperationResult::bytes() const {
  return sizeof *this + reply.size() + note.size() + BytesOf(effects);
}

PartitionCall CallOf(const StepRequest& request) {
  std::string message = base::EncodeFields(request);
  if (request.kind == StepRequest::Kind::kCommitIf) base::PutFields(request.awaited, message);
  if (request.lock.staged) base::PutFields(*request.lock.staged, message);
  const Command& row = RowOfStep(request);
  if (request.write_kind == kUnknownWrite) return PeerCallOf(row, message);
  const std::string kind = base::EncodeFields(std::to_underlying(request.write_kind));
  PartitionCall call;
  call.steps.push_back({&row, {row.name, message, kind}, 0, {}});
  return call;
}

std::optional<StepRequest> StepRequestOf(const PartitionCall& call) {
  if (call.transaction || call.caller.stale) return std::nullopt;
  const PartitionCall::Step& step = call.steps.front();
  base::Reader in(step.args[1]);
  StepRequest request{.replays = step.command == &commands::kTransactionReplay};
  base::TakeFields(in, request);
  if (request.kind == StepRequest::Kind::kCommitIf) base::TakeFields(in, request.awaited);
  if (!in.AtEnd()) base::TakeFields(in, request.lock.staged.emplace());
  if (!in.AtEnd() || !IsValid(request) || step.command != &RowOfStep(request)) return std::nullopt;
  if (step.args.size() > 2)
    request.write_kind = WriteKind{base::DecodeFields<uint64_t>(step.args[2]).value_or(0)};
  return request;
}

// The first byte distinguishes it from an error reply.
std::string EncodeStepReply(const StepReply& reply) {
  std::string out = "+";
  size_t reply_bytes = 0;
  for (const std::string& each : reply.replies) reply_bytes += sizeof(uint32_t) + each.size();
  if (reply_bytes > base::kUnreservedBytes) out.reserve(reply_bytes + base::kUnreservedBytes);
  base::PutFields(reply, out);
  for (const KeyCopy& copy : reply.copies) base::PutFields(ExtensionOfCopy(copy), out);
  return out;
}

StepReply DecodeStepReply(const Outcome& outcome) {
  const std::string_view reply = outcome.reply;
  if (reply.starts_with('+')) {
    base::Reader in(reply.substr(1));
    StepReply decoded;
    base::TakeFields(in, decoded);
    for (KeyCopy& copy : decoded.copies) base::TakeFields(in, ExtensionOfCopy(copy));
    if (in.AtEnd() && IsValid(decoded)) return decoded;
  }
  if (!outcome.is_error()) {
    return {.status = StepReply::Status::kFailed,
            .error = std::string(kUnknownCallError),
            .failure = Outcome::Status::kUnsupported};
  }
  // An error such as LOADING arrives as kReplied, which would say that the commands have run.
  return {.status = StepReply::Status::kFailed,
          .error = std::string(reply.substr(1, reply.find('\r') - 1)),
          .failure = outcome.is_final() ? Outcome::Status::kRefused : outcome.status};
}

}  // namespace server
