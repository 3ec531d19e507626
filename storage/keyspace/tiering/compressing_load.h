// Compresses the values of a keyspace while a thread loads it, with the help of other threads. The
// values that are unfinished at the end stay plain, and the keyspace's owner finds them.
#pragma once

#include <deque>
#include <future>
#include <memory>

#include "base/task_threads.h"
#include "storage/keyspace/tiering/compressor.h"

namespace storage {

class CompressingLoad {
 public:
  // Takes the terms of the keyspace that the loaded one will replace.
  explicit CompressingLoad(const Compressor::Terms& terms);

  // Call it between keys. `progress` is the share of all data that has been loaded.
  void CatchUp(Keyspace& keyspace, double progress);

 private:
  static constexpr size_t kThreads = 2;

  struct Running {
    std::shared_ptr<CompressionBatch> batch;
    std::future<void> done;
  };

  void SubmitIfFull(Compressor& compressor);
  void Train(Compressor& compressor, double progress);

  const Compressor::Terms terms_;
  CompressionBatch open_;
  std::deque<Running> running_;
  size_t worked_bytes_at_sweep_ = 0;
  base::TaskThreads threads_{kThreads};
};

}  // namespace storage
