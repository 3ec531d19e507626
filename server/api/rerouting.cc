#include "server/api/rerouting.h"

#include <utility>

#include "server/partition/execution/next_map.h"

namespace server {

void AwaitNextMap(Services& services, uint64_t version, std::function<void(bool changed)> done) {
  const auto soon = [&services](std::function<void()> task) {
    services.scheduler.After(1, std::move(task));
  };
  AwaitNextMap(services.state.partition_map, version, soon, std::move(done));
}

void UntilRouted(Services& services, const std::function<void(OnOutcome)>& attempt,
                 const OnOutcome& answer) {
  const uint64_t version = services.state.partition_map.version();
  attempt([&services, attempt, answer, version](Outcome outcome) {
    if (outcome.status != Outcome::Status::kMisrouted) return answer(std::move(outcome));
    AwaitNextMap(services, version, [&services, attempt, answer](bool changed) {
      changed ? UntilRouted(services, attempt, answer) : answer(Outcome::WithoutMap());
    });
  });
}

void SubmitByMap(Services& services, uint32_t partition, Deferred command) {
  SetSlotEpoch(command, services.state.partition_map.EpochOf(partition));
  services.partitions.Submit(partition, std::move(command));
}

void SubmitToSlot(Services& services, const Deferred& command) {
  const auto attempt = [&services, command](OnOutcome answer) {
    Deferred copy = command;
    copy.answer = std::move(answer);
    SubmitByMap(services, services.state.partition_map.PartitionOf(command.slot), std::move(copy));
  };
  UntilRouted(services, attempt, command.answer);
}

}  // namespace server
