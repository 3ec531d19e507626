// Collects statistics from all shards for a client's or a script's command, such as INFO.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server/shard/shard.h"

namespace server {

// Like ShardGroup::Gather, but `report` must be fit to run as one of the Interrupts.
//
// A script cannot return to the event loop, so for its command `done` runs before this function
// returns. If a shard does not answer in time, `done` never runs.
template <typename Part>
void GatherReports(Shard& caller, const std::function<Part(Shard&)>& report,
                   std::function<void(std::vector<Part>)> done) {
  ShardGroup& group = caller.group();
  if (!caller.scripts().runs_session_command())
    return group.Gather<Part>(caller.index(), report, std::move(done));

  struct Gathering {
    std::vector<Part> parts;
    size_t missing;
  };
  const auto all =
      std::make_shared<Gathering>(Gathering{std::vector<Part>(group.size()), group.size()});
  Interrupts& own = caller.scripts().interrupts();
  for (const auto& each : group) {
    each->scripts().interrupts().Post([&shard = *each, &own, report, all] {
      own.Post([all, index = shard.index(), part = report(shard)]() mutable {
        all->parts[index] = std::move(part);
        --all->missing;
      });
    });
  }
  // A shard that hangs, or has stopped, must not take this one with it.
  const uint64_t deadline_ms = base::ReadAwakeMs() + 5000;
  while (all->missing > 0) {
    if (base::ReadAwakeMs() > deadline_ms) return;
    own.RunWithin(std::chrono::milliseconds(1));
  }
  done(std::move(all->parts));
}

}  // namespace server
