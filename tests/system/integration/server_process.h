// A real server process for a test. It gets free ports and its own folder, and is stopped by pid.
// The test fails if the server crashes, or exits with a nonzero code when asked to stop.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace integration {

// Polls a condition up to a time limit. The tests wait in no other way.
bool WaitFor(const std::function<bool()>& condition,
             std::chrono::milliseconds limit = std::chrono::seconds(60),
             std::chrono::milliseconds pause = std::chrono::milliseconds(10));
// The pause for a condition that asks a whole cluster or starts a process.
inline constexpr std::chrono::milliseconds kLongPause(50);

// A folder that is removed on destruction.
class TemporaryFolder {
 public:
  TemporaryFolder();
  ~TemporaryFolder();
  TemporaryFolder(const TemporaryFolder&) = delete;
  TemporaryFolder& operator=(const TemporaryFolder&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// The program under test: the loomcache of this build, or what LOOMCACHE_BINARY names. Tests of a
// single server also pass with redis-server there, which is how they were checked.
std::string ServerBinary();

// Arguments that turn persistence off.
inline const std::vector<std::string> kInMemory = {"--appendonly", "no", "--save", ""};

// Adds timeouts with which a stall of an overloaded machine causes no election, and no command
// gives up. For clusters in which no leader fails.
inline std::vector<std::string> Steady(std::vector<std::string> arguments) {
  arguments.insert(arguments.end(), {"--election-timeout-ms", "20000", "--phi-acceptable-pause-ms",
                                     "20000", "--cluster-election-wait", "60000"});
  return arguments;
}

class ServerProcess {
 public:
  struct Options {
    uint16_t port = 0;  // 0 takes a free one.
    std::string directory;
    std::vector<std::string> arguments;
    std::string program = ServerBinary();
  };

  explicit ServerProcess(Options options);
  ~ServerProcess();  // Stops the server gracefully if it still runs.
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;

  // While LOOMCACHE_FAILPOINTS is set, runs the server that is linked with failpoints instead.
  void Start();
  bool WaitReady() const;  // PING is answered with PONG.
  void Kill();             // SIGKILL.
  bool Terminate();        // Whether SIGTERM ended it with status 0.
  void Signal(int number);

  bool IsRunning() const;
  uint16_t port() const { return options_.port; }
  pid_t pid() const { return pid_; }
  uint64_t ResidentBytes() const;

 private:
  void OnEnded(int status) const;

  Options options_;
  mutable pid_t pid_ = 0;  // 0 once it has ended and was waited for.
  bool was_asked_to_stop_ = false;
};

}  // namespace integration
