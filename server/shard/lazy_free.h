// Frees cleared databases and large values on a background thread, so that no event loop pauses.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "server/io/worker.h"
#include "storage/keyspace/keyspace.h"

namespace server {

class LazyFree {
 public:
  // Any thread.
  void Free(std::shared_ptr<storage::Garbage> garbage) {
    ++pending_;
    worker_.Submit([this, garbage = std::move(garbage)]() mutable {
      garbage.reset();
      --pending_;
      ++freed_;
    });
  }

  uint64_t pending() const { return pending_.load(); }
  uint64_t freed() const { return freed_.load(); }
  void ResetStats() { freed_ = 0; }
  Worker& worker() { return worker_; }

 private:
  std::atomic<uint64_t> pending_ = 0;
  std::atomic<uint64_t> freed_ = 0;
  Worker worker_{"free", /*background=*/true};
};

}  // namespace server
