// Copies of values that another thread compresses. A Compressor fills it and installs its results.
// The batch points into no keyspace, so the keys may change meanwhile, and it may be dropped.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/tier/dictionary.h"

namespace storage {

class CompressionBatch {
 public:
  bool empty() const { return jobs_.empty(); }
  bool is_full() const { return jobs_.size() >= kJobsMax || plain_bytes_ >= plain_bytes_max_; }
  void Run();  // On any thread.

 private:
  friend class Compressor;

  static constexpr size_t kJobsMax = 256;  // It bounds the pause of installing them.

  struct Range {
    size_t begin = 0;
    size_t size = 0;
    std::string_view In(std::string_view bytes) const { return bytes.substr(begin, size); }
  };
  struct Job {
    uint64_t hash;
    int database;
    DictionaryPtr dictionary;
    CompressedPtr old = nullptr;  // A value that gets another dictionary has this, and no payload.
    Range payload = {};
    Range frame = {};
  };

  std::vector<Job> jobs_;
  std::string payloads_;
  std::string frames_;
  size_t plain_bytes_ = 0;
  size_t plain_bytes_max_ = SIZE_MAX;
  std::shared_ptr<void> token_;  // Its compressor counts the batches that it has given out.
};

}  // namespace storage
