// Data that is derived from the keys of one database, such as search indexes. The database owns it.
//
// It is told of a change before that happens, and not again if the change is undone. So it notes
// the key, and reads it once no command is running. Expiry, eviction and slot moves are changes
// too.
//
// Cache tags cannot use this interface, because the next command of the same script must see a
// changed tag.
#pragma once

#include <string_view>

namespace storage {

class Mover;

class KeyIndex {
 public:
  virtual ~KeyIndex() = default;  // It may run on any thread.
  virtual void OnChange(std::string_view key) = 0;
  // Eviction stops when enough is free, so it must see the key's share of the index go at once.
  virtual void BeforeEviction(std::string_view key) = 0;
  virtual void OnReplaced() = 0;  // All keys change: the database is cleared or swapped.
  // Offers its next few allocations (storage/types/mover.h). Returns false after the last one, and
  // then starts again.
  virtual bool Defragment(Mover& mover) = 0;
};

}  // namespace storage
