// A client of the session fuzzer. It checks as much of the output as its input lets it predict.
#pragma once

#include <deque>
#include <string>
#include <string_view>

#include "tests/simulation/workloads/raw_connection.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {

class FuzzClient {
 public:
  FuzzClient(Stage& stage, Seat seat, uint64_t id)
      : stage_(stage), connection_(stage, seat), id_(id) {}

  RawConnection& connection() { return connection_; }
  uint64_t id() const { return id_; }

  // Buffers a command. See FuzzCommand for `types`.
  void Add(const Words& words, std::string_view types, bool as_inline);
  void AddGarbage(std::string_view bytes);
  void Send(size_t size_max);

  std::string Check(std::string_view output);  // Returns the violation, or an empty string.
  std::string WhatIsMissing() const;

 private:
  struct Expected {
    Words command;
    std::string_view types;
  };

  std::string CheckReply(const std::string& reply);

  Stage& stage_;
  RawConnection connection_;
  const uint64_t id_;
  std::string unsent_;
  std::string unparsed_;
  std::deque<Expected> expected_;
  bool counted_ = true;  // Each command so far has exactly one reply.
  // As in Redis, CLIENT REPLY in a transaction leaves out elements of the reply to EXEC.
  bool may_truncate_ = false;
};

}  // namespace sim
