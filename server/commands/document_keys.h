// Internal commands that keep named documents in one hash of the control group; see
// server/cluster/documents.h. They are ordinary commands on an ordinary key, so they are forwarded,
// gated and replicated like any other. They log HSET and HDEL, which every version knows.
//
//   documents.read   key since
//   documents.change key expected ("put" name bytes | "delete" name)...
//   documents.restore key documents
//
// The hash has one field per document, with the value "<revision> <bytes>". The field "" holds the
// newest revision, which each change increments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/command.h"

namespace server::commands {

void DocumentsRead(Call& call);
void DocumentsChange(Call& call);
void DocumentsRestore(Call& call);

// clang-format off
inline constexpr Command kDocumentCommands[] = {
    // Replies with all documents in one bulk string (EncodeDocuments), or null if none is newer
    // than `since`. Only the newer documents include their bytes. If `since` is ahead of the
    // group, which has then lost changes, replies with the group's revision.
    {"documents.read", 3, kRead | kInternal, {1, 1, 1}, DocumentsRead, nullptr,
     "generic", "7.0.0", "Internal: reads the documents that all nodes share"},
    // Replies with the new revision. If `expected` is not current, changes nothing and replies 0.
    {"documents.change", -5, kWrite | kInternal, {1, 1, 1}, DocumentsChange, nullptr,
     "generic", "7.0.0", "Internal: changes the documents that all nodes share"},
    // Replaces all documents with a node's copy (EncodeDocuments) if that is newer.
    {"documents.restore", 3, kWrite | kInternal, {1, 1, 1}, DocumentsRestore, nullptr,
     "generic", "7.0.0", "Internal: restores the documents that all nodes share"},
};
// clang-format on

struct DocumentRow {
  std::string name;
  uint64_t revision = 0;             // The revision that last changed the document.
  std::optional<std::string> bytes;  // Omitted if the reader already has them.
  bool operator==(const DocumentRow&) const = default;
};
struct DocumentRows {
  uint64_t revision = 0;
  std::vector<DocumentRow> rows;
  bool operator==(const DocumentRows&) const = default;
};

std::string EncodeDocuments(const DocumentRows& documents);
// Returns nullopt for malformed input.
std::optional<DocumentRows> DecodeDocuments(std::string_view bytes);

}  // namespace server::commands
