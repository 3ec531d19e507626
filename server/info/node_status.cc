#include "server/info/node_status.h"

#include <string_view>

namespace server {

std::string RebalanceLines(const RebalanceStatus& status) {
  const RebalanceProgress& progress = status.progress;
  std::string lines;
  const bool wants = progress.to_move + progress.to_drop + status.slot_moves > 0;
  const bool moves = !progress.moving.empty() || status.moves_slots;
  const auto add = [&lines](std::string_view name, const std::string& value) {
    lines += "rebalance_" + std::string(name) + ":" + value + "\r\n";
  };
  add("state", moves ? "moving" : wants ? "waiting" : "idle");
  add("max_moves", std::to_string(status.max_moves));
  add("bandwidth", std::to_string(status.bandwidth));
  add("replicas_to_move", std::to_string(progress.to_move));
  add("replicas_to_drop", std::to_string(progress.to_drop));
  add("partitions_moving", std::to_string(progress.moving.size()));
  add("partitions_leaderless", std::to_string(progress.leaderless));
  add("bytes_sent", std::to_string(status.bytes_sent));
  std::string draining;
  for (const std::string& node : status.draining_nodes) {
    draining += (draining.empty() ? "" : ",") + node;
  }
  add("draining_nodes", draining);
  return lines;
}

}  // namespace server
