// The definitions that all nodes share, and changes to them. See server/cluster/definitions.h.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace server {

inline constexpr std::string_view kUserDefinitions = "acl/";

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
  std::vector<std::string> NamesWith(std::string_view prefix) const {
    std::vector<std::string> names;
    for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix); ++at)
      names.push_back(at->first);
    return names;
  }
};
using DefinitionsPtr = std::shared_ptr<const DefinitionSet>;

// A node's current definitions, for all its threads.
class SharedDefinitions {
 public:
  DefinitionsPtr Get() const {
    const std::lock_guard lock(mutex_);
    return all_;
  }
  void Set(DefinitionsPtr all) {
    const std::lock_guard lock(mutex_);
    all_.swap(all);
  }

 private:
  mutable std::mutex mutex_;
  DefinitionsPtr all_ = std::make_shared<DefinitionSet>();
};

struct DefinitionChange {
  std::string name;                  // Not empty.
  std::optional<std::string> bytes;  // Nullopt deletes the definition.
};
// Zero or more changes to apply atomically, or the text of an error reply.
using DefinitionChanges = std::expected<std::vector<DefinitionChange>, std::string>;
// Computes changes from the current definitions. It runs on the home shard's thread, possibly more
// than once, so it must have no side effects.
using DefinitionEdit = std::function<DefinitionChanges(const DefinitionSet& present)>;

}  // namespace server
