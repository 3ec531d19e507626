// The functions of Database that deal with notes.
#include <string>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/note_index.h"
#include "storage/keyspace/undo_log.h"

namespace storage {

void DeleteNoteIndex::operator()(NoteIndex* index) const { delete index; }

NoteIndex& Database::notes() {
  if (!notes_) notes_.reset(new NoteIndex(state_.hash_seed, index_, state_.table_bytes));
  return *notes_;
}

size_t Database::hidden_size() const { return notes_ ? notes_->hidden_count() : 0; }

KeyTally Database::Visible() const {
  KeyTally visible{size() - hidden_size(), expiring_size() - hidden_size()};
  visible.Subtract(foreign_);
  return visible;
}

size_t Database::table_bytes() const {
  return table_.memory_bytes() + expiring_.memory_bytes() + hashes_expiring_.memory_bytes() +
         droppable_.memory_bytes() + (notes_ ? notes_->memory_bytes() : 0) + key_index_bytes_;
}

Item* Database::Annotate(Item* item, const HashedKey& key, const Note& note) {
  Notify(key);
  return PutNote(item, key, PackFor(item, note));
}

Item* Database::Hide(const HashedKey& key, const Note& note) {
  Item* item = LookUp(key).item;
  const std::string packed = PackFor(item, note);
  assert(!packed.empty());
  if (item != nullptr && item->hidden() && (note.stale_ms != 0 || item->value_size() == 0)) {
    Notify(key);
  } else if (item != nullptr && note.stale_ms != 0) {
    item = SetExpiry(item, key, Item::kHiddenExpiry);
  } else {
    item = PutStringUntil(key, {}, Item::kHiddenExpiry);
  }
  return PutNote(item, key, packed);
}

uint64_t Database::ScanTagged(std::string_view tag, uint64_t cursor,
                              base::FunctionRef<bool(const ItemHead&)> visit) const {
  uint64_t next = 0;
  bool wants_more = true;
  const auto visit_hash = [&](uint64_t hash) {
    if (!wants_more) {
      next = hash;
      return false;
    }
    table_.ForEachLike(hash, [&](const Item& item) {
      if (table_.HashOf(&item) == hash && item.note().tags.Has(tag) && !visit(item))
        wants_more = false;
    });
    return true;
  };
  if (notes_) notes_->Scan(tag, cursor, visit_hash);
  return next;
}

// A lease keeps its serial for as long as it keeps its token.
std::string Database::PackFor(const Item* item, Note note) {
  if (note.lease.token == 0) return note.Pack();
  const KeyLease old = item != nullptr ? item->note().lease : KeyLease();
  note.lease.serial = old.token == note.lease.token ? old.serial : notes().NextSerial();
  return note.Pack();
}

Item* Database::PutNote(Item* item, const HashedKey& key, std::string_view packed) {
  if (packed == item->packed_note()) return item;
  const Table::SlotRef ref = table_.FindItem(key.hash, item);
  MarkDirty(ref, key.hash);
  if (state_.undo != nullptr) state_.undo->BeforeNote({this, key}, *item);
  if (item->has_note()) notes().Remove(key.hash, *item);
  const size_t bytes_before = item->memory_bytes();
  const bool expires = item->expires();
  Item* after = ItemFactory::WithNote(item, packed);
  AccountItems(after->memory_bytes(), bytes_before);
  if (after != item) {
    ref.Replace(after);
    OnMoved(key.hash, item, expires, after);
  }
  if (after->has_note()) notes().Add(key.hash, *after);
  return after;
}

// The item does not move.
void Database::EndLease(Item* item, const HashedKey& key) {
  Note note = item->note();
  if (note.lease.token == 0) return;
  note.lease = {};
  PutNote(item, key, note.Pack());
}

// The key is about to get another name or database.
void Database::BeforeLeaving(const HashedKey& key) {
  if (!notes_) return;
  Item* item = LookUp(key).item;
  EndLease(item, key);
  notes_->CountMove(item->note().tags);
}

}  // namespace storage
