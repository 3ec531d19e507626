// The commands of a run that may be discarded. The statistics learn of them only if it is kept.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/partition/execution/command_services.h"

namespace server {

class HeldCounts {
 public:
  // Runs of one command with the same outcome share an element, so a long script needs few.
  void Add(const Command& command, uint64_t ticks, std::string_view error) {
    if (ran_.size() >= kDistinctErrorsMax) error = error.substr(0, error.find(' ') + 1);
    auto same = std::ranges::find_if(
        ran_, [&](const Ran& each) { return each.command == &command && each.error == error; });
    if (same == ran_.end()) {
      ran_.reserve(kUsualCount);
      same = ran_.insert(ran_.end(), {&command, std::string(error)});
    }
    same->ticks += ticks;
    ++same->count;
    if (!error.empty()) std::iter_swap(same, ran_.end() - 1);  // The script may return this one.
  }

  void Add(NestedAudit audit) {
    if (!audits_.empty()) audit.moment = audits_.front().moment;  // The run is one change.
    if (audits_.size() < kAuditsMax && !std::ranges::contains(audits_, audit))
      audits_.push_back(std::move(audit));
  }

  void Report(CommandServices& services) const {
    for (const NestedAudit& audit : audits_) services.OnAudited(audit);
    for (const Ran& each : ran_) {
      for (uint64_t i = 0; i < each.count; ++i)
        services.OnNested(*each.command, each.ticks / each.count, each.error);
    }
  }

 private:
  static constexpr size_t kUsualCount = 8;
  static constexpr size_t kDistinctErrorsMax = 256;  // Beyond it, only the code is kept.
  static constexpr size_t kAuditsMax = 256;

  struct Ran {
    const Command* command;
    std::string error;
    uint64_t ticks = 0;
    uint64_t count = 0;
  };

  std::vector<Ran> ran_;
  std::vector<NestedAudit> audits_;
};

}  // namespace server
