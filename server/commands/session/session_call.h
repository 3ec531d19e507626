// The arguments of a session handler. Commands such as PING, CLIENT, CONFIG and MULTI run on the
// connection's thread, and never touch a key.
#pragma once

#include <span>
#include <string_view>

#include "resp/writer.h"
#include "server/call/replies.h"

namespace server {

class Session;
struct Services;
struct Command;

struct SessionCall {
  const Command& command;  // The row that was called; a subcommand's own row if it has one.
  std::span<const std::string_view> args;
  resp::Writer& reply;
  Session& session;
  Services& node;

  // See client_view.h.
  bool covers_cluster() const;  // The node forwards this client's commands.
  bool sees_one_redis() const;
  bool sees_cluster() const;
};

// Redis's error for a subcommand with the wrong number of optional arguments.
inline void ReplySubcommandSyntaxError(SessionCall& call) {
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(call.args[1].substr(0, 128)) + "'. Try " +
                   commands::UpperName(call.args[0]) + " HELP.");
}

// Scripts, functions and users stay in memory, in copies for each thread and node. Each kind may
// take 1 MiB, or an eighth of the free memory. Returns false after an error reply.
bool MayKeep(SessionCall& call, size_t total_bytes);

}  // namespace server
