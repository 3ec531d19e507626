// The sources of all scripts that this node has seen, by SHA-1. Each thread compiles scripts
// itself, and looks here only for unknown digests. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

namespace server::scripting {

class Library {
 public:
  using Source = std::shared_ptr<const std::string>;

  void Add(std::string_view digest, Source source);
  Source Find(std::string_view digest) const;  // Null if unknown.

  size_t size() const {
    const std::lock_guard lock(mutex_);
    return sources_.size();
  }
  size_t source_bytes() const;

  // SCRIPT FLUSH. Starts a new generation, which makes each engine drop its compiled scripts.
  void Forget();
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

 private:
  mutable std::mutex mutex_;
  std::unordered_map<std::string, Source> sources_;
  std::atomic<uint64_t> generation_ = 1;
};

}  // namespace server::scripting
