// How often each command was called on one shard, and how long it took there.
//
// The clock is read once for each row of commands that came together, and each is said to have
// taken an equal share: a clock for every command would cost more than some commands do. What a
// reply waits for afterwards (its commit, another shard, a leader) is not in it.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "server/call/command.h"
#include "server/commands/observing/histogram.h"

namespace server {

struct CommandStat {
  const Command* command = nullptr;
  uint64_t rejected = 0;  // It was not run: malformed, not allowed, or the node loads.
  uint64_t failed = 0;    // It was, and its reply is an error.
  Histogram times;        // Its total is the number of calls.
};

class CommandTimes {
 public:
  // Valid until Reset.
  CommandStat& Of(const Command& command) {
    size_t place = (reinterpret_cast<uintptr_t>(&command) / sizeof(Command)) % kPlaces;
    while (places_[place] != nullptr && places_[place]->command != &command) {
      place = (place + 1) % kPlaces;
    }
    if (places_[place] == nullptr) [[unlikely]]
      Insert(place, command);
    return *places_[place];
  }
  // The commands that were called or rejected.
  const std::vector<std::unique_ptr<CommandStat>>& all() const { return all_; }
  void Reset();

 private:
  static constexpr size_t kPlaces = 1024;  // More than twice the rows there are, subcommands too.

  void Insert(size_t place, const Command& command);

  std::array<CommandStat*, kPlaces> places_{};
  std::vector<std::unique_ptr<CommandStat>> all_;
};

}  // namespace server
