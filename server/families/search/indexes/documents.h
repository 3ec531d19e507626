// Gives the keys of a table their numbers, and knows which expires next. A new key gets the lowest
// free number, so the numbers stay dense.
#pragma once

#include <cstdint>
#include <deque>
#include <memory_resource>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "server/families/search/indexes/window.h"
#include "storage/types/counted_memory.h"
#include "storage/types/member_table.h"

namespace server::indexes {

inline constexpr int64_t kNoDeadline = INT64_MAX;

class Documents {
 public:
  Documents(storage::CountedMemory& memory, uint64_t seed);
  ~Documents();

  size_t size() const { return by_key_.size(); }
  Doc end() const { return static_cast<Doc>(entries_.size()); }  // All numbers are below it.
  uint64_t births() const { return births_; }
  size_t own_bytes() const { return by_key_.memory_bytes(); }  // The rest is in `memory`.

  std::optional<Doc> Find(std::string_view key) const;
  std::string_view key(Doc doc) const { return by_key_.KeyOf(entries_[doc].node); }
  uint64_t birth(Doc doc) const { return entries_[doc].birth; }  // births() before it was added.
  void Fill(Window& window) const { window.Assign(used_); }

  Doc Add(std::string_view key);  // The key must not be there.
  void Remove(Doc doc);

  void SetDeadline(Doc doc, int64_t at_ms);  // The first moment at which it is outdated.
  std::optional<Doc> NextDue(int64_t now_ms) const;
  int64_t first_deadline_ms() const {
    return by_deadline_.empty() ? kNoDeadline : by_deadline_.begin()->first;
  }

  // See storage/types/mover.h. It also passes each document that it has offered to `visit`.
  uint64_t Defragment(uint64_t cursor, storage::Mover& mover,
                      base::FunctionRef<void(Doc doc)> visit);

 private:
  struct Entry {
    char* node = nullptr;  // Doc | varint size | key. Null: the number is free.
    uint64_t birth = 0;
    int64_t deadline_ms = kNoDeadline;
  };

  Doc TakeNumber();
  void Free(char* node);

  storage::CountedMemory& memory_;  // It uses malloc, as a Mover does.
  storage::MemberTable by_key_;
  std::pmr::deque<Entry> entries_;
  std::pmr::vector<uint64_t> used_;  // A bit for each number.
  std::pmr::set<Doc> open_words_;    // Of `used_`: those that have a bit clear.
  std::pmr::set<std::pair<int64_t, Doc>> by_deadline_;
  uint64_t births_ = 0;
};

}  // namespace server::indexes
