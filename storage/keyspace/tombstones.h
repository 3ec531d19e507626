// The keys deleted since the last capture began, readable in (hash, key) order. A deletion only
// appends. The reader sorts one bin of hashes at a time, which avoids a long pause.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace storage {

class Tombstones {
 public:
  void Add(uint64_t hash, std::string_view key);
  void AddAll(const Tombstones& other);
  bool empty() const { return bins_.empty(); }
  size_t bytes() const { return bytes_; }

 private:
  friend class TombstoneReader;
  static constexpr int kBinBits = 10;

  // A bin holds, one after another: hash u64 | key size u32 | key. The first keys share one bin,
  // because a node may have thousands of databases with a few deletions each.
  std::vector<std::string> bins_;
  size_t bytes_ = 0;
};

// Reads tombstones in order, each key once.
class TombstoneReader {
 public:
  explicit TombstoneReader(const Tombstones& tombstones) : tombstones_(tombstones) { Settle(); }

  bool done() const { return done_; }
  uint64_t hash() const { return sorted_[next_].first; }
  std::string_view key() const { return sorted_[next_].second; }
  void Advance();

 private:
  void Settle();  // Advances to the next non-empty bin once the current one is exhausted.

  const Tombstones& tombstones_;
  std::vector<std::pair<uint64_t, std::string_view>> sorted_;  // Views the current bin.
  size_t next_ = 0;
  size_t next_bin_ = 0;
  bool done_ = false;
};

}  // namespace storage
