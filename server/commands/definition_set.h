// The definitions that all nodes share, and changes to them. See server/cluster/definitions.h.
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

namespace server {

struct Definition {
  std::string bytes;
  uint64_t revision = 0;  // Rises with each change of any definition.
  bool operator==(const Definition&) const = default;
};

struct DefinitionSet {
  uint64_t revision = 0;
  std::map<std::string, Definition, std::less<>> all;  // By name.

  const Definition* Find(std::string_view name) const {  // Null if absent.
    const auto found = all.find(name);
    return found == all.end() ? nullptr : &found->second;
  }
};
using DefinitionsPtr = std::shared_ptr<const DefinitionSet>;

struct DefinitionChange {
  std::string name;                  // Not empty.
  std::optional<std::string> bytes;  // Nullopt deletes the definition.
};
// Zero or more changes to apply atomically, or the text of an error reply.
using DefinitionChanges = tl::expected<std::vector<DefinitionChange>, std::string>;
// Computes changes from the current definitions. It runs on the home shard's thread, possibly more
// than once, so it must have no side effects.
using DefinitionEdit = std::function<DefinitionChanges(const DefinitionSet& present)>;

}  // namespace server
