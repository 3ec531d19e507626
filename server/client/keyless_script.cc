#include "server/client/keyless_script.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/api/rerouting.h"
#include "server/partition/execution/partition_call.h"

namespace server {

void RunKeylessScript(Services& services, const Deferred& script, uint32_t partition,
                      int moves_left) {
  auto wanted = std::make_shared<std::optional<uint16_t>>();
  Deferred attempt = script;
  attempt.run = [call = script.call, wanted](Partition& on, std::string& reply) {
    (void)on.execution().TakeWantedSlot();  // A script in a transaction may have left one.
    const Gate gate = RunPlainly(*call, on, reply);
    *wanted = on.execution().TakeWantedSlot();
    return gate;
  };
  attempt.answer = [&services, script, wanted, moves_left](Outcome outcome) {
    if (!*wanted || moves_left == 0) return script.answer(std::move(outcome));
    const uint32_t next = services.state.partition_map.PartitionOf(**wanted);
    if (!services.state.Leads(next) && !script.caller.IsForwarded(services.settings().forwards())) {
      return script.answer(std::move(outcome));
    }
    Deferred again = script;
    again.slot = **wanted;
    RunKeylessScript(services, again, next, moves_left - 1);
  };
  SubmitByMap(services, partition, std::move(attempt));
}

}  // namespace server
