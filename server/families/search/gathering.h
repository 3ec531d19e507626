// Runs a request on the leaders of all partitions, step by step, from the client's node. It
// delivers the replies of all partitions, or an error. It goes on if the client disconnects.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/families/search/step.h"
#include "server/partition/caller.h"

namespace server {
struct Services;
}

namespace server::search {

inline constexpr int64_t kDefaultTimeoutMs = 30'000;

class Receiver {
 public:
  virtual ~Receiver() = default;
  // Forgets all replies, because a leader has changed or slots have moved.
  virtual void Restart() = 0;
  // It may set `request.bound`. An error ends the gathering.
  virtual queries::Result<void> Take(StepReply& reply, StepRequest& request) = 0;
  virtual std::string Finish() = 0;  // Returns the reply for the client.
};

struct Gathering {
  StepRequest request;
  bool needs_counts = false;  // A first round sets `request.counts`.
  Caller caller = {.forwards = true};
  int64_t timeout_ms = kDefaultTimeoutMs;
  std::shared_ptr<Receiver> receiver;
  std::function<void(std::string reply)> answer;
};

// Sets the command, the alias, the caller and the answer. The command's reply is then deferred.
void Gather(SessionCall& call, Gathering gathering);
void Gather(Services& services, Gathering gathering);

}  // namespace server::search
