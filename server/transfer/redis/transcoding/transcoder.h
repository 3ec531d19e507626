// Converts a value from its encoding in a checkpoint to RDB's, piece by piece. Memory holds a few
// megabytes and one element, whatever the size of the value.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "server/transfer/redis/transcoding/spool.h"
#include "storage/keyspace/value_parser.h"
#include "storage/rdb/format.h"
#include "storage/rdb/writer.h"

namespace server {

class Transcoder {
 public:
  struct Options {
    uint64_t size = 0;  // Of the whole encoding.
    uint64_t hash_seed = 0;
    int64_t now_ms = 0;
    bool for_valkey = false;
    std::function<bool(size_t bytes)> await_memory;  // For a huge element. False makes Add fail.
    Spool::NewFile new_file;
    // It runs before anything is written. False makes Add fail.
    std::function<bool(const storage::ValueHead&)> on_head;
  };

  static std::unique_ptr<Transcoder> Create(storage::rdb::Output& out, Options options);
  virtual ~Transcoder() = default;

  virtual storage::Status Add(std::string_view piece) = 0;
  // Returns the value's type, which it has not written.
  virtual storage::Result<storage::rdb::ValueType> Finish() = 0;
};

}  // namespace server
