// Keeps a Service of Kubernetes on the master's pod while that pod is ready, and on all pods
// otherwise (docs/internals/image.md). Every node follows the same rule, so any node that reaches
// the API can correct the Service.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "server/api/topology.h"
#include "server/node/kubernetes_api.h"
#include "server/platform/io/worker.h"

namespace server {

class MasterService {
 public:
  MasterService(std::string name, const std::string& namespace_name);
  ~MasterService() { api_.Cancel(); }

  void Tick(const Topology& topology, uint64_t now_ms);  // On the home shard.
  bool failing() const { return is_failing_; }           // The last review failed. Any thread.

 private:
  using Selection = KubernetesApi::Selection;
  struct Outcome {
    Selection selection;  // The Service's, after the review.
    bool has_lost_race = false;
    std::string error = {};
  };

  // Reads the Service, and writes it if it is wrong. It runs on the worker.
  Outcome Review(const Selection& master, bool overrules);
  void OnReviewed(uint64_t now_ms);

  const std::string name_;
  Selection master_;  // As known when the last review began. Without a master, it has no pod.
  uint64_t due_ms_ = 0;
  bool is_settled_ = false;  // The Service has no pod but that of `master_`.
  int outranked_count_ = 0;  // The reviews in a row that have found a term above that of `master_`.
  uint64_t warned_ms_ = 0;
  std::atomic<bool> is_failing_ = false;

  enum class Stage { kIdle, kReviewing, kReviewed };
  std::atomic<Stage> stage_ = Stage::kIdle;  // With kReviewing, the worker owns the next two.
  Outcome outcome_;
  KubernetesApi api_;
  Worker worker_{"kubernetes"};  // Last, so that its thread ends first.
};

}  // namespace server
