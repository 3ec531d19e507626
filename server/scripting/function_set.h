// Function libraries as data: the source given to FUNCTION LOAD, and the functions that it
// registers. Libraries are immutable, and a change creates a new set.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <vector>

namespace server::scripting {

struct Function {
  std::string name;
  std::optional<std::string> description;
  uint32_t flags = 0;  // ScriptFlag
};

struct FunctionLibrary {
  std::string name;
  std::string code;
  std::vector<Function> functions;  // Sorted by name.
};
using FunctionLibraryPtr = std::shared_ptr<const FunctionLibrary>;

struct FunctionSet {
  std::map<std::string, FunctionLibraryPtr, std::less<>> libraries;

  size_t function_count() const;
  // Adds all libraries or none. Returns an error if a function name is taken, or if a library name
  // is taken and `replace` is false.
  std::string Add(const std::vector<FunctionLibraryPtr>& added, bool replace);
  // Whether there is such a library with the same code.
  bool Has(const FunctionLibrary& library) const;
};
using FunctionSetPtr = std::shared_ptr<const FunctionSet>;

// The first line of a library's code: "#!lua name=mylib".
struct LibraryHeader {
  std::string name;
  size_t size = 0;  // Excludes the line break.
};
tl::expected<LibraryHeader, std::string> ReadLibraryHeader(std::string_view code);

// Validates the name of a library or function.
bool IsFunctionName(std::string_view name);
inline constexpr std::string_view kBadFunctionName =
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least "
    "one character long";

}  // namespace server::scripting
