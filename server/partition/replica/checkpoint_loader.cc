#include "server/partition/replica/checkpoint_loader.h"

#include <algorithm>
#include <utility>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/compressed_rows.h"
#include "storage/checkpoint/counted_reader.h"
#include "storage/checkpoint/read_ahead.h"
#include "storage/checkpoint/tiering/spill.h"
#include "storage/checkpoint/tiering/tiered_store.h"
#include "storage/disk/failpoint.h"
#include "storage/keyspace/tiering/compressing_load.h"

namespace server {
namespace {

// Builds the keyspace as long as it fits. After that it only measures the remaining rows.
class BoundedLoad {
 public:
  BoundedLoad(LoadedCheckpoint& out, const LoadTerms& terms, storage::CheckpointStore& store,
              storage::PartitionId id, const storage::StoredDictionaries& dictionaries)
      : out_(out),
        tier_(terms.is_tiered ? store.tiered() : nullptr),
        compression_(terms.compression.get()),
        id_(id),
        drops_keys_(terms.drops_keys),
        loader_(std::make_unique<storage::Loader>(*out.keyspace, dictionaries)),
        reservation_(terms.memory, base::MemoryUse::kReplica) {}

  storage::Status Add(const storage::CheckpointRow& row, double progress) {
    const uint64_t size = row.is_whole() ? row.value.size() : row.size;
    if (row.offset == 0) NoteLargeKey(out_.largest, row.database, row.key, size);
    if (!loader_) {
      const bool may_spill = tier_ != nullptr && size > storage::kResidentValueBytes;
      const uint64_t least = storage::IsCompressedRow(row) ? size : size / gain_;
      if (row.offset == 0) out_.needed_bytes += row.key.size() + (may_spill ? 0 : least);
      return {};
    }
    if (is_dropping_ && row.offset != 0) return {};
    if (compression_ != nullptr) compression_->CatchUp(*out_.keyspace, progress);
    const uint64_t row_bytes = std::max<uint64_t>(size, loader_->unfinished_bytes());
    const bool may_drop = drops_keys_ && row.database != storage::kLedgerDatabase;
    bool fits = HasRoomFor(row_bytes, may_drop);
    if (!fits && Spill()) fits = HasRoomFor(row_bytes, may_drop);
    is_dropping_ = !fits && may_drop;
    if (is_dropping_) {
      ++out_.dropped_keys;
      loader_->DropUnfinished();
      reservation_.ShrinkTo(out_.keyspace->memory_bytes());
      return {};
    }
    if (!fits) {
      const uint64_t total = out_.keyspace->memory_bytes() + row_bytes;
      out_.needed_bytes = total + kClientBytes;
      if (const size_t saved = out_.keyspace->tally().saved_bytes; saved != 0)
        gain_ = 2 + saved / total;
      loader_.reset();
      out_.keyspace.reset();
      reservation_.ShrinkTo(0);
      return {};
    }
    if (!row.is_whole()) reservation_.Settle(row.value.size());
    return loader_->Add(row);
  }

 private:
  static constexpr size_t kStepBytes = 256 << 10;
  static constexpr size_t kClientBytes = 2 << 20;  // Loading leaves them free.

  bool HasRoomFor(size_t row_bytes, bool may_drop) {
    const size_t total = out_.keyspace->memory_bytes() + row_bytes;
    if (total <= reservation_.bytes() + kStepBytes) return true;
    if (may_drop && total >= refused_bytes_) return false;  // A refusal purges, which is slow.
    // A collection may outgrow its encoding. That part has been written already.
    reservation_.Settle();
    const base::Grant grant = reservation_.GrowOrWait(total - reservation_.bytes() + kClientBytes);
    reservation_.ShrinkTo(total);
    if (grant != base::Grant::kYes) refused_bytes_ = total - kStepBytes;
    return grant == base::Grant::kYes;
  }

