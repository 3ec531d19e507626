// The documents that all nodes have, and what one may ask of them: see server/cluster/documents.h.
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

struct Document {
  std::string bytes;
  uint64_t revision = 0;  // Rises with each change of any document.
  bool operator==(const Document&) const = default;
};

struct DocumentSet {
  uint64_t revision = 0;
  std::map<std::string, Document, std::less<>> all;  // By name.

  const Document* Find(std::string_view name) const {  // Null: there is none.
    const auto found = all.find(name);
    return found == all.end() ? nullptr : &found->second;
  }
};
using DocumentsPtr = std::shared_ptr<const DocumentSet>;

struct DocumentChange {
  std::string name;                  // Not empty.
  std::optional<std::string> bytes;  // Nullopt: it is to be gone.
};
// All of them, or none; empty: nothing is to be done. Or why not: an error reply's text.
using DocumentChanges = tl::expected<std::vector<DocumentChange>, std::string>;
// Sees all there is, and says what to change. May run more than once, on the home shard's thread:
// nothing but its result counts.
using DocumentEdit = std::function<DocumentChanges(const DocumentSet& present)>;

}  // namespace server
