// Converts checkpoints to an RDB file. It reads no keyspace, so it runs on any thread and does not
// delay commands.
//
// The event loop pays only for the checkpoint, which writes the keys that have changed. Writes
// during the conversion need no copies. The price is that the checkpoint is read from disk again.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/memory_budget.h"
#include "discovery/partition_map.h"
#include "server/call/family.h"
#include "server/transfer/redis/base_mark.h"
#include "server/transfer/redis/library_codes.h"
#include "server/transfer/redis/master_position.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "storage/disk/file.h"

namespace server {

using CheckpointReaders = std::vector<std::unique_ptr<storage::CheckpointReader>>;

// Shared between the writing thread and its observers.
struct ExportProgress {
  std::atomic<uint64_t> keys = 0;
  std::atomic<uint64_t> missing_keys = 0;  // Of the last file; see kRdbAuxMissing.
  std::atomic<bool> cancelled = false;     // Makes the export fail soon.
};

struct ExportOptions {
  LibraryCodes libraries = {};
  DefiningCommands definitions = {};
  std::optional<MasterPosition> position = {};
  std::optional<BaseMark> base = {};                     // It lists the checkpoints in their order.
  discovery::SlotSet slots = discovery::SlotSet::All();  // Those of the checkpoints.
  int64_t now_s = 0;
  bool for_valkey = false;  // It matters only for deadlines of fields and producers of streams.
  bool compresses = true;   // rdbcompression
  size_t threads = 0;       // That encode keys, besides the caller's.
  base::BudgetRef memory;
  // Creates a temporary file for parts of a large value. Only one exists at a time.
  std::function<std::unique_ptr<storage::File>()> new_file = nullptr;
};

// Writes the keys of all checkpoints to an empty file. Returns its size.
//
// It needs a file and not a stream, because it fills in counts and types that are known only
// afterwards.
storage::Result<uint64_t> ExportRdb(CheckpointReaders checkpoints, const ExportOptions& options,
                                    storage::File& file, ExportProgress& progress);

std::string DescribeMissingKeys(const ExportProgress& progress);

// Whether ExportRdb has written this file.
bool IsOwnRdb(const storage::File& file);

}  // namespace server
