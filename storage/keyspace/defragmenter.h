// Walks a keyspace in small steps between commands, and offers its items, values and tables to a
// Mover. Nothing changes but addresses, so no key becomes dirty and no observer is told.
//
// It holds no pointer between two steps. The keyspace may change meanwhile, or be another one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tag_index.h"
#include "storage/types/mover.h"

namespace storage {

class Defragmenter {
 public:
  // A running capture may keep the address of an item of this size, so only its value moves.
  static constexpr size_t kPinnedBytes = 256 << 10;

  // Works for a few microseconds. Returns false once the walk has ended. Invalidates all pointers
  // to items and views of values.
  bool Step(Keyspace& keyspace, Mover& mover);

 private:
  // A collection that needs more steps.
  struct Unfinished {
    std::string key;
    uint64_t cursor = 0;
  };

  void StepInTable(Database& database, Mover& mover);
  void MoveItem(Database& database, const Table::SlotRef& ref, Mover& mover);
  static uint64_t MoveValue(const KeyspaceState& state, Item& item, uint64_t cursor, Mover& mover);

  int database_ = 0;
  size_t table_ = 0;  // The keys come first, then the tables of deadlines.
  uint64_t position_ = 0;
  std::optional<TagIndex::Pair> tags_ = TagIndex::Pair();  // The index of tags comes last.
  std::vector<Unfinished> unfinished_;                     // In `database_`.
};

}  // namespace storage
