#include "server/partition/replica/checkpoint_loader.h"

#include <utility>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/counted_reader.h"
#include "storage/disk/failpoint.h"

namespace server {

void CheckpointLoader::Load(std::function<void(LoadedCheckpoint&)> done) {
  auto loaded = std::make_shared<LoadedCheckpoint>();
  // Loaded keys count as accessed now. The executor's thread needs its own copy of the clock.
  const storage::AccessClock* clock = state_.keyspace().access_clock();
  const storage::AccessClock now = clock == nullptr ? storage::AccessClock() : *clock;
  ++shared_->loads;
  executor_.Run([loaded, store = store_, id = state_.id(), now,
                 shared = shared_] { *loaded = Read(*store, id, now, *shared); },
                [loaded, done = std::move(done), shared = shared_] {
                  --shared->loads;
                  if (shared->alive) done(*loaded);
                });
}

LoadedCheckpoint CheckpointLoader::Read(storage::CheckpointStore& store, storage::PartitionId id,
                                        const storage::AccessClock& now, Shared& shared) {
  if (storage::Failpoint("checkpoint.load")) return {.error = "failpoint checkpoint.load"};
  auto reader = storage::NewCountedReader(store, id);
  if (!reader && reader.error().code == storage::Code::kNotFound) return {};
  if (!reader) return {.error = reader.error().what};
  const storage::CheckpointInfo& info = (*reader)->info();
  shared.keys_to_load.store(info.keys);
  auto keyspace = std::make_unique<storage::Keyspace>(info.hash_seed);
  keyspace->set_access_clock(&now);
  keyspace->set_master_position(info.master_position);
  storage::Loader loader(*keyspace);
  uint64_t keys = 0;
  while (true) {
    auto row = (*reader)->Next();
    if (!row) return {.error = row.error().what};
    if (!*row) break;
    if (const storage::Status added = loader.Add(**row); !added) {
      return {.error = added.error().what};
    }
    if (++keys % 1024 == 0) shared.loaded_keys.store(keys, std::memory_order_relaxed);
  }
  keyspace->set_access_clock(nullptr);
  shared.loaded_keys.store(keys);
  return {.keyspace = std::move(keyspace), .snapshot = info.snapshot};
}

}  // namespace server
