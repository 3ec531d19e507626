#include "server/cluster/healing/lost_replicas.h"

namespace server {

std::map<uint32_t, std::string> FindLost(
    storage::SharedLog& log,
    const std::map<storage::PartitionId, storage::SharedLog::Recovered>& recovered,
    std::span<const uint32_t> replicas) {
  std::map<uint32_t, std::string> lost;
  for (const auto& [partition, found] : recovered) {
    if (found.corrupt) lost.emplace(partition, "its log is damaged");
  }
  if (!log.lost_partitions()) return lost;
  // A partition that lost all its records looks like one that never had any.
  bool complete = true;
  for (const uint32_t partition : replicas) {
    if (recovered.contains(partition)) continue;
    complete = false;
    lost.emplace(partition, "its log is gone");
  }
  if (complete) log.ForgetLost();
  return lost;
}

}  // namespace server
