// One transaction as a client's commands, and what their replies mean for the history. It does no
// I/O, so the simulator and the crash test share it.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/transaction_history.h"

namespace linearizability {

using Commands = std::vector<std::vector<std::string>>;

// A reply in RESP2.
struct RespValue {
  enum class Kind { kNil, kError, kText, kArray };

  Kind kind = Kind::kNil;
  std::string text = {};  // Also the digits of an integer.
  std::vector<RespValue> elements = {};
};

using RespValues = std::vector<RespValue>;

class Exchange {
 public:
  enum class Form { kCommand, kMulti, kScript, kWatch };

  struct Options {
    Form form = Form::kCommand;
    std::vector<std::string> keys = {};
    size_t named_keys = 0;  // The first so many are declared by a script, or watched.
    Commands reads = {};    // With kWatch: they run between WATCH and MULTI.
    Commands body = {};
    // With kWatch: if set, it computes the body from the replies to the reads.
    std::function<Commands(const RespValues&)> make_body = {};
    std::vector<ListAccess> accesses = {};  // One for each of the first reads and commands.
    size_t summed = 0;                      // The replies of the first so many make a bank's total.
  };

  explicit Exchange(Options options);

  // Send these in one batch. All batches need the same connection.
  const Commands& commands() const { return commands_; }
  // Takes one reply for each command. Returns true if there is another batch. Close the connection
  // unless the outcome is kDone, because it may still watch keys.
  bool OnReplies(const RespValues& replies);

  const std::vector<std::string>& keys() const { return options_.keys; }
  // The caller sets the times.
  Transaction& transaction() { return transaction_; }

 private:
  void StartBody();
  void OnError(const std::string& error);
  bool Interpret();

  Options options_;
  Commands commands_;
  bool watching_ = false;
  RespValues results_;  // Of the reads and the body.
  Transaction transaction_;
};

}  // namespace linearizability
