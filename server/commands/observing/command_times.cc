#include "server/commands/observing/command_times.h"

#include <cassert>

namespace server {

void CommandTimes::Insert(size_t bucket, const Command& command) {
  assert(all_.size() < kBuckets / 2);  // The command table is a few hundred rows.
  all_.push_back(std::make_unique<CommandStat>());
  all_.back()->command = &command;
  buckets_[bucket] = all_.back().get();
}

void CommandTimes::Reset() {
  buckets_.fill(nullptr);
  all_.clear();
}

}  // namespace server
