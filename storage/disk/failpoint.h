// Named failpoints: places where a test can make the process crash, wait or fail. They work in
// programs linked with failpoints_on.cc: `loomcache_failpoints`, and every program of the debug,
// asan and tsan presets. Configured by the environment:
//   LOOMCACHE_FAILPOINTS=wal.before_sync=crash@100,checkpoint.after_ingest=sleep:50,wal.before_write=fail
// `@N` acts on the Nth pass only; without it, on every pass. A crash is a SIGKILL.
//
//   name                      | where
//   --------------------------+------------------------------------------------------------------
//   wal.before_write          | a batch is about to be written to the shared log
//   wal.after_write           | it was written, and is not synced
//   wal.before_sync           | the shared log is about to be synced
//   wal.after_sync            | it was synced, and the result is not reported yet
//   wal.rotate                | the next segment is about to be used (and created, if not prepared)
//   logs.before_commit        | `threads` has changed, and the logs are copied; it cannot fail
//   logs.after_commit         | node.meta has the new number of logs; it cannot fail
//   checkpoint.before_finish  | the checkpoint's rows are written, its last file is not closed
//   checkpoint.after_finish   | its files are complete and synced
//   checkpoint.before_ingest  | the files are about to become the current checkpoint
//   checkpoint.after_ingest   | they were ingested, and the result is not reported yet
//   checkpoint.load           | a partition's checkpoint is about to be read
//   import.read               | the next 256 KiB of one of Redis's files are about to be read
//   partition.skip_effect     | an effect of the log is about to be applied: fail leaves it out, so
//                             | that this replica silently differs from its peers
//   transaction.locked        | a coordinator has its locks; this and the next three cannot fail
//   transaction.prepared      | it is about to send the commit
//   transaction.committed     | it has learnt of the commit
//   transaction.finished      | all partitions have finished
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace storage {

// The configured failpoints. Thread-safe once parsed.
class FailpointSet {
 public:
  enum class Action { kNone, kCrash, kSleep, kFail };
  struct Decision {
    Action action = Action::kNone;
    uint64_t sleep_ms = 0;
  };

  // Returns an error message, or an empty string. Valid entries are kept in either case.
  std::string Parse(std::string_view text);
  // Counts a pass and returns the action to take.
  Decision Pass(std::string_view name);

 private:
  struct Point {
    std::string name;
    Decision decision;
    uint64_t only_pass = 0;  // 0: every one.
    std::atomic<uint64_t> passes{0};
  };

  std::string ParseOne(std::string_view text);

  std::deque<Point> points_;  // Atomics do not move.
};

// Returns true if the named operation must fail. May crash or sleep. Thread-safe.
bool Failpoint(std::string_view name);

// Whether failpoints work in this program.
bool HasFailpoints();

}  // namespace storage
