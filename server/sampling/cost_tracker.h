// One shard's part of a HOTKEYS session: the keys whose commands take the most time and traffic.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/function_ref.h"
#include "server/call/key_tap.h"
#include "server/sampling/top_names.h"

namespace server {

// Visits the keys that the client has named. The node derives the further keys of an HTTP command
// from the first.
void ForEachClientKey(const KeyTap::FinishedCommand& finished,
                      base::FunctionRef<void(std::string_view)> visit);

class CostTracker {
 public:
  // With `counts_process`, the result includes the CPU time of the whole process.
  CostTracker(const TrackingOptions& options, bool counts_process, int64_t now_ms);

  // Ends the session if its duration has passed.
  bool IsActive(int64_t now_ms);
  void Stop(int64_t now_ms);

  // The command's keys share its cost equally. `ticks` are those of ReadTicks.
  void Add(const KeyTap::FinishedCommand& finished, uint64_t ticks, size_t reply_bytes);
  TrackingResult Result(int64_t now_ms);

 private:
  TrackingResult result_;  // Its times are still in ticks, and its CPU times those of the start.
  const bool counts_process_;
  const int64_t began_ms_;
  const uint64_t began_ticks_;
  const uint64_t began_ns_;
  TopNames by_cpu_;
  TopNames by_net_;
  uint64_t random_;
};

}  // namespace server
