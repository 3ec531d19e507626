// Runs a request on the leaders of all partitions, step by step, from the client's node. It
// delivers the replies of all partitions, or an error.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/families/search/queries/query_memory.h"
#include "server/families/search/step.h"
#include "server/partition/execution/caller.h"
#include "server/partition/execution/outcome.h"

namespace server {
struct Services;
}

namespace server::search {

inline constexpr int64_t kDefaultTimeoutMs = 30'000;

class Receiver {
 public:
  virtual ~Receiver() = default;
  // Forgets all replies, because a leader has changed, slots have moved or memory was refused.
  virtual void Restart() = 0;
  // It may set `request.bound`. An error ends the gathering.
  virtual queries::Result<void> Take(StepReply& reply, StepRequest& request) = 0;
  // What follows once all partitions have answered.
  struct Sequel {
    bool restarts = false;
    // If set, a further round asks the partitions of its `in_keys`. With `restarts`, it replaces
    // the selection of the first round instead.
    std::optional<queries::Selection> selection = {};
    bool yields = false;  // EndRound has more to do, and runs again after other commands.
  };
  virtual Sequel EndRound() { return {}; }
  virtual std::string Finish() = 0;  // Returns the reply for the client.

  // The gathering sets its budget. A refusal overrides the results of these functions.
  queries::QueryMemory memory{base::kUnlimitedMemory};
};

struct Gathering {
  StepRequest request;
  bool needs_counts = false;      // A first round sets `request.counts`.
  std::vector<std::string> keys;  // As `in_keys`, but each partition gets only its own.
  Caller caller = {.forwards = true};
  uint64_t client = 0;  // The work ends with this client's session. 0: none.
  int64_t timeout_ms = kDefaultTimeoutMs;
  base::Reservation parsed;  // For the schema and the options.
  std::shared_ptr<Receiver> receiver;
  std::function<void(std::string reply)> answer;
  std::function<void()> sequel;  // If set, a success runs it instead of Finish and `answer`.
};

// Sets the command, the alias, the caller and the client.
void SetClient(const SessionCall& call, Gathering& gathering);
void Gather(SessionCall& call,
            Gathering gathering);  // Calls SetClient, and replies to the session.
void Gather(Services& services, Gathering gathering);
void Gather(Services& services, Gathering gathering, OnOutcome done);  // Instead of `answer`.

}  // namespace server::search
