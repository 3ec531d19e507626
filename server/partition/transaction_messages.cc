#include "server/partition/transaction_messages.h"

#include <algorithm>
#include <utility>

#include "resp/writer.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/partition/errors.h"
#include "server/partition/field_codec.h"
#include "server/partition/partition_call.h"

namespace server {
namespace {

bool IsDatabase(int index) { return index >= 0 && index < storage::kDatabases; }

bool IsWrite(const StoredCommand& command) { return (command.row()->flags & kWrite) != 0; }

bool IsValid(const StepRequest& request) {
  using std::ranges::all_of;
  const auto runs = [](const StoredCommand& command) { return command.row() != nullptr; };
  const LockRequest& lock = request.lock;
  const Work& work = request.work;
  // The ledger reserves the zero id.
  const bool named = request.id != TransactionId() || request.kind == StepRequest::Kind::kForget;
  return request.kind <= StepRequest::Kind::kLockAndPrepare && named &&
         all_of(work.events, IsDatabase, &StoredEvent::database) &&
         all_of(lock.listed, IsDatabase) &&
         all_of(lock.watches, IsDatabase, &WatchToken::database) &&
         all_of(lock.copies, IsDatabase, &WantedCopy::database) && all_of(lock.probes, runs) &&
         std::ranges::none_of(lock.probes, IsWrite) && all_of(work.commands, runs) &&
         all_of(work.effects, runs) && (work.resp_version == 2 || work.resp_version == 3) &&
         (request.kind != StepRequest::Kind::kRead || !work.writes());
}

const Command& RowOfStep(const StepRequest& request) {
  const bool logs = request.kind > StepRequest::Kind::kRead;
  return logs ? commands::kTransactionWrite : commands::kTransactionRead;
}

}  // namespace

const Command* StoredCommand::row() const {
  if (args.empty() || !IsDatabase(database)) return nullptr;
  const Command* command = FindCommand(args[0]);
  if (command == nullptr) command = commands::FindProbeCommand(args[0]);
  if (command != nullptr && !command->subcommands.empty() && args.size() >= 2)
    command = FindSubcommand(*command, args[1]);
  if (command == nullptr || command->handler == nullptr) return nullptr;
  const bool needs_runner = IsScript(*command) || (command->flags & kPubSub) != 0;
  return !needs_runner && ArityFits(*command, args.size()) ? command : nullptr;
}

bool Work::writes() const { return !effects.empty() || std::ranges::any_of(commands, IsWrite); }

PartitionCall CallOf(const StepRequest& request) {
  return PeerCallOf(RowOfStep(request), EncodeFields(request));
}

std::optional<StepRequest> StepRequestOf(const PartitionCall& call) {
  if (call.transaction || call.caller.stale) return std::nullopt;
  const PartitionCall::Step& step = call.steps.front();
  std::optional<StepRequest> request = DecodeFields<StepRequest>(step.args[1]);
  if (!request || !IsValid(*request) || step.command != &RowOfStep(*request)) return std::nullopt;
  return request;
}

// The first byte distinguishes it from an error reply.
std::string EncodeStepReply(const StepReply& reply) {
  std::string out = "+";
  PutFields(reply, out);
  return out;
}

StepReply DecodeStepReply(const Outcome& outcome) {
  const std::string_view reply = outcome.reply;
  if (reply.starts_with('+')) {
    std::optional<StepReply> decoded = DecodeFields<StepReply>(reply.substr(1));
    if (decoded && decoded->status <= StepReply::Status::kFailed) return std::move(*decoded);
  }
  const std::string_view error =
      outcome.is_error() ? reply.substr(1, reply.find('\r') - 1) : kUnknownCallError;
  return {.status = StepReply::Status::kFailed,
          .error = std::string(error),
          .failure = outcome.is_error() ? outcome.status : Outcome::Status::kUnsupported};
}

}  // namespace server
