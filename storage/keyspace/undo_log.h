// Takes back changes to a keyspace, in time and memory proportional to the changes.
//
// It covers every change from its construction to its destruction, in all databases and the ledger.
// A keyspace has at most one at a time. A checkpoint or a digest walk may be in progress.
//
// A value that is deleted or overwritten is kept. A packed one is copied before its first change,
// which costs about as much as the change. A large one journals its elements. Once the log can
// restore a key as a whole, the key's item is marked as covered and its changes are not recorded.
//
// Database reports the changes, and attaches the journal between BeginChange and EndChange, so
// command handlers need no code for undo. The test "undo: random commands leave no trace, and kept
// ones are as without the log" runs every write command.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <memory_resource>

#include "base/memory_budget.h"
#include "storage/keyspace/keyspace.h"
#include "storage/types/journal.h"

namespace storage {

class UndoLog {
 public:
  explicit UndoLog(Keyspace& keyspace);  // Allocates nothing.
  ~UndoLog();                            // Keeps the changes that were not undone.
  UndoLog(const UndoLog&) = delete;
  UndoLog& operator=(const UndoLog&) = delete;

  static UndoLog* Of(const Keyspace& keyspace) { return keyspace.state_.undo; }  // May be null.

  // Holds `bytes` more for what Undo will allocate, until the changes are undone or kept. The
  // budget must last as long. A full store must be able to remove data, so this may pass the limit.
  [[nodiscard]] bool Reserve(base::BudgetRef budget, size_t bytes);

  bool empty() const { return steps_.empty(); }  // True if there is nothing to undo.
  // Whether a step needs the very buffers or blocks of some value of this type. Those for hashes
  // and sets only name members.
  bool RefersInto(Type type) const { return (referred_types_ >> static_cast<int>(type) & 1) != 0; }
  // Restores the state at construction, and goes on recording. It invalidates pointers to items.
  // The observer is not called: it has heard of each of these keys before its change. The tables
  // and blocks of a large value may keep another capacity than they had.
  void Undo();

 private:
  friend class Database;
  friend class Keyspace;

  struct Key {
    Database* database;
    HashedKey name;
  };

  // Database and Keyspace report their changes here, after they have marked the item dirty.
  void OnAdded(Database& database, const HashedKey& key, Item& item);
  // Takes an item that has left its table. Returns false if it is not needed.
  bool Take(Database& database, uint64_t hash, Item* item);
  // The item is about to get another key, database or expiry.
  void BeforeMove(const Key& from, const Key& to, Item& item);
  // Returns true if the log has taken the string's buffer, which the write outgrows.
  bool BeforeWrite(const Key& key, Item& item, size_t offset, size_t size);
  void BeforeNote(const Key& key, Item& item);
  void BeginChange(const Key& key, Item& item);
  static void EndChange(Item& item);
  // `table` is about to take the items.
  void BeforeClear(Database& database, const std::shared_ptr<Table>& table);
  void BeforeSwap(Database& database, Database& other);

  Key Copy(const Key& key);
  void Cover(const Key& key, Item& item);
  void CoverBy(Item* copy, const Key& key, Item& item);
  void Uncover();
  template <typename Value>
  void Attach(const Key& key, Item& item, Value& (Item::*value_of)());
  void RecordChangesOf(Database& database);

  Keyspace& keyspace_;
  KeyspaceState& state_;
  const uint64_t changes_;
  unsigned referred_types_ = 0;
  size_t needed_bytes_ = 0;  // By Undo.
  base::Reservation reserved_;
  std::array<std::byte, 2048> buffer_;  // Enough for a few commands.
  std::pmr::monotonic_buffer_resource arena_{buffer_.data(), buffer_.size()};
  Journal<Keyspace> steps_{arena_};
  Journal<Keyspace> marks_{arena_};  // Each step clears the mark of a covered item.
  // These free what the steps would put back. They run last, since steps may use a value's memory.
  Journal<Keyspace> disposals_{arena_};
};

}  // namespace storage
