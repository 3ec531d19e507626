// A map of fields to values: packed while small, a hash table above.
#pragma once

#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/types/encode_parts.h"
#include "storage/types/member_table.h"
#include "storage/types/packed_pairs.h"
#include "storage/types/record_sizes.h"
#include "storage/types/thresholds.h"
#include "storage/types/value_view.h"

namespace storage {

class FieldDeadlines;
class TableView;
template <typename Value>
class Journal;

class Hash {
 public:
  enum : char { kPackedKind = 0, kTableKind = 1, kDeadlinesKind = 2 };  // Stored.

  explicit Hash(uint64_t seed = 0);  // Seeds the hash table.
  ~Hash();
  Hash(Hash&& other) noexcept;  // `other` may only be destroyed afterwards.
  Hash(const Hash&) = delete;
  Hash& operator=(const Hash&) = delete;

  // Returns true if the field is new. Clears the field's deadline.
  bool Set(std::string_view field, std::string_view value,
           const Thresholds& thresholds = kDefaultThresholds);
  // Like Set, but keeps the field's deadline.
  bool SetKeepingDeadline(std::string_view field, std::string_view value,
                          const Thresholds& thresholds = kDefaultThresholds);
  bool Delete(std::string_view field);
  // The view is valid until the next change. A packed integer's digits are written into `buffer`.
  std::optional<std::string_view> Get(std::string_view field, IntegerBuffer& buffer) const;
  bool Contains(std::string_view field) const;
  size_t size() const { return packed() ? pairs().count() : full()->table.size(); }
  // The views live until `visit` returns.
  void ForEach(base::FunctionRef<void(std::string_view field, std::string_view value)> visit) const;
  // As Database::Scan. A packed hash is visited whole.
  uint64_t Scan(
      uint64_t cursor, size_t count,
      base::FunctionRef<void(std::string_view field, std::string_view value)> visit) const;
  // Visits one pair, each with the same probability. Must not be empty.
  void Random(uint64_t random,
              base::FunctionRef<void(std::string_view field, std::string_view value)> visit) const;

  // Returns the field's deadline in Unix milliseconds, if any. The class has no clock and expires
  // nothing. A hash with deadlines is always a table.
  std::optional<int64_t> Deadline(std::string_view field) const;
  void SetDeadline(std::string_view field, int64_t at_ms);  // The field must be there.
  bool ClearDeadline(std::string_view field);               // True if it had one.
  const FieldDeadlines* deadlines() const;                  // Null if no field has one.

  size_t memory_bytes() const;  // O(1). Excludes the object itself, which is part of its item.
  size_t longest_record_bytes() const;  // See RecordSizes. It must not be packed.
  bool packed() const { return (reinterpret_cast<uintptr_t>(pointer()) & kFullTag) == 0; }
  const char* encoding() const { return packed() ? "listpack" : "hashtable"; }
  Hash ClonePacked() const;  // The hash must be packed.
  void ConvertToTable();     // Requires packed().
  // See journal.h. The hash must not be packed.
  void set_journal(Journal<Hash>* journal) { full()->journal = journal; }

  uint64_t Defragment(uint64_t cursor, Mover& mover);  // See mover.h.

  // Appends the complete state for a checkpoint.
  void EncodeTo(std::string& out) const { EncodeAllParts(*this, out); }
  uint64_t EncodePart(uint64_t cursor, std::string& out) const;  // See encode_parts.h.
  std::unique_ptr<ValueView> OpenView() const;                   // Requires !packed().
  // Returns null for malformed input, and for the unpacked encoding, which ValueParser reads.
  static std::unique_ptr<Hash> DecodePacked(std::string_view bytes, uint64_t seed = 0);

 private:
  struct Full {
    explicit Full(uint64_t seed);
    ~Full();
    MemberTable table;
    RecordSizes<> nodes;
    std::unique_ptr<FieldDeadlines> deadlines;  // Null, or not empty.
    Journal<Hash>* journal = nullptr;
    ViewList<TableView> views;
  };

  static constexpr size_t kFullTag = 1;

  explicit Hash(PackedPairs pairs) { set_pointer(pairs.block()); }

  char* pointer() const {
    char* value;
    std::memcpy(&value, pointer_, sizeof(value));
    return value;
  }
  void set_pointer(char* value) { std::memcpy(pointer_, &value, sizeof(value)); }
  PackedPairs pairs() const { return PackedPairs(pointer()); }
  Full* full() const { return reinterpret_cast<Full*>(pointer() - kFullTag); }

  bool SetInTable(std::string_view field, std::string_view value);
  // Frees a node that has left the table, or gives it to the journal and the views.
  void Release(char* node);
  void EncodeHead(std::string& out) const;
  void RecordDeadline(std::string_view field);

  // Points to the block of a PackedPairs, or kFullTag bytes into a Full. A keyspace may hold
  // millions of small hashes, so an Item embeds this object, unaligned, instead of a pointer to it.
  char pointer_[sizeof(char*)];
};

}  // namespace storage
