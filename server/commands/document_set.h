// The documents that all nodes share, and changes to them. See server/cluster/documents.h.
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

  const Document* Find(std::string_view name) const {  // Null if absent.
    const auto found = all.find(name);
    return found == all.end() ? nullptr : &found->second;
  }
};
using DocumentsPtr = std::shared_ptr<const DocumentSet>;

struct DocumentChange {
  std::string name;                  // Not empty.
  std::optional<std::string> bytes;  // Nullopt deletes the document.
};
// Zero or more changes to apply atomically, or the text of an error reply.
using DocumentChanges = tl::expected<std::vector<DocumentChange>, std::string>;
// Computes changes from the current documents. It runs on the home shard's thread, possibly more
// than once, so it must have no side effects.
using DocumentEdit = std::function<DocumentChanges(const DocumentSet& present)>;

}  // namespace server
