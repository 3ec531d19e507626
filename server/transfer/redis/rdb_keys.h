// Encodes the keys of an RDB file into a buffer. Several encoders can work side by side.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/transfer/redis/rdb_export.h"
#include "storage/checkpoint/row_batch.h"
#include "storage/keyspace/item.h"
#include "storage/keyspace/note.h"
#include "storage/rdb/format.h"
#include "storage/rdb/writer.h"

namespace server {

void AppendRdbAux(std::string& out, std::string_view name, std::string_view value);
void AppendRdbDefinition(std::string& out, const std::vector<std::string>& command);
void AppendRdbLibrary(std::string& out, std::string_view code, storage::rdb::Compression method);
// The records that precede a key, if it has tags or a deadline.
void AppendRdbHead(std::string& out, storage::Tags tags, int64_t expire_at_ms);

// The scheduler may queue an event loop behind an export's thread for a whole time slice of some
// milliseconds, whatever their priorities. So that thread yields regularly.
class RegularYield {
 public:
  void OnOutput(uint64_t total_bytes);

 private:
  uint64_t yielded_at_ = 0;
  uint64_t next_ns_ = 0;
};

class RdbKeyEncoder {
 public:
  struct Counts {
    uint64_t keys = 0;
    uint64_t expiring = 0;
    uint16_t version = storage::rdb::kVersion;  // The oldest that has all their types.
  };

  RdbKeyEncoder(const ExportOptions& options, std::string& out);

  // Each row must be whole. An error names the key.
  storage::Status AppendRows(const storage::RowBatch& rows, uint64_t hash_seed);
  void AppendKey(const storage::Item& item);
  // Writes only the records that precede the key.
  void BeginKey(const storage::Item& item);
  Counts TakeCounts() { return std::exchange(counts_, {}); }

 private:
  void AppendStreamWithProducers(const storage::Item& item);
  void AppendValue(const storage::Item& item);

  const ExportOptions& options_;
  const storage::rdb::Compression compression_;
  std::string& out_;
  Counts counts_;
  RegularYield yield_;
  std::array<uint32_t, 33> uncompressed_in_a_row_ = {};  // By the bit width of the size.
};

inline storage::rdb::Compression CompressionOf(const ExportOptions& options) {
  return options.compresses ? storage::rdb::Compression::kLzf : storage::rdb::Compression::kNone;
}

}  // namespace server
