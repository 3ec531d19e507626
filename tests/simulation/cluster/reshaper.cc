#include "tests/simulation/cluster/reshaper.h"

#include <algorithm>
#include <optional>
#include <string>

namespace sim {

void Reshaper::Start() {
  const auto pause_max = static_cast<uint64_t>(environment_.plan.request_pause_max);
  const Time at = environment_.queue.now() + static_cast<Time>(random_.Between(1, pause_max));
  if (at >= environment_.plan.duration) return;
  environment_.queue.At(at, [this] {
    Ask();
    Start();
  });
}

void Reshaper::Ask() {
  SimNode& node = environment_.node(random_.Between(1, environment_.plan.nodes));
  if (!node.listening() || node.paused() || !node.cluster().formed()) return;
  const server::ResizeRequest request = Draw(*node.cluster().registry());
  const std::optional<std::string> refusal = node.Resize(request);
  constexpr const char* kKinds[] = {"partitions", "automatic", "isolate", "rejoin", "factor"};
  environment_.journal.Note(
      node.seat(), std::string("is asked: ") + kKinds[static_cast<size_t>(request.kind)] + " " +
                       std::to_string(request.value) + (refusal ? ", refuses: " + *refusal : ""));
}

server::ResizeRequest Reshaper::Draw(const server::Registry& registry) {
  using Kind = server::ResizeRequest::Kind;
  const Plan& plan = environment_.plan;
  const discovery::SlotSet& isolated = registry.sizing.isolated;
  if (!isolated.empty() && random_.Percent(40))
    return {Kind::kRejoin, isolated.ranges().front().first};
  if (isolated.size() < 2 && random_.Percent(15))
    return {Kind::kIsolate, discovery::SlotOf(random_.Percent(50) ? "register:0" : "{hard:0}")};
  if (random_.Percent(15)) {
    // The replicas that may lose their data must stay a minority.
    const bool loses_data = !plan.logged || !plan.damaged.empty();
    const uint64_t least = loses_data ? std::max<uint64_t>(3, 2 * plan.damaged.size() + 1) : 1;
    const uint64_t most = std::max(least, std::min<uint64_t>(plan.nodes, 5));
    return {Kind::kReplicationFactor, static_cast<uint32_t>(random_.Between(least, most))};
  }
  const uint64_t count = random_.Percent(20) ? 1 : random_.Between(1, plan.partitions_max);
  return {Kind::kPartitions, static_cast<uint32_t>(count)};
}

}  // namespace sim
