// Tracks this node's long-running scripts, at most one per thread, so that clients can inspect or
// kill them. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/scripting/run.h"

namespace server::scripting {

inline constexpr std::string_view kNotBusy = "NOTBUSY No scripts in execution right now.";
inline constexpr std::string_view kUnkillable =
    "UNKILLABLE Sorry the script already executed write commands against the dataset. You can "
    "either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE "
    "command.";

// The error for clients while a long script runs, and for the wrong kind of KILL.
std::string_view BusyError(Kind running);

class LongScripts {
 public:
  // The script's thread calls OnProgress periodically, and then Ended. OnProgress returns true if
  // the script must stop.
  bool OnProgress(int thread, const Run& run, uint64_t now_ms);
  void Ended(int thread);

  // SCRIPT KILL and FUNCTION KILL, from any thread. `answer` gets an error reply's text, or an
  // empty string on success. It is called immediately or on the script's thread.
  using Answer = std::function<void(std::string_view error)>;
  void Kill(Kind kind, Answer answer);

  struct Shown {
    Kind kind = Kind::kScript;
    std::string name;
    std::vector<std::string> command;
    uint64_t since_ms = 0;  // Monotonic time of the first OnProgress.
  };
  std::optional<Shown> Find(Kind kind) const;
  // The kind of a script that has exceeded busy-reply-threshold, if any. 0 disables the threshold.
  std::optional<Kind> Over(int64_t threshold_ms) const;

 private:
  struct Entry {
    Shown shown;
    bool has_written = false;
    bool killed = false;        // Stays set, because the script may catch the error.
    std::vector<Answer> kills;  // Only the script's thread knows if it can still be killed.
  };

  mutable std::mutex mutex_;
  std::map<int, Entry> entries_;  // By thread.
};

}  // namespace server::scripting
