#include "server/commands/docs/help.h"

#include <string>

#include "base/ascii.h"
#include "server/call/command_names.h"
#include "server/commands/docs/argument_doc.h"
#include "server/commands/docs/command_doc.h"
#include "server/commands/session/session_call.h"

namespace server::commands {
namespace {}  // namespace

void Help(SessionCall& call) {
  const Command& container = *FindCommand(NameOf(call.command));
  call.reply.Array(1 + 2 * container.subcommands.size());
  call.reply.Simple(base::ToUpper(container.name) + " <subcommand>, one of:");
  for (const Command& row : container.subcommands) {
    const std::string name = base::ToUpper(row.name.substr(container.name.size() + 1));
    const std::string arguments = FormatArgumentDocs(ParseArgumentDocs(DocOf(row.name).arguments));
    call.reply.Simple(arguments.empty() ? name : name + " " + arguments);
    call.reply.Simple("    " + std::string(row.summary) + ".");
  }
}

}  // namespace server::commands
