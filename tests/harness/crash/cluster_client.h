// A cluster client that classifies each command as acknowledged, refused or of unknown outcome.
//
// It blocks and is not thread-safe. It follows CLUSTER SLOTS and MOVED, and assumes that a server
// without cluster support serves every slot. It retries a write only after a reply that says the
// write was not executed.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/harness/client/connection.h"
#include "tests/harness/crash/checker.h"

namespace crash {

using harness::Command;
using harness::Reply;

// One request to one node, and its result.
struct Attempt {
  std::chrono::steady_clock::time_point invoked{};
  std::chrono::steady_clock::time_point returned{};
  std::string node;
  std::string error;  // Empty: it was acknowledged.
};

struct Result {
  Fate fate = Fate::kRefused;
  Reply reply;        // With kAcknowledged: the last command's reply.
  std::string error;  // With kRefused and kUnknown: why.
  // The start of the attempt that decided the outcome, and its end.
  std::chrono::steady_clock::time_point invoked{};
  std::chrono::steady_clock::time_point returned{};
  // All attempts of a command that was not acknowledged, for reports.
  std::vector<Attempt> attempts = {};
};

class ClusterClient {
 public:
  struct Options {
    std::vector<std::string> nodes;  // "host:port"
    int timeout_ms = 3000;           // After this time the outcome is unknown.
    // Once the flag is set, waits end soon, regardless of timeout_ms.
    const std::atomic<bool>* stopping = nullptr;
    int redirections_max = 8;
    // With more than one attempt, the client retries commands that were certainly not executed, and
    // refreshes its slot map after MOVED, as ordinary libraries do.
    int attempts = 1;
  };

  ClusterClient(Options options, uint64_t seed);

  // Sends the commands to the owner of `slot` in one write and reads all their replies. The last
  // one decides: it is the only command, or an EXEC.
  Result Run(uint16_t slot, const std::vector<Command>& commands);

  // Repeats Run until it succeeds or the limit expires. The command must be safe to repeat.
  Result RunUntilDone(uint16_t slot, const Command& command, std::chrono::milliseconds limit);

 private:
  // Appends failures to `attempts`.
  Result RunOnce(uint16_t slot, const std::vector<Command>& commands,
                 std::vector<Attempt>& attempts);

  harness::Connection& Connect(const std::string& node);
  std::string OwnerOf(uint16_t slot);
  // Fetches the slot map from a random node, at most every few milliseconds.
  void Refresh();
  bool RefreshFrom(const std::string& node);
  Result Ask(const std::string& node, const std::vector<Command>& commands);
  // Returns the next reply, or null after the deadline or if the connection breaks.
  Reply Await(harness::Connection& connection, std::chrono::steady_clock::time_point deadline);

  const Options options_;
  std::mt19937_64 random_;
  std::map<std::string, harness::Connection> connections_;
  std::vector<std::string> owners_;  // By slot; empty when unknown.
  std::chrono::steady_clock::time_point refreshed_at_;
};

}  // namespace crash
