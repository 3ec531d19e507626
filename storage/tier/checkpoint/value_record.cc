#include "storage/tier/checkpoint/value_record.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "storage/tier/value_file.h"
#include "storage/types/hash.h"
#include "storage/types/set.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

// Returns 0 unless the payload is that of a hash table:  kind u8 | count varint | strings
size_t StringsPerMember(Type type, std::string_view payload) {
  if (type == Type::kSet) return payload.starts_with(static_cast<char>(Set::Kind::kTable)) ? 1 : 0;
  return type == Type::kHash && payload.starts_with(Hash::kTableKind) ? 2 : 0;
}

// Returns nullopt for any other payload than a well-formed hash table.
std::optional<std::string> WithSortedMembers(Type type, std::string_view payload) {
  const size_t strings = StringsPerMember(type, payload);
  if (strings == 0) return std::nullopt;
  std::string_view rest = payload.substr(1);
  if (!TakeVarint(rest)) return std::nullopt;
  std::string sorted(payload.substr(0, payload.size() - rest.size()));
  std::vector<std::string_view> members;
  while (!rest.empty()) {
    const std::string_view begin = rest;
    for (size_t i = 0; i < strings; ++i) {
      if (!TakeString(rest)) return std::nullopt;
    }
    members.push_back(begin.substr(0, begin.size() - rest.size()));
  }
  std::ranges::sort(members);
  sorted.reserve(payload.size());
  for (const std::string_view member : members) sorted += member;
  return sorted;
}

Location LocationInBlocks(Type type, std::string_view payload) {
  BlockPacker blocks(static_cast<char>(type));
  std::string unused;
  for (size_t at = 0; at < payload.size(); at += kHugeValueBytes) {
    blocks.Add(payload.substr(at, kHugeValueBytes), unused);
    unused.clear();
  }
  return blocks.Finish(unused);
}

}  // namespace

Location PackRecord(Type type, std::string_view payload, std::string& out) {
  const std::optional<std::string> sorted = WithSortedMembers(type, payload);
  return PackValue(static_cast<char>(type), sorted ? *sorted : payload, out);
}

bool HasRecordLike(const Location& record, Type type, std::string_view payload) {
  if (!record.has_blocks && payload.size() >= kHugeValueBytes) return false;
  std::string unused;
  const Location own =
      record.has_blocks ? LocationInBlocks(type, payload) : PackRecord(type, payload, unused);
  return own.size() == record.size() && own.checksum == record.checksum;
}

}  // namespace storage
