// Consecutive commands of one client for one partition on another shard, and later their replies.
//
// The same object travels there and back and is then reused, so that a command that crosses threads
// normally allocates nothing.
#pragma once

#include <cstdint>

#include "server/client/call_options.h"
#include "server/client/output_queue.h"
#include "server/transaction/command_list.h"

namespace server {

class CommandRequest {
 public:
  virtual ~CommandRequest() = default;

  // Keeps small buffers. No reply may be outstanding.
  void Clear();

  uint32_t partition = 0;
  uint64_t connection = 0;   // The session that sent it,
  uint64_t reservation = 0;  // and the position of the replies in its output.
  CallOptions options;
  CommandList commands;
  OutputQueue replies;
  bool may_have_errors = false;  // If false, the session need not look at the replies.
};

}  // namespace server
