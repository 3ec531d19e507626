// Consecutive commands of one client for one partition on another shard, and later their replies.
//
// The same object travels there and back and is then reused, so that a command that crosses threads
// normally allocates nothing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "resp/parser.h"
#include "server/client/call_options.h"
#include "server/client/output_queue.h"

namespace server {

class CommandRequest {
 public:
  struct Item {
    const Command* command;
    uint16_t slot;
    bool is_raw;       // The bytes are the command as the client sent it.
    size_t begin;      // Offset of its bytes.
    size_t first_arg;  // Index of its first argument.
  };

  virtual ~CommandRequest() = default;

  // Copies the arguments.
  void Add(const Command& command, const resp::Parser::Command& parsed, uint16_t slot);
  const std::vector<Item>& items() const { return items_; }
  // The views are valid until the next Add or Clear.
  void Read(size_t index, resp::Parser::Command& parsed) const;
  size_t bytes() const { return bytes_.size(); }
  // Keeps small buffers. No reply may be outstanding.
  void Clear();

  uint32_t partition = 0;
  uint64_t connection = 0;   // The session that sent it,
  uint64_t reservation = 0;  // and the position of the replies in its output.
  CallOptions options;
  OutputQueue replies;
  bool may_have_errors = false;  // If false, the session need not look at the replies.

 private:
  struct Range {
    size_t offset;
    size_t size;
  };

  std::vector<Item> items_;
  std::vector<Range> args_;
  std::string bytes_;
};

}  // namespace server
