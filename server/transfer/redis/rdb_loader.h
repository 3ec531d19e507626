// Loads one RDB file, or the RDB preamble of an append-only file. The bytes are untrusted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/transfer/redis/file_input.h"
#include "server/transfer/redis/key_inserter.h"
#include "server/transfer/redis/load_budgets.h"
#include "server/transfer/redis/rdb_walker.h"
#include "server/transfer/redis/redis_data.h"

namespace server {

class RdbLoader {
 public:
  // `memory` must outlive `input`, whose reader keeps a reservation of it.
  RdbLoader(FileInput& input, PatientBudget& memory, const LoadOptions& options,
            LoadProgress& progress, RedisData& data);

  // Reads up to and including the checksum.
  storage::Status Load();
  // Whether the file says that it is part of an append-only file. Its expired keys are then kept,
  // because later commands may extend their deadlines.
  bool is_aof_base() const { return is_aof_base_; }

 private:
  storage::Status ReadRecords();
  storage::Status LoadKey();
  storage::Status LoadFunction();
  void LoadAux(std::string_view name, std::string_view value);
  uint32_t AccessOf(const RdbWalker::Key& key) const;  // The key's LRU or LFU state.

  const LoadOptions& options_;
  RedisData& data_;
  const LoadOptions walking_;  // With the patient budget.
  RdbWalker walker_;
  KeyInserter inserter_;
  bool is_aof_base_ = false;
  std::string replication_id_;
  std::string replication_offset_;
};

}  // namespace server
