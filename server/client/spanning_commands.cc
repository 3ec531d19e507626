#include "server/client/spanning_commands.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/parse_number.h"
#include "server/participant/lock_queue.h"
#include "server/transaction/coordinator.h"

namespace server {

SpanningCommands::SpanningCommands(const SessionContext& context, SessionStatus& status,
                                   Replies& replies, ClientWrites& writes)
    : context_(context),
      status_(status),
      replies_(replies),
      writes_(writes),
      claims_(context.state.monotonic_ns) {
  replies.on_filled = [this] { StartReady(); };
}

void SpanningCommands::Add(Deferred command) {
  const bool repeats = !command.call->transaction && (command.command->flags & kEachKey) != 0 &&
                       (empty() || MayOverlap(*command.command));
  repeated_ = repeats ? command.command : nullptr;
  if (!command.wait) ++reserved_;
  queued_.push_back(std::move(command));
  StartReady();
}

void SpanningCommands::StartReady() {
  while (!queued_.empty() && replies_.awaited() <= reserved_) {
    Claim claim = repeated_ != nullptr ? ClaimOf(queued_.front()) : Claim();
    claim.writes = true;  // Two reads of a key keep their order, too.
    if (running_ > 0 && (repeated_ == nullptr || claims_.Conflicts(claim))) return;
    Start(std::move(queued_.front()), std::move(claim));
    queued_.pop_front();
  }
}

void SpanningCommands::Start(Deferred command, Claim claim) {
  ++running_;
  claims_.Add(++started_, claim);
  SpanningCall call{.call = command.call, .answer = {}, .wait = command.wait};
  call.on_write = [this, alive = status_.alive()](uint32_t partition) {
    if (*alive) writes_.Note(partition, 0);
  };
  call.answer = [this, alive = status_.alive(), number = started_, claim = std::move(claim),
                 command = std::move(command)](std::string reply) {
    if (!*alive) return;
    --running_;
    if (!command.wait) --reserved_;
    claims_.Remove(number, claim);
    command.answer(std::move(reply));
  };
  context_.coordinator.Run(std::move(call));
}

void SpanningCommands::TryOn(uint32_t partition, Deferred script, bool has_keys) {
  const uint64_t id = script.call->script_id();
  const bool stays = has_keys && context_.coordinator.script_history().StaysLocal(id);
  SubmitScript(partition, std::move(script), id, /*may_move=*/!has_keys);
  // Later commands would overtake a script that starts again.
  if (!stays && replies_.awaited() > 0) status_.Add(Hold::kDrain);
}

void SpanningCommands::SubmitScript(uint32_t partition, Deferred script, uint64_t id,
                                    bool may_move) {
  script.answer = [this, alive = status_.alive(), call = script.call, forwards = script.forwards,
                   answer = std::move(script.answer), id, may_move](std::string reply) {
    if (!*alive) return;
    const bool spans = reply.starts_with(kSpansMark);
    if (!reply.starts_with('-')) context_.coordinator.script_history().Note(id, !spans);
    if (!spans) return answer(std::move(reply));
    const std::optional<uint16_t> slot =
        base::ParseNumber<uint16_t>(std::string_view(reply).substr(1));
    Deferred again = DeferredOf(*call, slot.value_or(0));
    again.forwards = forwards;
    again.answer = answer;
    if (!slot || !may_move) return Add(std::move(again));
    const uint32_t next = context_.state.partition_map.PartitionOf(*slot);
    writes_.Note(next, 0);
    SubmitScript(next, std::move(again), id, /*may_move=*/false);
  };
  context_.services.partitions.Submit(partition, std::move(script));
}

}  // namespace server
