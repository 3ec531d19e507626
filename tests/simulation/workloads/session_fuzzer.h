// Clients that send random commands in pieces, read slowly, send garbage and disconnect. Output
// that is malformed, out of order or of the wrong type is a violation.
#pragma once

#include <array>
#include <functional>
#include <list>
#include <string>

#include "tests/simulation/workloads/fuzz_client.h"
#include "tests/simulation/workloads/fuzz_commands.h"

namespace sim {

class SessionFuzzer {
 public:
  // `draw_client_id` names a client to kill or unblock. Only a fuzzer that has node 1 to itself
  // gets one, and it also sends kIntrusiveCommands.
  explicit SessionFuzzer(Stage& stage, std::function<uint64_t()> draw_client_id = {})
      : stage_(stage), draw_client_id_(std::move(draw_client_id)) {}

  void Step();  // One client does one thing. No time passes.
  // Lets all clients send and read freely. Describes what one of them still waits for, if anything.
  std::string Drain();

 private:
  bool intrusive() const { return draw_client_id_ != nullptr; }
  uint64_t Below(uint64_t bound) { return stage_.random.Below(bound); }
  void Note(const FuzzClient& client, const std::string& step);
  FuzzClient& DrawClient();
  const FuzzCommand& DrawCommand();
  Words Expand(const FuzzClient& client, const std::string& text);
  void Add(FuzzClient& client, const FuzzCommand& command);
  void Disturb(FuzzClient& client);
  void CheckOutput();

  Stage& stage_;
  const std::function<uint64_t()> draw_client_id_;
  std::list<FuzzClient> clients_;
  std::array<FuzzClient*, 4> sending_{};
  uint64_t commands_ = 0;
};

}  // namespace sim
