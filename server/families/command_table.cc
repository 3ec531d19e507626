// The lists of all families and commands, and a hash table of the commands' names that is built at
// compile time.
#include <algorithm>
#include <array>
#include <bit>
#include <cassert>

#include "server/api/definition_keys.h"
#include "server/call/command.h"
#include "server/call/numbers.h"
#include "server/commands/cache/cache.h"
#include "server/commands/command_info.h"
#include "server/commands/docs/command_doc.h"
#include "server/commands/functions.h"
#include "server/commands/hashes/hash_fields.h"
#include "server/commands/hashes/hashes.h"
#include "server/commands/http_keys.h"
#include "server/commands/keys/dump.h"
#include "server/commands/keys/expiry.h"
#include "server/commands/keys/generic.h"
#include "server/commands/keys/sort.h"
#include "server/commands/keys/staging.h"
#include "server/commands/keys/whole_keyspace.h"
#include "server/commands/lists/lists.h"
#include "server/commands/scripts.h"
#include "server/commands/session/session_commands.h"
#include "server/commands/sets/sets.h"
#include "server/commands/sorted_sets/geo.h"
#include "server/commands/sorted_sets/sorted_sets.h"
#include "server/commands/streams/streams.h"
#include "server/commands/strings/bitmaps.h"
#include "server/commands/strings/hyperloglogs.h"
#include "server/commands/strings/string_conditions.h"
#include "server/commands/strings/strings.h"
#include "server/families/json/family.h"
#include "server/families/search/family.h"
#include "server/families/sketches/bloom/family.h"
#include "server/families/sketches/count_min/family.h"
#include "server/families/sketches/cuckoo/family.h"
#include "server/families/sketches/t_digest/family.h"
#include "server/families/sketches/top_k/family.h"
#include "server/families/vectors/sets/family.h"
#include "storage/types/family_value.h"

