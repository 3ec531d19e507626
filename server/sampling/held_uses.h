// What a KeySampler must learn of commands that run at a coordinator, and so in no partition. Such
// a run may be discarded and repeated, so its uses of keys are held until it commits.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/key_positions.h"

namespace server {

class HeldUses {
 public:
  struct Lookups {
    std::string key;
    uint64_t hits;
    uint64_t misses;
  };
  struct Use {
    const Command* command;
    std::vector<std::string_view> args;  // The bytes must outlive this.
    int database;
    uint64_t ticks;
    size_t reply_bytes;
    std::vector<Lookups> lookups = {};
  };

  // The lookups of a command, nested or not, count for its first key.
  void AddLookups(const Command& command, std::span<const std::string_view> args, uint64_t hits,
                  uint64_t misses) {
    constexpr size_t kLookupsMax = 4096;
    constexpr size_t kPrefixBytesMax = 64;
    if (hits + misses == 0 || IsScript(command) || lookups_.size() == kLookupsMax) return;
    (void)ForEachKey(command, args, [&, is_first = true](std::string_view key) mutable {
      if (std::exchange(is_first, false))
        lookups_.push_back({std::string(key.substr(0, kPrefixBytesMax)), hits, misses});
    });
  }
  // A client's command has ended. It takes the lookups since the last one.
  void Add(Use use) {
    use.lookups = std::exchange(lookups_, {});
    all_.push_back(std::move(use));
  }

  const std::vector<Use>& all() const { return all_; }

 private:
  std::vector<Lookups> lookups_;
  std::vector<Use> all_;
};

}  // namespace server
