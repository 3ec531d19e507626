#include "server/commands/standby.h"

#include <optional>
#include <string_view>
#include <utility>

#include "base/field_codec.h"
#include "base/system_random.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/standby_record.h"

namespace server::commands {
namespace {

// A standby has all its keys in the first partition.
void SubmitStandbyStep(SessionCall& call, std::string_view step, bool replies_ok) {
  if (call.node.state.clustered() && !call.node.topology()->formed)
    return call.reply.Error("CLUSTERDOWN This node is in no cluster yet");
  PartitionCall request = PeerCallOf(kStandbyStep, step);
  SetCaller(request, {.forwards = true}, /*may_span=*/false);
  Deferred command = DeferredOf(std::move(request), /*slot=*/0);
  command.answer = [replies_ok, answer = call.session.DeferOutcome()](Outcome outcome) {
    answer(replies_ok && !outcome.is_error() ? Outcome::Replied(OkReply()) : std::move(outcome));
  };
  call.node.partitions.Submit(/*partition=*/0, std::move(command));
}

void ChangeStandbyRole(SessionCall& call, StandbyStep::Kind kind) {
  const StandbyStep step{kind, {.serial = base::RandomBits()}};
  SubmitStandbyStep(call, base::EncodeFields(step), /*replies_ok=*/true);
}

}  // namespace

void StandbyApply(SessionCall& call) {
  const std::optional<StandbyStep> step = base::DecodeFields<StandbyStep>(call.args[2]);
  if (!step || step->kind != StandbyStep::Kind::kApply)
    return call.reply.Error("ERR The request is malformed, or from another release");
  SubmitStandbyStep(call, call.args[2], /*replies_ok=*/false);
}

void StandbyDemote(SessionCall& call) { ChangeStandbyRole(call, StandbyStep::Kind::kDemote); }

void StandbyPromote(SessionCall& call) { ChangeStandbyRole(call, StandbyStep::Kind::kPromote); }

void StandbyRead(SessionCall& call) {
  SubmitStandbyStep(call, base::EncodeFields(StandbyStep()), /*replies_ok=*/false);
}

}  // namespace server::commands
