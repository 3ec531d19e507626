// The input of the linearizability checker: clients' requests and replies, timed by one clock. The
// simulator records it in virtual time, and the crash test from real processes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace linearizability {

enum class Outcome {
  kDone,         // `reply` came.
  kNotExecuted,  // Refused for certain (MOVED, CLUSTERDOWN, TRYAGAIN, LOADING, ...): had no effect.
  kUnknown,      // May have happened at any time from `invoked` on, or never.
};

struct Operation {
  uint64_t client = 0;
  // Any unit, one clock for all clients of a history. `returned` counts for kDone only.
  int64_t invoked = 0;
  int64_t returned = 0;
  // A key, or a name for all keys of a transaction ("{bank}"). Linearizability is local, so each
  // object is checked separately.
  std::string object;
  // Names of Redis commands on that object, or of a transaction that the model knows:
  // {"SET","5"} {"GET"} {"INCRBY","1"} {"RPUSH","a"} {"LRANGE"} {"LPOP"} {"SADD","a"} {"SMEMBERS"}
  // {"DEL"} {"TRANSFER","from","to","amount"} {"BALANCES"} ...
  std::vector<std::string> command;
  Outcome outcome = Outcome::kUnknown;
  // Canonical text: an integer in digits, nil as "(nil)", a list as its elements joined by ",", a
  // set likewise, sorted.
  std::string reply;
};

using History = std::vector<Operation>;

}  // namespace linearizability
