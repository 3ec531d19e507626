// Reads a partition's newest checkpoint into a new keyspace on the executor.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/partition/execution/omissions.h"
#include "server/partition/execution/partition_state.h"
#include "server/partition/replica/executor.h"
#include "storage/checkpoint/checkpoint_store.h"

namespace storage {
class CompressingLoad;
}

namespace server {

struct LoadedCheckpoint {
  // Null if the checkpoint is missing, unreadable (`error`) or too large (`needed_bytes`).
  std::unique_ptr<storage::Keyspace> keyspace = nullptr;
  raft::SnapshotInfo snapshot = {};
  std::string error = {};
  uint64_t needed_bytes = 0;  // At least.
  std::vector<LargeKey> largest = {};
  uint64_t dropped_keys = 0;
  std::string warning = {};  // For the log.
};

struct LoadTerms {
  base::BudgetRef memory;
  Omissions omissions = {};
  bool drops_keys = false;  // Those that do not fit, instead of failing.
  // Load sets these two as the present keyspace has them.
  std::shared_ptr<storage::CompressingLoad> compression = nullptr;
  bool is_tiered = false;
};

class CheckpointLoader {
 public:
  CheckpointLoader(const PartitionState& state, storage::CheckpointStore* store, Executor& executor)
      : state_(state), store_(store), executor_(executor) {}
  ~CheckpointLoader() { shared_->alive = false; }

  // Requires a store. Calls `done` on this thread, unless the loader is destroyed first.
  void Load(std::function<void(LoadedCheckpoint&)> done, LoadTerms terms);
  bool busy() const { return shared_->loads != 0; }
  uint64_t loaded_keys() const { return shared_->loaded_keys.load(std::memory_order_relaxed); }
  uint64_t keys_to_load() const { return shared_->keys_to_load.load(std::memory_order_relaxed); }

 private:
  // Jobs on the executor may outlive the loader.
  struct Shared {
    std::atomic<uint64_t> loaded_keys = 0;
    std::atomic<uint64_t> keys_to_load = 0;
    bool alive = true;  // Only the partition's thread uses it, and the next.
    int loads = 0;
  };

  static LoadedCheckpoint Read(storage::CheckpointStore& store, storage::PartitionId id,
                               const storage::AccessClock& now, LoadTerms terms, Shared& shared);

  const PartitionState& state_;
  storage::CheckpointStore* const store_;
  Executor& executor_;
  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace server
