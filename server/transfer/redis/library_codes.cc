#include "server/transfer/redis/library_codes.h"

#include "base/ascii.h"
#include "server/scripting/function_set.h"

namespace server {
namespace {

std::string AddLibraryCode(std::string_view code, LibraryCodes& libraries) {
  const auto header = scripting::ReadLibraryHeader(code);
  if (!header) return header.error();
  libraries[header->name] = code;
  return {};
}

std::string RestoreLibraryCodes(std::string_view payload, bool flushes, LibraryCodes& libraries) {
  const auto codes = scripting::DecodeFunctions(payload, base::kUnlimitedMemory);
  if (!codes) return codes.error();
  LibraryCodes restored;
  for (const std::string& code : *codes) {
    if (std::string error = AddLibraryCode(code, restored); !error.empty()) return error;
  }
  if (!flushes) restored.merge(libraries);
  libraries = std::move(restored);
  return {};
}

}  // namespace

std::string ApplyFunctionCommand(std::span<const std::string_view> args, LibraryCodes& libraries) {
  const auto has = [&](size_t index, std::string_view word) {
    return index < args.size() && base::EqualsIgnoreCase(args[index], word);
  };
  if (has(1, "load") && args.size() >= 3) return AddLibraryCode(args.back(), libraries);
  if (has(1, "restore") && args.size() >= 3) {
    return RestoreLibraryCodes(args[2], has(3, "flush"), libraries);
  }
  if (has(1, "delete") && args.size() == 3) {
    libraries.erase(std::string(args[2]));
  } else if (has(1, "flush")) {
    libraries.clear();
  } else {
    return "ERR unknown subcommand or wrong number of arguments for FUNCTION";
  }
  return {};
}

}  // namespace server
