// The sources of all scripts that this node has seen, by SHA-1. Each thread compiles scripts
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

  void Add(std::string_view digest, Source source);
  Source Find(std::string_view digest) const;  // Null if unknown.

  size_t size() const {
    const std::lock_guard lock(mutex_);
    return sources_.size();
  }
  size_t source_bytes() const;

  // SCRIPT FLUSH. Starts a new generation, which makes each engine drop its compiled scripts.
  void Forget();
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

 private:
  mutable std::mutex mutex_;
  std::unordered_map<std::string, Source> sources_;
  std::atomic<uint64_t> generation_ = 1;
};

}  // namespace server::scripting
