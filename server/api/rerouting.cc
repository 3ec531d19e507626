#include "server/api/rerouting.h"

#include <utility>

namespace server {

RunSoon SoonOn(Scheduler& scheduler) { return std::bind_front(&Scheduler::After, &scheduler, 1); }

void AwaitNextMap(Services& services, uint64_t version, Rerouting then) {
  AwaitNextMap(services.state.partition_map, version, SoonOn(services.scheduler), std::move(then));
}

void UntilRouted(Services& services, const std::function<void(OnOutcome)>& attempt,
                 const OnOutcome& answer) {
  const uint64_t version = services.state.partition_map.version();
  attempt([&services, attempt, answer, version](Outcome outcome) {
    if (outcome.status != Outcome::Status::kMisrouted) return answer(std::move(outcome));
    AwaitNextMap(services, version,
                 {[=, &services] { UntilRouted(services, attempt, answer); }, answer});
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

void SubmitToKey(Services& services, const std::string& key, const Deferred& command) {
  const auto attempt = [&services, key, command](OnOutcome answer) {
    Deferred copy = command;
    copy.answer = std::move(answer);
    copy.slot = services.state.partition_map.SlotOf(key);
    SubmitByMap(services, services.state.partition_map.OwnerOf(key), std::move(copy));
  };
  UntilRouted(services, attempt, command.answer);
}

}  // namespace server
