// The sources of the scripts that this node keeps, by SHA-1. Each thread compiles scripts
// itself, and looks here only for unknown digests. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ascii.h"
#include "server/call/sha1.h"

namespace server::scripting {

// The name of a script: the SHA-1 of its source, in hexadecimal digits.
class Digest {
 public:
  static constexpr size_t kSize = 40;

  explicit Digest(std::string_view source) {
    constexpr char kDigits[] = "0123456789abcdef";
    size_t at = 0;
    for (const uint8_t byte : commands::Sha1(source)) {
      hex_[at++] = kDigits[byte >> 4];
      hex_[at++] = kDigits[byte & 0xf];
    }
  }
  std::string_view hex() const { return {hex_.data(), hex_.size()}; }

 private:
  std::array<char, kSize> hex_;
};

class Library {
 public:
  using Source = std::shared_ptr<const std::string>;

  // Scripts of SCRIPT LOAD stay. Those of EVAL are evicted, the least recently used first.
  enum class Origin { kLoad, kEval };
  static constexpr size_t kEvictableMax = 500;           // As in Redis 7.4.
  static constexpr size_t kEvictableBytesMax = 4 << 20;  // A larger script is not kept at all.

  // A thread may hold an entry, to use it without the lock.
  struct Entry {
    std::string digest;
    Source source;
    std::atomic<uint64_t> used_at = 0;
    std::atomic<bool> loaded = false;
    std::atomic<bool> evicted = false;
    // While anything holds a copy of this pointer, the script counts as just used.
    std::shared_ptr<const void> pin = std::make_shared<char>();
  };
  using EntryPtr = std::shared_ptr<Entry>;

  // These three count as a use. The last two return null for an unknown digest.
  EntryPtr Add(std::string_view digest, Source source, Origin origin = Origin::kLoad);
  EntryPtr FindEntry(std::string_view digest) const;
  Source Find(std::string_view digest) const;
  // Counts a use, and returns false if the entry has been evicted.
  bool Use(Entry& entry) const;
  uint64_t evictions() const { return evictions_.load(); }
  void ResetStats() { evictions_ = 0; }
  uint64_t evicted_bytes() const { return evicted_bytes_.load(); }
  size_t loaded_bytes() const;  // With an estimate of each script's overhead, like the above.
  size_t size() const {
    const std::lock_guard lock(mutex_);
    return entries_.size();
  }
  size_t source_bytes() const;

  // SCRIPT FLUSH. Starts a new generation, which makes each engine drop its compiled scripts.
  void Forget();
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

 private:
  void MarkEvicted(Entry& entry);
  void EvictOne();

  mutable std::mutex mutex_;
  std::unordered_map<std::string, EntryPtr> entries_;
  std::vector<EntryPtr> evictable_;
  size_t evictable_bytes_ = 0;
  size_t loaded_bytes_ = 0;
  // Only Add advances it, so threads that run known scripts write no shared memory.
  std::atomic<uint64_t> clock_ = 0;
  std::atomic<uint64_t> evictions_ = 0;
  std::atomic<uint64_t> evicted_bytes_ = 0;
  std::atomic<uint64_t> generation_ = 1;
};

}  // namespace server::scripting
