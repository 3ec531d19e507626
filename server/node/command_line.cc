#include "server/node/command_line.h"

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

#include "server/platform/config/secrets.h"

namespace server {
namespace {

// The mask must fit in place of the secret, and must not reveal the length of a real one.
std::string Hidden(size_t size) { return std::string(std::min<size_t>(size, 3), '*'); }

}  // namespace

std::vector<std::string> WithoutSecrets(std::vector<std::string> arguments) {
  bool is_secret = false;
  // As in ReadCommandLine, the argument after an option is a value even if it begins with "--".
  bool needs_value = false;
  for (std::string& argument : arguments) {
    if (std::exchange(needs_value, false) || !argument.starts_with("--")) {
      if (is_secret) argument = Hidden(argument.size());
      continue;
    }
    // Option and value may come in one argument.
    const size_t end = std::min(argument.find_first_of(" \t"), argument.size());
    const std::string_view option = std::string_view(argument).substr(0, end);
    is_secret = NamesSecret(option.substr(2));
    needs_value = end == argument.size() && option != "--save";
    if (is_secret && end < argument.size()) {
      argument = argument.substr(0, end + 1) + Hidden(argument.size() - end - 1);
    }
  }
  return arguments;
}

void HideSecrets(int argc, char** argv) {
  if (argc < 2) return;
  // The kernel stores the arguments contiguously, and /proc shows that memory.
  char* const begin = argv[1];
  char* end = begin;
  for (int i = 1; i < argc; ++i) {
    if (argv[i] != end) return;
    end += std::strlen(argv[i]) + 1;
  }
  std::string shown;
  for (const std::string& argument : WithoutSecrets({argv + 1, argv + argc})) {
    shown += argument;
    shown.push_back('\0');
  }
  shown.resize(static_cast<size_t>(end - begin), '\0');
  std::copy(shown.begin(), shown.end(), begin);
}

}  // namespace server
