// Loads Redis's RDB files and append-only files into a new keyspace. The functions block, and run
// on any thread. Apart from the result, their memory use depends only on the largest element of a
// collection, or the largest command or transaction.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/memory_budget.h"
#include "server/call/command_names.h"
#include "server/transfer/redis/indexes/source_indexes.h"
#include "server/transfer/redis/library_codes.h"
#include "server/transfer/redis/master_position.h"
#include "storage/disk/file.h"
#include "storage/keyspace/keyspace.h"
#include "storage/result.h"
#include "storage/types/thresholds.h"

namespace server {

// Shared between the loading thread and its observers.
struct LoadProgress {
  std::atomic<uint64_t> bytes = 0;
  std::atomic<uint64_t> total_bytes = 0;
  std::atomic<uint64_t> keys = 0;
  std::atomic<bool> cancelled = false;  // Makes the load fail soon.
};

struct LoadOptions {
  uint64_t hash_seed = 0;
  storage::Thresholds thresholds = {};
  storage::AccessClock access_clock = {};
  int databases = storage::kDatabases;
  int64_t now_ms = 0;
  bool keeps_expired = false;           // A replica waits for its master to delete expired keys.
  bool for_replica = false;             // See SourceIndexes.
  bool accepts_truncated = true;        // aof-load-truncated
  uint64_t corrupt_tail_bytes_max = 0;  // aof-load-corrupt-tail-max-size
  bool checks_checksum = true;          // rdbchecksum
  CommandNames names = {};
  base::BudgetRef memory;
  // If set, it is called between keys and between commands, and may compress values or move them to
  // disk.
  std::function<storage::Status(storage::Keyspace&)> spill = nullptr;
  // Leaves out the keys of an RDB file once three quarters of the memory are full, unless commands
  // follow them.
  bool may_evict = false;
};

struct RedisData {
  std::unique_ptr<storage::Keyspace> keyspace;  // It has no access clock.
  LibraryCodes libraries;
  SourceIndexes indexes;
  std::vector<std::string> scripts;        // Masters before Redis 7 send their script cache.
  std::optional<MasterPosition> position;  // Only a plain RDB file can have one.
  int stream_database = 0;                 // repl-stream-db, even without a position.
  uint64_t expired_keys = 0;               // Keys that were left out.
  uint64_t evicted_keys = 0;
  std::vector<std::string> warnings;  // For the log.
};

// An error names the offset, the key and the way out.
storage::Result<RedisData> LoadRdb(const storage::File& file, const LoadOptions& options,
                                   LoadProgress& progress);

// `path` is an RDB file, an append-only file, a manifest, or a directory with one manifest. An
// error also names the file.
storage::Result<RedisData> LoadRedisData(const std::string& path, const LoadOptions& options,
                                         LoadProgress& progress);

}  // namespace server
