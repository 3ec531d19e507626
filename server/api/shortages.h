// The replicas of a node whose data does not fit into memory. Any thread may use it.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

namespace server {

class Shortages {
 public:
  // An empty cause ends the partition's shortage.
  void Set(uint32_t partition, const std::string& cause) {
    const std::lock_guard lock(mutex_);
    causes_.erase(partition);
    if (!cause.empty()) causes_[partition] = cause;
  }
  // Empty if there is none.
  std::string FirstCause() const {
    const std::lock_guard lock(mutex_);
    return causes_.empty() ? "" : causes_.begin()->second;
  }

 private:
  mutable std::mutex mutex_;
  std::map<uint32_t, std::string> causes_;
};

}  // namespace server
