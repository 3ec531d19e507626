// loomcache-admin: shows and changes a server or a cluster (docs/operate/admin.md).
#include <algorithm>
#include <csignal>
#include <string>
#include <vector>

#include "tools/administration/activity.h"
#include "tools/administration/changes.h"
#include "tools/administration/frame/context.h"
#include "tools/administration/frame/table.h"
#include "tools/administration/keys.h"
#include "tools/administration/reports.h"
#include "tools/backup/subcommands.h"
#include "tools/standby/subcommands.h"

namespace administration {
namespace {

std::vector<Subcommand> AllCommands() {
  std::vector<Subcommand> commands;
  for (const auto rows : {ReportCommands(), ActivityCommands(), ChangeCommands(), KeyCommands(),
                          backup::Subcommands(), standby::Subcommands()}) {
    commands.insert(commands.end(), rows.begin(), rows.end());
  }
  return commands;
}

// The completion scripts read these tables: a row begins with two spaces and its name.
std::string Help(const Subcommand* command, std::span<const Subcommand> commands) {
  const auto row = [](std::string_view name, std::string_view value, std::string_view help) {
    return std::vector{"  " + std::string(name) + " " + std::string(value), std::string(help)};
  };
  std::string text = "Usage: loomcache-admin [OPTIONS] ";
  Table options({"Options:", ""});
  if (command == nullptr) {
    Table list({"Commands:", ""});
    for (const Subcommand& each : commands) list.Add(row(each.name, each.operands, each.summary));
    text += "COMMAND [ARGUMENTS]\n\n" + list.Text();
  } else {
    text.append(command->name).append(" ").append(command->operands).append("\n\n");
    text.append(command->summary).append(".\n").append(command->description).append("\n");
  }
  for (const auto rows :
       {command ? command->options : std::span<const Option>(), CommonOptions()}) {
    for (const Option& each : rows)
      options.Add(row("--" + std::string(each.name), each.value, each.help));
  }
  return text + "\n" + options.Text() +
         "\nNODE is a name or an id from `loomcache-admin status`. See man loomcache-admin.\n";
}

int Run(std::span<const std::string_view> words) {
  const std::vector<Subcommand> commands = AllCommands();
  Arguments arguments;
  Status status = ParseArguments(words, commands, arguments);
  // Parsing stops at a mistake, which may come before --json.
  const bool json = status ? arguments.Has("json") : std::ranges::count(words, "--json") != 0;
  Terminal terminal({.json = json, .yes = arguments.Has("yes")});
  if (status && arguments.Has("version")) {
    std::puts("loomcache-admin " LOOM_ADMIN_VERSION);
    return 0;
  }
  if (status && (arguments.Has("help") || arguments.command == nullptr)) {
    const bool is_asked_for = arguments.Has("help");
    std::fputs(Help(arguments.command, commands).c_str(), is_asked_for ? stdout : stderr);
    return is_asked_for ? 0 : static_cast<int>(Failure::Kind::kUsage);
  }
  Connector connector(terminal);
  Context context{arguments, terminal, connector};
  if (status) status = connector.Configure(arguments);
  if (status) status = arguments.command->run(context);
  if (status) return context.exit_code;
  terminal.PrintFailure(status.error());
  const bool is_check = arguments.command != nullptr && arguments.command->name == "check";
  return is_check ? kCheckUnknown : static_cast<int>(status.error().kind);
}

}  // namespace
}  // namespace administration

int main(int count, char** words) {
  std::signal(SIGPIPE, SIG_IGN);
  return administration::Run(std::vector<std::string_view>(words + 1, words + count));
}
