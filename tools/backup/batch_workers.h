// Hands the keys of an RDB file to a few threads, in batches.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <utility>
#include <vector>

#include "base/task_threads.h"
#include "tools/copier/rdb_file.h"
#include "tools/copier/staged_restore.h"

namespace backup {

// The batches that run at the same time have at most this size, and a larger one runs alone.
inline constexpr size_t kRunningBytesMax = 2 << 20;

class BatchWorkers {
 public:
  static constexpr size_t kWorkers = 4;
  // A batch ends with the key that reaches this size. So a large payload is always its last.
  static constexpr size_t kBatchBytes = 256 << 10;
  static_assert(kBatchBytes <= copier::kLargePayloadBytesMin);

  using Batch = std::vector<copier::RdbKey>;
  // It may run on any thread. `worker` is below kWorkers, and has one batch at a time.
  using Handle = std::function<storage::Status(size_t worker, Batch& batch)>;

  explicit BatchWorkers(Handle handle) : handle_(std::move(handle)) {}

  // Both return the error of the first batch that has failed. Add no more keys then.
  storage::Status Add(copier::RdbKey key);
  storage::Status Finish();  // Waits for all keys so far.

 private:
  struct Running {
    size_t bytes;
    std::future<storage::Status> status;
  };

  storage::Status Start();
  storage::Status AwaitOldest();

  const Handle handle_;
  Batch filling_;
  size_t filling_bytes_ = 0;
  size_t started_ = 0;
  std::deque<Running> running_;
  size_t running_bytes_ = 0;
  base::TaskThreads threads_{kWorkers};  // The last member, so that they end first.
};

}  // namespace backup
