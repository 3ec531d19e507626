// Splits a Redis master's stream into units that must be applied atomically: single commands and
// transactions. It does no I/O, and its input is untrusted.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "resp/parser.h"
#include "server/call/command_names.h"
#include "server/call/family.h"
#include "server/transfer/redis/master_position.h"

namespace server {

class MasterStream {
 public:
  struct Step {
    const Command* command;  // The arguments fit its arity.
    std::vector<std::string_view> args;
    std::string_view raw;  // Empty if commands are renamed.
    int database;
  };
  enum class Outcome { kUnit, kNeedMore, kFailed };

  MasterStream(MasterPosition start, int databases, CommandNames names = {});

  void Append(std::string_view bytes) { queued_ += bytes; }
  size_t queued_bytes() const { return queued_.size(); }
  size_t incomplete_bytes() const {
    return (in_transaction_ ? copied_bytes_ : 0) + parser_.buffered_bytes();
  }

  // kFailed is final.
  [[nodiscard]] Outcome Next();

  // The unit's commands without MULTI, EXEC and SELECT. They are valid until the next call of Next.
  std::span<const Step> unit() const { return steps_; }
  const MasterPosition& position() const { return position_; }  // Behind the last unit.
  const std::string& error() const { return error_; }
  // What the unit does to search indexes, for SourceIndexes::Apply.
  const DefiningCommands& index_commands() const { return index_commands_; }

 private:
  bool ReadCommand();
  void AddCommand();
  void CopyLastStep();

  const int databases_;
  const CommandNames names_;
  resp::Parser parser_;
  resp::Parser::Command parsed_;
  std::string parsing_;  // The parser views it.
  std::string queued_;
  MasterPosition position_;
  int64_t fed_offset_;
  int database_;

  std::vector<Step> steps_;
  DefiningCommands index_commands_;
  bool in_transaction_ = false;
  std::deque<std::string> copies_;  // The bytes of a transaction's steps.
  size_t copied_bytes_ = 0;
  std::string error_;
};

}  // namespace server
