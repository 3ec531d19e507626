#include "server/node/master_labels.h"

namespace server {
namespace {

// Well within the preStop pause, so that the others are selected before a deleted master stops.
constexpr uint64_t kOwnLabelEveryMs = 2000;
constexpr uint64_t kOtherLabelsEveryMs = 60'000;
constexpr uint64_t kMasterlessMsMax = 3000;  // Then each pod offers what it can still serve.

}  // namespace

std::optional<MasterLabels::Change> MasterLabels::Next(const Topology& topology, uint64_t now_ms) {
  const raft::NodeId master =
      topology.formed ? topology.partitions[kMasterPartition].leader : raft::kNobody;
  if (master != raft::kNobody || !topology.formed || led_ms_ == 0) led_ms_ = now_ms;
  if (master != topology.self) others_.clear();
  if (master != topology.self && now_ms - led_ms_ < kMasterlessMsMax) {
    own_due_ms_ = 0;
    return std::nullopt;
  }
  if (now_ms >= own_due_ms_) return Change{own_pod_, true};
  if (master != topology.self || own_ == Result::kFailed) return std::nullopt;

  const bool is_selected = own_ != Result::kReady;
  for (const ClusterNode& node : topology.nodes) {
    const std::string pod = node.hostname.substr(0, node.hostname.find('.'));
    if (pod.empty() || pod == own_pod_) continue;
    Written& written = others_[node.name];
    if (now_ms < written.until_ms && written.is_selected == is_selected &&
        written.was_connected == node.connected)
      continue;
    written = {is_selected, node.connected, now_ms + kOtherLabelsEveryMs};
    return Change{pod, is_selected, node.name};
  }
  return std::nullopt;
}

void MasterLabels::OnDone(const Change& change, Result result, uint64_t now_ms) {
  if (change.pod == own_pod_) {
    own_ = result;
    own_due_ms_ = now_ms + kOwnLabelEveryMs;
  } else if (result == Result::kFailed) {
    others_[change.node].until_ms = now_ms + kOwnLabelEveryMs;
  }
}

}  // namespace server
