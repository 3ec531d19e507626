// An ordered map from terms to sorted sets of numbers. A term exists while its set is not empty.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory_resource>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/families/search/indexes/window.h"
#include "storage/types/mover.h"

namespace server::indexes {

using TermId = uint32_t;
using Realm = uint16_t;  // Terms of different realms are unrelated.

// The set lies in short blocks, so that a change moves little.
class Postings {
 public:
  explicit Postings(std::pmr::memory_resource& memory) : blocks_(&memory) {}

  uint32_t size() const { return size_; }
  bool Contains(uint32_t member) const;
  void AddTo(Window& window) const;
  void AppendTo(std::vector<uint32_t>& members) const;

  void Insert(uint32_t member);  // It may be there.
  void Erase(uint32_t member);   // It must be there.
  void Defragment(storage::Mover& mover);

 private:
  using Block = std::pmr::vector<uint32_t>;

  size_t BlockOf(uint32_t member) const;

  std::pmr::vector<Block> blocks_;  // None is empty.
  uint32_t size_ = 0;
};

class Dictionary {
 public:
  explicit Dictionary(std::pmr::memory_resource& memory)
      : memory_(memory), terms_(&memory), by_id_(&memory), free_ids_(&memory) {}

  std::optional<TermId> Find(Realm realm, std::string_view text) const;
  std::optional<TermId> Seek(Realm realm, std::string_view text) const;  // The first not before it.
  std::string_view text(TermId id) const {
    return std::string_view(by_id_[id]->first).substr(sizeof(Realm));
  }
  Realm realm(TermId id) const;
  const Postings& postings(TermId id) const { return by_id_[id]->second.postings; }
  // Visits the terms that start with `prefix`. Returns false as soon as `visit` does.
  bool Scan(Realm realm, std::string_view prefix, base::FunctionRef<bool(TermId id)> visit) const;

  struct Added {
    TermId id;
    bool is_new;
  };
  Added Add(Realm realm, std::string_view text, uint32_t member);
  void Remove(TermId id, uint32_t member);

  // A term keeps one number for the caller.
  void Stamp(TermId id, uint64_t stamp) { by_id_[id]->second.stamp = stamp; }
  uint64_t stamp(TermId id) const { return by_id_[id]->second.stamp; }

  TermId end() const { return static_cast<TermId>(by_id_.size()); }  // All ids are below it.
  bool Exists(TermId id) const { return id < end() && by_id_[id] != terms_.end(); }
  void Defragment(TermId id, storage::Mover& mover);  // The term need not exist.

 private:
  struct Entry {
    TermId id;
    Postings postings;
    uint64_t stamp = 0;
  };
  using Terms = std::pmr::map<std::pmr::string, Entry, std::less<>>;  // By realm and text.

  std::pmr::memory_resource& memory_;
  Terms terms_;
  std::pmr::deque<Terms::iterator> by_id_;
  std::pmr::deque<TermId> free_ids_;
};

}  // namespace server::indexes
