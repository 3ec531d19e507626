// The words and tags of all documents, in both directions: a dictionary from each term to its
// documents, and a record of each document's terms in their order. The records serve phrases,
// scores and removal.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <span>
#include <string_view>
#include <vector>

#include "server/families/search/indexes/dictionary.h"
#include "server/families/search/indexes/source.h"
#include "server/families/search/queries/words.h"

namespace server::indexes {

// The realm of a tag is the index of its field.
inline constexpr Realm kWordRealm = 0xffff;     // Of all text fields.
inline constexpr Realm kStemRealm = 0xfffe;     // Its members are the words that have this stem.
inline constexpr Realm kMissingRealm = 0xfffd;  // The names of fields with INDEXMISSING.

inline constexpr TermId kGap = UINT32_MAX;  // In a record, between two values of one field.

class Terms {
 public:
  Terms(const queries::Schema& schema, std::pmr::memory_resource& memory, uint64_t seed)
      : schema_(schema), seed_(seed), dictionary_(memory), records_(&memory) {}

  const Dictionary& dictionary() const { return dictionary_; }
  uint64_t total_words() const { return total_words_; }
  uint64_t total_cells() const { return total_cells_; }
  uint32_t CountWords(Doc doc) const;
  std::string_view Stem(std::string_view word);  // Valid until the next stem is computed.
  // Appends the other words that a query for `word` finds in a field with stems.
  void FindByStem(std::string_view word, std::vector<TermId>& ids);

  // Calls visit(field, terms) for each field that has any.
  template <typename Visitor>
  void ForEachField(Doc doc, const Visitor& visit) const {
    std::span<const uint32_t> rest = records_[doc];
    for (rest = rest.subspan(kHeadCells); !rest.empty(); rest = rest.subspan(2 + rest[1]))
      visit(rest[0], rest.subspan(2, rest[1]));
  }

  // `values` has an element for each field of the schema. Both return the terms that they handled.
  size_t Set(Doc doc, std::span<const FieldValues> values);
  size_t Remove(Doc doc) { return Replace(doc, {}); }

 private:
  // fingerprint (two cells) | words | for each field: index | count | terms
  using Record = std::pmr::vector<uint32_t>;
  static constexpr size_t kHeadCells = 3;

  uint64_t Fingerprint(std::span<const FieldValues> values) const;
  void AddTags(Doc doc, uint32_t field, std::string_view text, std::vector<uint32_t>& cells);
  void AddWords(Doc doc, uint32_t field, std::string_view text, std::vector<uint32_t>& cells);
  std::vector<TermId> DistinctTerms(Doc doc) const;
  size_t Replace(Doc doc, std::span<const uint32_t> cells);

  const queries::Schema& schema_;
  const uint64_t seed_;
  Dictionary dictionary_;
  std::pmr::deque<Record> records_;
  std::optional<queries::Stemmer> stemmer_;  // Made on first use.
  uint64_t total_words_ = 0;
  uint64_t total_cells_ = 0;
};

}  // namespace server::indexes
