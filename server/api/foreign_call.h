// The commands that MIGRATE sends to a server outside this cluster.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace server {

struct ForeignCall {
  std::string host;
  uint16_t port = 0;
  int64_t timeout_ms = 0;  // Idle timeout.
  // Whole commands in RESP. The greeting is AUTH and SELECT. It must succeed before `commands` are
  // sent, or keys could end up in the wrong database.
  std::vector<std::string> greeting;
  std::vector<std::string> commands;
};

struct ForeignOutcome {
  enum class Failure { kNone, kConnecting, kWriting, kReading };
  Failure failure = Failure::kNone;
  std::string refused;  // The error reply to the greeting, or empty.
  // One entry per answered command, in order: its error, or empty on success.
  std::vector<std::string> errors;
};

}  // namespace server
