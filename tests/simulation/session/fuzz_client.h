// A client of the session fuzzer. It checks as much of the output as its input lets it predict.
#pragma once

#include <deque>
#include <string>
#include <string_view>

#include "tests/simulation/session/sim_connection.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {

class FuzzClient {
 public:
  explicit FuzzClient(SimConnection& connection)
      : connection_(connection), id_(connection.session().id) {}

  SimConnection& connection() { return connection_; }
  uint64_t id() const { return id_; }

  // Buffers a command. See FuzzCommand for `types`.
  void Add(const Words& words, std::string_view types, bool as_inline);
  void AddGarbage(std::string_view bytes);
  void Send(size_t size_max);

  // Both return the violation, or an empty string.
  std::string Check(std::string_view output);
  std::string CheckComplete() const;  // Requires an idle server.

 private:
  struct Expected {
    Words command;
    std::string_view types;
  };

  std::string CheckReply(const std::string& reply);

  SimConnection& connection_;
  const uint64_t id_;
  std::string unsent_;
  std::string unparsed_;
  std::deque<Expected> expected_;
  bool counted_ = true;  // Each command so far has exactly one reply.
  // As in Redis, CLIENT REPLY in a transaction leaves out elements of the reply to EXEC.
  bool may_truncate_ = false;
};

}  // namespace sim
