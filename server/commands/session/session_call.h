// What a session handler may see: PING, CLIENT, CONFIG, INFO, CLUSTER, MULTI ... run where the
// connection lives, on its shard's thread, and never touch a key.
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
};

// To a subcommand with too many arguments, or too few, where Redis has but this text.
inline void ReplySubcommandSyntaxError(SessionCall& call) {
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(call.args[1].substr(0, 128)) + "'. Try " +
                   commands::UpperName(call.args[0]) + " HELP.");
}

}  // namespace server