  // A checkpoint from before tiering has the values in its rows. A spill visits all keys, so it
  // needs enough values. Returns true if it has freed memory.
  bool Spill() {
    storage::Keyspace& keyspace = *out_.keyspace;
    const size_t before = keyspace.memory_bytes();
    if (tier_ == nullptr || is_spill_futile_ ||
        keyspace.tally().unplaced_bytes() <= kStepBytes + before / 32)
      return false;
    const storage::Status spilled = storage::SpillLoadedValues(keyspace, *tier_, id_);
    if (!spilled)
      out_.warning = "cannot move values to disk while it loads: " + spilled.error().what;
    is_spill_futile_ = !spilled || keyspace.memory_bytes() >= before;
    reservation_.ShrinkTo(keyspace.memory_bytes());
    refused_bytes_ = SIZE_MAX;
    return keyspace.memory_bytes() < before;
  }

  LoadedCheckpoint& out_;
  storage::TieredStore* const tier_;             // Null: all values stay in memory.
  storage::CompressingLoad* const compression_;  // May be null.
  const storage::PartitionId id_;
  const bool drops_keys_;
  bool is_spill_futile_ = false;
  bool is_dropping_ = false;
  size_t gain_ = 1;  // Of compression, rounded up.
  size_t refused_bytes_ = SIZE_MAX;
  std::unique_ptr<storage::Loader> loader_;
  base::Reservation reservation_;
};

}  // namespace

void CheckpointLoader::Load(std::function<void(LoadedCheckpoint&)> done, LoadTerms terms) {
  auto loaded = std::make_shared<LoadedCheckpoint>();
  // Loaded keys count as accessed now. The executor's thread needs its own copy of the clock.
  const storage::AccessClock* clock = state_.keyspace().access_clock();
  const storage::AccessClock now = clock == nullptr ? storage::AccessClock() : *clock;
  if (const storage::Compressor* compressor = state_.keyspace().compressor())
    terms.compression = std::make_shared<storage::CompressingLoad>(compressor->terms());
  terms.is_tiered = state_.keyspace().rates().memory_per_disk_byte != 0;
  ++shared_->loads;
  executor_.Run(
      [loaded, store = store_, id = state_.id(), now, terms = std::move(terms),
       shared = shared_]() mutable { *loaded = Read(*store, id, now, std::move(terms), *shared); },
      [loaded, done = std::move(done), shared = shared_] {
        --shared->loads;
        if (shared->alive) done(*loaded);
      });
}

LoadedCheckpoint CheckpointLoader::Read(storage::CheckpointStore& store, storage::PartitionId id,
                                        const storage::AccessClock& now, LoadTerms terms,
                                        Shared& shared) {
  if (storage::Failpoint("checkpoint.load")) return {.error = "failpoint checkpoint.load"};
  storage::ValueFiles files;  // The values in these stay on disk.
  auto reader = store.tiered() ? store.tiered()->NewReader(id, files) : store.NewReader(id);
  if (!reader && reader.error().code == storage::Code::kNotFound) return {};
  if (!reader) return {.error = reader.error().what};
  *reader = storage::ReadAhead(storage::CountRows(std::move(*reader), id));
  const storage::CheckpointInfo& info = (*reader)->info();
  shared.keys_to_load.store(info.keys);
  auto keyspace = std::make_unique<storage::Keyspace>(info.hash_seed);
  keyspace->set_access_clock(&now);
  for (const auto& [number, file] : files) keyspace->tier().AddFile(file);
  keyspace->set_master_position(info.master_position);
  if (terms.compression) storage::Compressor::Start(*keyspace);
  LoadedCheckpoint loaded{.keyspace = std::move(keyspace), .snapshot = info.snapshot};
  terms.drops_keys = terms.drops_keys && info.master_position.empty();
  BoundedLoad loader(loaded, terms, store, id, info.dictionaries);
  uint64_t keys = 0;
  while (true) {
    auto row = (*reader)->Next();
    if (!row) return {.error = row.error().what};
    if (!*row) break;
    if (terms.omissions.OmitsKey({info.snapshot.last.index}, (*row)->database, (*row)->key))
      continue;
    const double progress = static_cast<double>(keys + 1) / static_cast<double>(info.keys + 1);
    if (const storage::Status added = loader.Add(**row, progress); !added) {
      return {.error = added.error().what};
    }
    if (!(*row)->continues && ++keys % 1024 == 0)
      shared.loaded_keys.store(keys, std::memory_order_relaxed);
  }
  if (loaded.keyspace) loaded.keyspace->set_access_clock(nullptr);
  shared.loaded_keys.store(keys);
  return loaded;
}

}  // namespace server
