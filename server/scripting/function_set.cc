#include "server/scripting/function_set.h"

#include <algorithm>
#include <set>

#include "base/ascii.h"
#include "resp/split_args.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "storage/rdb/payload.h"
#include "storage/rdb/reader.h"
#include "storage/rdb/writer.h"

namespace server::scripting {
namespace {

std::unexpected<std::string> Fault(std::string what) { return std::unexpected(std::move(what)); }

constexpr uint8_t kLibrary = 245;

}  // namespace

size_t FunctionSet::function_count() const {
  size_t count = 0;
  for (const auto& [name, library] : libraries) count += library->functions.size();
  return count;
}

std::string FunctionSet::Add(const std::vector<FunctionLibraryPtr>& added, bool replace) {
  auto joined = libraries;
  for (const FunctionLibraryPtr& library : added) {
    if (!replace && libraries.contains(library->name)) {
      return "ERR Library " + library->name + " already exists";
    }
    joined.erase(library->name);
  }
  std::set<std::string> names;  // Function names are case-insensitive.
  for (const auto& [name, library] : joined) {
    for (const Function& function : library->functions) names.insert(base::ToLower(function.name));
  }
  for (const FunctionLibraryPtr& library : added) {
    for (const Function& function : library->functions) {
      if (!names.insert(base::ToLower(function.name)).second) {
        return "ERR Function " + function.name + " already exists";
      }
    }
    joined.emplace(library->name, library);
  }
  libraries = std::move(joined);
  return {};
}

bool FunctionSet::Has(const FunctionLibrary& library) const {
  const auto found = libraries.find(library.name);
  return found != libraries.end() && found->second->code == library.code;
}

bool IsFunctionName(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

std::expected<LibraryHeader, std::string> ReadLibraryHeader(std::string_view code) {
  if (!code.starts_with("#!")) return Fault("ERR Missing library metadata");
  const size_t end = code.find('\n');
  if (end == std::string_view::npos) return Fault("ERR Invalid library metadata");
  const std::optional<std::vector<std::string>> words = resp::SplitArgs(code.substr(0, end));
  if (!words || words->empty()) return Fault("ERR Invalid library metadata");

  std::optional<std::string> name;
  for (size_t i = 1; i < words->size(); ++i) {
    const std::string& word = (*words)[i];
    constexpr std::string_view kName = "name=";
    if (!commands::EqualsIgnoreCase(std::string_view(word).substr(0, kName.size()), kName)) {
      return Fault("ERR Invalid metadata value given: " + word);
    }
    if (name) return Fault("ERR Invalid metadata value, name argument was given multiple times");
    name = word.substr(kName.size());
  }
  if (!name) return Fault("ERR Library name was not given");
  if (!IsFunctionName(*name)) return Fault(std::string(kBadFunctionName));
  const std::string engine = words->front().substr(2);
  if (!commands::EqualsIgnoreCase(engine, "lua")) {
    return Fault("ERR Engine '" + engine + "' not found");
  }
  return LibraryHeader{.name = *name, .size = end};
}

std::string EncodeFunctions(const FunctionSet& functions) {
  std::string payload;
  for (const auto& [name, library] : functions.libraries) {
    payload.push_back(static_cast<char>(kLibrary));
    storage::rdb::AppendString(payload, library->code);
  }
  storage::rdb::SealPayload(payload);
  return payload;
}

std::expected<std::vector<std::string>, std::string> DecodeFunctions(std::string_view payload,
                                                                     base::BudgetRef budget) {
  const auto opened = storage::rdb::OpenPayload(payload);
  if (!opened) {
    return std::unexpected(std::string("ERR DUMP payload version or checksum are wrong"));
  }
  std::vector<std::string> codes;
  storage::rdb::Reader reader(opened->value);
  reader.set_budget(budget, base::MemoryUse::kWork);
  while (!reader.rest().empty()) {
    if (reader.Take<uint8_t>() != kLibrary) {
      return std::unexpected(std::string("ERR given type is not a function"));
    }
    codes.push_back(reader.TakeString());
    if (reader.lacks_memory()) return std::unexpected(std::string(commands::kNoMemoryForCommand));
    if (!reader.ok()) return std::unexpected(std::string("ERR Failed loading library payload"));
  }
  return codes;
}

}  // namespace server::scripting
