// Tells the user about progress, and collects what could not be copied. It also holds the reason
// why the copy must stop: after Stop or an interruption nothing is written, and all loops end.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "tools/copier/command.h"
#include "tools/copier/servers.h"

namespace copier {

// The end of a message about a copy that would miss changes, although a new one can succeed.
inline constexpr char kBeginAnew[] =
    ": begin anew, into an empty server or with --replace, which leaves deleted keys in place. "
    "Keep the "
    "new server's data until then: it may be the last copy";
inline constexpr char kSlotsMoved[] = "slots of the old cluster have moved to other nodes";

void Warn(std::string_view text);  // Any thread may call it.
std::string Describe(const Key& key);

// From now on, Ctrl-C and SIGTERM stop the copy.
void CatchSignals();

class Report {
 public:
  void Stop(const std::string& why);  // The first reason stays.
  bool stopped() const;
  // Stops the copy if `result` is an error. Returns whether it is a value.
  bool Check(const auto& result) {
    if (!result) Stop(result.error().what);
    return result.has_value();
  }

  // Says "in step". The next signal only ends the following, and a later one stops the copy.
  void BeginFollowing(const std::string& detail);
  bool follows() const;

  void Fail(const Key& key, const std::string& why);
  void Progress(const std::string& detail);  // Prints a line unless one was printed recently.
  void Say(const std::string& what, const std::string& detail = "");
  int Conclude();  // Prints the failures, and returns the exit code.

  uint64_t copied = 0;   // Whole keys.
  uint64_t applied = 0;  // Commands.
  std::map<Key, std::string> failed;
  std::map<std::string, std::string> failed_others;  // Functions, and commands without keys.

 private:
  std::string why_stopped_;
  int64_t began_ms_ = SteadyMs();
  int64_t said_ms_ = began_ms_;
};

}  // namespace copier
