// Distinct strings: sorted integers, then packed, then a hash table.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/types/encode_parts.h"
#include "storage/types/intset.h"
#include "storage/types/member_table.h"
#include "storage/types/packed.h"
#include "storage/types/record_sizes.h"
#include "storage/types/thresholds.h"
#include "storage/types/value_view.h"

namespace storage {

class TableView;
template <typename Value>
class Journal;

class Set {
 public:
  enum class Kind : uint8_t { kIntegers = 0, kPacked = 1, kTable = 2 };  // Stored.

  explicit Set(uint64_t seed = 0);  // Seeds the hash table.
  ~Set();
  Set(const Set&) = delete;
  Set& operator=(const Set&) = delete;

  // Chooses the encoding as Redis does before it adds `count` members, beginning with `first`.
  void Expect(std::string_view first, size_t count, const Thresholds& thresholds);
  // True if it is new.
  bool Add(std::string_view member, const Thresholds& thresholds = kDefaultThresholds);
  bool Remove(std::string_view member);  // True if it was there.
  bool Contains(std::string_view member) const;
  // Picks a member uniformly. The set must not be empty. The view is valid until the next change.
  // An integer's digits are written into `buffer`.
  std::string_view Random(uint64_t random, IntegerBuffer& buffer) const;
  size_t size() const;
  // The view lives until `visit` returns.
  void ForEach(base::FunctionRef<void(std::string_view)> visit) const;
  // As Database::Scan. A set in a compact encoding is visited whole.
  uint64_t Scan(uint64_t cursor, size_t count,
                base::FunctionRef<void(std::string_view)> visit) const;
  size_t memory_bytes() const;                            // O(1), without the object itself.
  size_t longest_record_bytes() const;                    // See RecordSizes. It must not be packed.
  bool packed() const { return kind() != Kind::kTable; }  // As integers or as strings.
  const char* encoding() const;
  std::unique_ptr<Set> ClonePacked() const;  // The set must be packed.
  void ConvertToTable();                     // Requires packed().
  // See ItemHead::value_address.
  const void* address() const { return packed() ? nullptr : full_.tagged(); }
  // See journal.h. The set must not be packed.
  void set_journal(Journal<Set>* journal) { full_->journal = journal; }

  uint64_t Defragment(uint64_t cursor, Mover& mover);  // See mover.h.

  // Appends the complete state for a checkpoint.
  void EncodeTo(std::string& out) const { EncodeAllParts(*this, out); }
  uint64_t EncodePart(uint64_t cursor, std::string& out) const;  // See encode_parts.h.
  std::unique_ptr<ValueView> OpenView() const;                   // Requires !packed().
  // Returns null for malformed input, and for the unpacked encoding, which ValueParser reads.
  static std::unique_ptr<Set> DecodePacked(std::string_view bytes, uint64_t seed = 0);

 private:
  struct Full {
    explicit Full(uint64_t seed) : table(seed, 0) {}
    MemberTable table;
    RecordSizes<> nodes;
    Journal<Set>* journal = nullptr;
    ViewList<TableView> views;
  };

  Kind kind() const {
    if (TagOf(this) == WordTag::kFull) return Kind::kTable;
    return TagOf(this) == WordTag::kPacked ? Kind::kPacked : Kind::kIntegers;
  }
  uint32_t seed() const { return kind() == Kind::kPacked ? packed_.seed() : integers_.seed(); }
  void DestroyContents();
  void BecomePacked(Packed packed);

  Packed::Position FindPacked(std::string_view member) const;  // Null if not there.
  bool AddToTable(std::string_view member);
  bool DecodeIntegers(std::string_view bytes, uint64_t count);
  // Converts an integer set to an encoding that can also hold `member`.
  void ConvertFor(std::string_view member, const Thresholds& thresholds);

  // A keyspace may hold millions of small sets, so an Item embeds this word.
  union {
    IntSet integers_;
    Packed packed_;
    FullPointer<Full> full_;
  };
};

}  // namespace storage
