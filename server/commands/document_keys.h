// Named documents in one hash of the control group: what server/cluster/documents.h asks its leader
// for. Ordinary commands on an ordinary key, so that they are forwarded, gated and replicated as
// any other; what they log is HSET and HDEL, which every version knows.
//
//   documents.read   key since
//   documents.change key expected ("put" name bytes | "delete" name)...
//
// The hash has a field for each document, "<revision> <bytes>", and the field "" for the newest
// revision of all: each change makes the next one.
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

// clang-format off
inline constexpr Command kDocumentCommands[] = {
    // EncodeDocuments of all, as one bulk string; those that are no newer than `since` without their
    // bytes. Null: nothing is newer.
    {"documents.read", 3, kRead, {1, 1, 1}, DocumentsRead, nullptr,
     "generic", "7.0.0", "Internal: reads the documents that all nodes share"},
    // The new revision; 0 if `expected` is not in force, and nothing was changed.
    {"documents.change", -5, kWrite, {1, 1, 1}, DocumentsChange, nullptr,
     "generic", "7.0.0", "Internal: changes the documents that all nodes share"},
};
// clang-format on

struct DocumentRow {
  std::string name;
  uint64_t revision = 0;             // That changed it last.
  std::optional<std::string> bytes;  // Left out: whoever asks has them.
  bool operator==(const DocumentRow&) const = default;
};
struct DocumentRows {
  uint64_t revision = 0;
  std::vector<DocumentRow> rows;
  bool operator==(const DocumentRows&) const = default;
};

std::string EncodeDocuments(const DocumentRows& documents);
// Nullopt for what is not sound; bytes from outside, so nothing is asserted.
std::optional<DocumentRows> DecodeDocuments(std::string_view bytes);

}  // namespace server::commands
