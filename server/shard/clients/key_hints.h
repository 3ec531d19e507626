// Loads the keys of lent connections into the CPU's cache before their commands run. An I/O thread
// guesses each command's keys and hashes them. A wrong guess costs only time.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/partition/host/host_table.h"

namespace server {

class KeyHints {
 public:
  explicit KeyHints(HostTable& hosts) : hosts_(hosts) {}

  void Guess(std::string_view input, std::vector<uint64_t>& hints) const;  // Any thread.

  // Begins with the hints of a block. They must stay valid until the next call.
  void Begin(std::span<const uint64_t> hints);
  // The hints before `end` are those of the commands that run next.
  void Advance(size_t end);

 private:
  HostTable& hosts_;
  uint32_t partition_ = 0;  // The keys are assumed to be in its first database.
  std::span<const uint64_t> hints_;
  ptrdiff_t next_ = 0;
  alignas(64) std::atomic<uint64_t> seed_ = 0;
};

}  // namespace server
