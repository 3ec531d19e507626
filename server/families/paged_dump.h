// The part of SCANDUMP and LOADCHUNK that Bloom and cuckoo filters share. A dump is a header with
// the iterator 1, then pieces of the tables. A piece's iterator is 1 more than the offset of its
// end in the concatenation of all tables.
#pragma once

#include <cstdint>
#include <string_view>

#include "server/call/call.h"
#include "server/families/paged_value.h"

namespace server {

inline constexpr int64_t kDumpHeaderIterator = 1;

inline void ReplyDumpPiece(Call& call, int64_t iterator, std::string_view bytes) {
  call.reply.Array(2);
  call.reply.Integer(iterator);
  call.reply.Bulk(bytes);
}

// Replies with the piece that follows `iterator`. At the end, returns false and does not reply.
inline bool ReplyNextDumpPiece(Call& call, const PagedValue& value, int64_t iterator) {
  constexpr size_t kPieceBytesMax = 1 << 20;
  const auto from = value.tables().Locate(static_cast<uint64_t>(iterator) - 1, 1);
  if (!from) return false;
  const std::string piece = value.tables().Read(*from, kPieceBytesMax);
  ReplyDumpPiece(call, iterator + static_cast<int64_t>(piece.size()), piece);
  return true;
}

// Writes the piece and logs the command. Returns false if the piece is not within a table.
inline bool LoadDumpPiece(Call& call, storage::Item* item, const storage::HashedKey& key,
                          int64_t iterator, std::string_view piece) {
  if (piece.empty() || iterator <= static_cast<int64_t>(piece.size())) return false;
  auto& value = static_cast<PagedValue&>(item->family());
  const auto to =
      value.tables().Locate(static_cast<uint64_t>(iterator) - 1 - piece.size(), piece.size());
  if (!to) return false;
  const Change change(call, item, key);
  value.Write(*to, piece);
  call.LogAsIs();
  return true;
}

}  // namespace server
