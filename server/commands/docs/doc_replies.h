// Writes the documentation table in the shapes of Redis 7.0's COMMAND DOCS and COMMAND INFO.
#pragma once

#include <string_view>

#include "resp/writer.h"
#include "server/call/command.h"
#include "server/commands/docs/command_doc.h"

namespace server::commands {

// The command's name, then its map.
void ReplyDocs(resp::Writer& reply, const Command& row);

void ReplyTips(resp::Writer& reply, const CommandDoc& doc);
void ReplyKeySpecs(resp::Writer& reply, const CommandDoc& doc);

// A set of the words of `flags`.
void ReplyDocFlags(resp::Writer& reply, std::string_view flags);

}  // namespace server::commands
