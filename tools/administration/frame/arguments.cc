#include "tools/administration/frame/arguments.h"

#include "base/parse_number.h"
#include "tools/administration/frame/text.h"

namespace administration {
namespace {

constexpr Option kCommonOptions[] = {
    {"address", "ADDRESS", "-a: host:port or URL of any node (default 127.0.0.1:6379)"},
    {"user", "NAME", "the ACL user"},
    {"password-file", "FILE", "read the password here, instead of LOOMADMIN_PASSWORD"},
    {"tls", "", "connect with TLS"},
    {"cacert", "FILE", "trust these authorities, instead of the system's"},
    {"cert", "FILE", "the client's certificate"},
    {"key", "FILE", "the key of the client's certificate"},
    {"sni", "NAME", "the name to expect in the server's certificate"},
    {"timeout", "SECONDS", "the limit for connecting and for each reply (default 10)"},
    {"json", "", "print JSON, also for errors"},
    {"yes", "", "-y: confirm dangerous steps"},
    {"help", "", "-h: show the help"},
    {"version", "", "show the version"},
};

std::unexpected<Failure> Misuse(std::string message) {
  return Fail(std::move(message), Failure::Kind::kUsage);
}

Result<const Option*> FindOption(std::string_view word, const Subcommand* command) {
  if (word == "-a") word = "--address";
  if (word == "-y") word = "--yes";
  // redis-cli takes a host after -h. Printing the help instead would let a script pass unchecked.
  if (word == "-h" && command == nullptr) word = "--help";
  std::vector<std::string> names;
  for (const auto options : {CommonOptions(), command ? command->options : CommonOptions()}) {
    for (const Option& option : options) {
      if (names.emplace_back("--" + std::string(option.name)) == word) return &option;
    }
  }
  std::string hint = Suggestion(word, names);
  if (word == "-p" || word == "--port" || word == "--host") hint = " Use --address HOST:PORT.";
  if (word == "-h") hint = " Use --address HOST:PORT, or --help.";
  if (word == "--password" || word == "--pass")
    hint = " Other users can read a command line. Use --password-file or LOOMADMIN_PASSWORD.";
  return Misuse("Unknown option " + std::string(word) + "." + hint);
}

Result<const Subcommand*> FindSubcommand(std::string_view word,
                                         std::span<const Subcommand> commands) {
  std::vector<std::string> names;
  for (const Subcommand& command : commands) {
    if (names.emplace_back(command.name) == word) return &command;
  }
  const std::string hint = Suggestion(word, names);
  return Misuse("Unknown command " + std::string(word) + "." +
                (hint.empty() ? " The commands are " + Join(names) + "." : hint));
}

// Takes the option at words[i], and advances `i` past a separate value.
Status TakeOption(std::span<const std::string_view> words, size_t& i, Arguments& arguments) {
  const size_t equals = words[i].find('=');
  const std::string name(words[i].substr(0, equals));
  const Result<const Option*> option = FindOption(name, arguments.command);
  if (!option) return std::unexpected(option.error());
  // Another option's last value counts, but a second pattern looks as if it added to the first.
  if (name == "--match" && arguments.Has("match")) return Misuse("--match can be given only once.");
  std::string& value = arguments.options[std::string((*option)->name)];
  if (equals != std::string_view::npos) {
    if ((*option)->value.empty()) return Misuse(name + " takes no value.");
    value = words[i].substr(equals + 1);
  } else if (!(*option)->value.empty()) {
    if (++i == words.size()) return Misuse(name + " needs " + std::string((*option)->value) + ".");
    value = words[i];
  }
  return {};
}

}  // namespace

std::span<const Option> CommonOptions() { return kCommonOptions; }

Result<int64_t> NumberIn(std::string_view what, std::string_view text, int64_t min, int64_t max) {
  const std::optional<int64_t> number = base::ParseNumber<int64_t>(text);
  if (number && *number >= min && *number <= max) return *number;
  return Misuse(std::string(what) + " must be a whole number from " + std::to_string(min) + " to " +
                std::to_string(max) + ", not '" + std::string(text) + "'.");
}

std::optional<std::string> Arguments::Text(std::string_view name) const {
  const auto found = options.find(name);
  if (found == options.end()) return std::nullopt;
  return found->second;
}

Result<int64_t> Arguments::Number(std::string_view name, int64_t min, int64_t max,
                                  int64_t fallback) const {
  const std::optional<std::string> text = Text(name);
  if (!text) return fallback;
  return NumberIn("--" + std::string(name), *text, min, max);
}

Status ParseArguments(std::span<const std::string_view> words, std::span<const Subcommand> commands,
                      Arguments& arguments) {
  bool options_ended = false;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (!options_ended && word == "--") {
      options_ended = true;
    } else if (!options_ended && word.size() > 1 && word.front() == '-') {
      if (Status taken = TakeOption(words, i, arguments); !taken) return taken;
    } else if (arguments.command != nullptr) {
      arguments.operands.emplace_back(word);
    } else if (word == "help") {
      arguments.options["help"];
    } else {
      const Result<const Subcommand*> command = FindSubcommand(word, commands);
      if (!command) return std::unexpected(command.error());
      arguments.command = *command;
    }
  }
  const Subcommand* const command = arguments.command;
  if (command == nullptr || arguments.Has("help")) return {};
  const size_t count = arguments.operands.size();
  if (count >= command->operands_min && count <= command->operands_max) return {};
  return Misuse("Wrong number of arguments. Usage: loomcache-admin " + std::string(command->name) +
                " [OPTIONS] " + std::string(command->operands));
}

}  // namespace administration
