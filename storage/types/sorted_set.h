// Members ordered by (score, member): packed while small, a B+-tree with a hash table above.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/types/encode_parts.h"
#include "storage/types/member_table.h"
#include "storage/types/packed.h"
#include "storage/types/record_sizes.h"
#include "storage/types/score_tree.h"
#include "storage/types/thresholds.h"
#include "storage/types/value_view.h"

namespace storage {

class TreeView;
template <typename Value>
class Journal;

class SortedSet {
 public:
  enum : char { kPackedScores = 0, kFullScores = 1 };  // Stored.

  explicit SortedSet(uint64_t seed = 0);  // Seeds the hash table.
  ~SortedSet();
  SortedSet(const SortedSet&) = delete;
  SortedSet& operator=(const SortedSet&) = delete;

  // Chooses the encoding of an empty set for `members` members of at most `longest` bytes. Clients
  // can see the choice: only the packed encoding turns a score of -0 into 0.
  void Expect(size_t members, size_t longest, const Thresholds& thresholds);
  // Adds the member or changes its score (not NaN). True if it is new.
  bool Set(std::string_view member, double score,
           const Thresholds& thresholds = kDefaultThresholds);
  bool Remove(std::string_view member);
  void RemoveRanks(size_t first, size_t count);  // The ranks must exist.
  std::optional<double> Score(std::string_view member) const;
  std::optional<size_t> Rank(std::string_view member) const;  // From 0, lowest score first.
  size_t size() const { return packed() ? packed_.count() / 2 : full_->tree.size(); }
  // Visits ranks first..last (inclusive, both < size()), from the lowest score up, or with
  // `reverse` ranks counted from the highest score down. Stops when `visit` returns false. A view
  // lives until then.
  void ForRange(size_t first, size_t last, bool reverse,
                base::FunctionRef<bool(std::string_view member, double score)> visit) const;
  // Count the members below, or at most at, `score`. These are the rank bounds of ZRANGEBYSCORE.
  size_t CountBelow(double score) const;
  size_t CountAtOrBelow(double score) const;
  // The same by member, where all scores are equal (ZRANGEBYLEX).
  size_t CountBelow(std::string_view member) const;
  size_t CountAtOrBelow(std::string_view member) const;
  uint64_t Scan(uint64_t cursor, size_t count,
                base::FunctionRef<void(std::string_view member, double score)> visit) const;
  // Picks a rank uniformly, for use with ForRange. The set must not be empty.
  size_t RandomRank(uint64_t random) const { return random % size(); }
  size_t memory_bytes() const;          // O(1), without the object itself.
  size_t longest_record_bytes() const;  // See RecordSizes. It must not be packed.
  bool packed() const { return TagOf(this) == WordTag::kPacked; }
  const char* encoding() const { return packed() ? "listpack" : "skiplist"; }  // As Redis names it.
  std::unique_ptr<SortedSet> ClonePacked() const;  // The set must be packed.
  void ConvertToFull();                            // Requires packed().
  // See ItemHead::value_address.
  const void* address() const { return packed() ? nullptr : full_.tagged(); }
  // See journal.h. The set must not be packed.
  void set_journal(Journal<SortedSet>* journal) { full_->journal = journal; }

  uint64_t Defragment(uint64_t cursor, Mover& mover);  // See mover.h.

  // Appends the complete state for a checkpoint.
  void EncodeTo(std::string& out) const { EncodeAllParts(*this, out); }
  uint64_t EncodePart(uint64_t cursor, std::string& out) const;  // See encode_parts.h.
  size_t encoded_bytes() const;
  std::unique_ptr<ValueView> OpenView() const;
  // Returns null for malformed input, and for the unpacked encoding, which ValueParser reads.
  static std::unique_ptr<SortedSet> DecodePacked(std::string_view bytes, uint64_t seed = 0);

 private:
  struct Full {
    explicit Full(uint64_t seed);
    MemberTable table;  // Owns the nodes, in the sense that ~SortedSet frees them through it.
    ScoreTree tree;
    RecordSizes<> nodes;
    size_t encoded_bytes = 0;  // Of the nodes.
    Journal<SortedSet>* journal = nullptr;
    ViewList<TreeView> views;
  };

  Packed::Position FindPacked(std::string_view member) const;  // Null if not there.
  void InsertPacked(std::string_view member, double score);
  bool SetInFull(std::string_view member, double score);
  void Link(char* node, uint64_t hash);  // The set takes the node, whose member must be new.
  void Unlink(char* node);               // It has left the table already.
  void Release(OwnedNode node);          // Frees it, or gives it to the journal and the views.
  void PutBack(OwnedNode node);
  // Call it before a member is added or gets another score. No score: the member is not there.
  void Record(std::string_view member, std::optional<double> old_score);
  size_t CountWhile(base::FunctionRef<bool(std::string_view member, double score)> is_before) const;

  // A keyspace may hold millions of small sorted sets, so an Item embeds this word.
  union {
    Packed packed_;  // Sorted pairs of member and score.
    FullPointer<Full> full_;
  };
};

}  // namespace storage