namespace server {
namespace {

using namespace commands;  // NOLINT: the rows of the core commands, and nothing else.

constexpr const Family* kFamilies[] = {
    &bloom::kFamily,    &cuckoo::kFamily, &count_min::kFamily,   &top_k::kFamily,
    &t_digest::kFamily, &json::kFamily,   &vector_sets::kFamily, &search::kFamily,
};

constexpr std::span<const Command> kCoreRows[] = {
    kStringCommands,      kGenericCommands,  kExpiryCommands,    kWholeKeyspaceCommands,
    kHashCommands,        kListCommands,     kSetCommands,       kSortedSetCommands,
    kCommandCommands,     kSessionCommands,  kHttpCommands,      kBitmapCommands,
    kHyperLogLogCommands, kGeoCommands,      kDumpCommands,      kStagingCommands,
    kSortCommands,        kDatabaseCommands, kHashFieldCommands, kStringConditionCommands,
    kDefinitionCommands,  kScriptCommands,   kFunctionCommands,  kStreamCommands,
    kCacheCommands,
};

constexpr void ForEachRow(auto visit) {
  for (const std::span<const Command>& rows : kCoreRows) std::ranges::for_each(rows, visit);
  for (const Family* family : kFamilies) std::ranges::for_each(family->commands, visit);
}

constexpr size_t CountRows() {
  size_t count = 0;
  ForEachRow([&count](const Command&) { ++count; });
  return count;
}

constexpr size_t kRows = CountRows();

// The internal rows come last.
constexpr auto kAllRows = [] {
  std::array<const Command*, kRows> rows{};
  size_t next = 0;
  for (const bool internal : {false, true}) {
    ForEachRow([&](const Command& row) {
      if (IsInternal(row) == internal) rows[next++] = &row;
    });
  }
  return rows;
}();
constexpr auto kPublicRows = static_cast<size_t>(
    std::ranges::count_if(kAllRows, [](const Command* row) { return !IsInternal(*row); }));

// A unit test checks the handlers: with UBSan, GCC cannot compare their addresses at compile time.
constexpr bool WellFormed(const Command& row) {
  if (row.name.empty() || row.arity == 0 || row.summary.empty() || row.group.empty()) return false;
  if ((row.flags & kWrite) != 0 && (row.flags & kRead) != 0) return false;
  return std::all_of(row.subcommands.begin(), row.subcommands.end(), WellFormed);
}
static_assert(std::all_of(kAllRows.begin(), kAllRows.end(),
                          [](const Command* row) { return WellFormed(*row); }));

// A power of two, and large enough to keep probe sequences short.
constexpr size_t kBuckets = 2048;
static_assert(kRows * 2 < kBuckets);

// The first and the last four bytes of a name, in lower case. Together with its size, they are the
// whole of most names, so a lookup compares two numbers.
constexpr uint64_t EndsOf(std::string_view name) {
  const auto word_at = [name](size_t at) {
    return std::bit_cast<uint32_t>(std::array{name[at], name[at + 1], name[at + 2], name[at + 3]});
  };
  uint64_t ends = 0;
  if (name.size() >= 4) {
    ends = uint64_t{word_at(0)} << 32 | word_at(name.size() - 4);
  } else {
    for (const char c : name) ends = ends << 8 | static_cast<uint8_t>(c);
  }
  // The highest bit of a byte is set in `from_a` if it is at least 'A', and in `beyond_z` if it is
  // above 'Z'.
  constexpr uint64_t kEachByte = 0x0101010101010101;
  const uint64_t low_bits = ends & 0x7f * kEachByte;
  const uint64_t from_a = low_bits + (0x80 - 'A') * kEachByte;
  const uint64_t beyond_z = low_bits + (0x7f - 'Z') * kEachByte;
  return ends | (from_a & ~beyond_z & ~ends & 0x80 * kEachByte) >> 2;
}
static_assert(EndsOf("@AZ[`az{") == EndsOf("@az[`az{") && EndsOf("@[\xc1") != EndsOf("`{\xe1"));

constexpr size_t BucketOf(uint64_t ends) {
  return ends * 0x9E3779B97F4A7C15 >> (64 - std::countr_zero(kBuckets));
}

struct IndexedRow {
  uint64_t ends = 0;
  const Command* row = nullptr;  // Null in an empty bucket.
};

// Collisions use linear probing.
constexpr auto kIndex = [] {
  std::array<IndexedRow, kBuckets> index{};
  for (const Command* row : kAllRows) {
    size_t bucket = BucketOf(EndsOf(row->name));
    while (index[bucket].row != nullptr) bucket = (bucket + 1) % kBuckets;
    index[bucket] = {EndsOf(row->name), row};
  }
  return index;
}();

}  // namespace

const Command* FindCommand(std::string_view name) {
  const uint64_t ends = EndsOf(name);
  for (size_t at = BucketOf(ends); kIndex[at].row != nullptr; at = (at + 1) % kBuckets) {
    const Command* row = kIndex[at].row;
    if (kIndex[at].ends != ends || row->name.size() != name.size()) continue;
    if (name.size() <= sizeof ends || EqualsIgnoreCase(name, row->name)) return row;
  }
  return nullptr;
}

const Command* FindSubcommand(const Command& container, std::string_view name) {
  for (const Command& row : container.subcommands) {
    assert(row.name.starts_with(container.name));  // As in "config|get".
    if (EqualsIgnoreCase(name, row.name.substr(container.name.size() + 1))) return &row;
  }
  return nullptr;
}

// Only the last specification covers several keys. SORT's has its patterns in between.
bool MayChangeKey(const Command& command, size_t number) {
  const std::span<const commands::KeyDoc> specs = commands::DocOf(command.name).key_specs();
  if (command.Has(kKeyPatterns)) return number > 0;
  return specs.empty() || specs[std::min(number, specs.size() - 1)].writes();
}

std::span<const Command* const> AllCommands() { return kAllRows; }

std::span<const Command* const> PublicCommands() { return std::span(kAllRows).first(kPublicRows); }

std::span<const Family* const> AllFamilies() { return kFamilies; }

const Family* FamilyOf(const Command& row) {
  const auto* found = std::ranges::find(kFamilies, row.group, &Family::category);
  return found != std::end(kFamilies) ? *found : nullptr;
}

const Family& FamilyOf(const storage::FamilyType& type) {
  const auto* found = std::ranges::find_if(kFamilies, [&type](const Family* family) {
    return std::ranges::count(family->types, &type) != 0;
  });
  assert(found != std::end(kFamilies));  // A family lists all its types.
  return **found;
}

}  // namespace server

const storage::FamilyType* storage::FindFamilyType(std::string_view name) {
  for (const server::Family* family : server::AllFamilies()) {
    for (const FamilyType* type : family->types) {
      if (type->name == name) return type;
    }
  }
  return nullptr;
}
