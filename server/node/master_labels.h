// Decides which pods carry the label that the master's Service selects. It is pure.
//
// Each pod starts with the label, and only a master whose own pod is ready and labelled takes it
// from the others. So a cluster that never reaches Kubernetes' API is served by all its pods.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/api/topology.h"

namespace server {

class MasterLabels {
 public:
  struct Change {
    std::string pod;
    bool is_selected = false;
    std::string node = {};  // Empty for this one.
  };
  enum class Result { kFailed, kUnready, kReady };  // The last two describe the changed pod.

  explicit MasterLabels(std::string own_pod) : own_pod_(std::move(own_pod)) {}

  // Call OnDone for each change before you ask for the next.
  std::optional<Change> Next(const Topology& topology, uint64_t now_ms);
  void OnDone(const Change& change, Result result, uint64_t now_ms);

 private:
  struct Written {
    bool is_selected = false;
    bool was_connected = false;  // A pod that connects may be a new one of the same name.
    uint64_t until_ms = 0;
  };

  const std::string own_pod_;
  uint64_t led_ms_ = 0;  // When any node was last known to be the master.
  uint64_t own_due_ms_ = 0;
  Result own_ = Result::kFailed;
  std::map<std::string, Written> others_;  // By node.
};

}  // namespace server
