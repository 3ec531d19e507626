// This node's current functions, shared by all its threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "server/scripting/function_set.h"

namespace server::scripting {

class FunctionStore {
 public:
  FunctionSetPtr Get() const {
    const std::lock_guard lock(mutex_);
    return functions_;
  }
  void Set(FunctionSetPtr functions) {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, library] : functions_->libraries) {
      if (!functions->libraries.contains(name)) deleted_.insert(name);
    }
    for (const auto& [name, library] : functions->libraries) deleted_.erase(name);
    if (deleted_.size() > kDeletedMax) deleted_.clear();
    functions_ = std::move(functions);
    generation_.fetch_add(1, std::memory_order_release);
  }
  // Cluster clients send FUNCTION DELETE to every node, but the first node deletes the library
  // everywhere. Each other node remembers the deletion, so that it can confirm it once.
  bool WasDeleted(const std::string& name) const {
    const std::lock_guard lock(mutex_);
    return deleted_.contains(name);
  }
  void ForgetDeleted(const std::string& name) const {
    const std::lock_guard lock(mutex_);
    deleted_.erase(name);
  }
  // Increases with each Set, so that readers can skip Get while it is unchanged.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

 private:
  static constexpr size_t kDeletedMax = 1000;

  mutable std::mutex mutex_;
  mutable std::set<std::string> deleted_;  // Deletions not yet confirmed to a client here.
  FunctionSetPtr functions_ = std::make_shared<const FunctionSet>();
  std::atomic<uint64_t> generation_ = 0;
};

}  // namespace server::scripting
