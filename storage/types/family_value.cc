#include "storage/types/family_value.h"

#include <cassert>
#include <optional>
#include <vector>

#include "storage/types/varint.h"

namespace storage {

void FamilyValue::Digest(base::FunctionRef<void(std::string_view piece)> add) const {
  std::string piece;
  EncodeHead(piece);
  add(piece);
  for (size_t index = 0; index < chunk_count(); ++index) {
    piece.clear();
    EncodeChunk(index, piece);
    add(piece);
  }
}

FamilyValuePtr FamilyValue::Clone() const {
  std::string bytes;
  uint64_t cursor = 0;
  do {
    cursor = EncodeFamilyPart(*this, cursor, bytes);
  } while (cursor != 0);
  FamilyValuePtr clone = DecodeFamilyValue(bytes);
  assert(clone != nullptr);  // A type reads what it has written.
  return clone;
}

// A family's value, where each string has a varint size:
//   type name | head | each chunk
uint64_t EncodeFamilyPart(const FamilyValue& value, uint64_t cursor, std::string& out) {
  std::string piece;
  if (cursor == 0) {
    AppendString(out, value.type().name);
    value.EncodeHead(piece);
  } else {
    value.EncodeChunk(cursor - 1, piece);
  }
  AppendString(out, piece);
  return cursor < value.chunk_count() ? cursor + 1 : 0;
}

FamilyValuePtr DecodeFamilyValue(std::string_view bytes) {
  const std::optional<std::string_view> name = TakeString(bytes);
  const FamilyType* type = name ? FindFamilyType(*name) : nullptr;
  const std::optional<std::string_view> head = TakeString(bytes);
  if (type == nullptr || !head) return nullptr;
  std::vector<std::string_view> chunks;
  while (!bytes.empty()) {
    const std::optional<std::string_view> chunk = TakeString(bytes);
    if (!chunk) return nullptr;
    chunks.push_back(*chunk);
  }
  return type->decode(*head, chunks);
}

}  // namespace storage
