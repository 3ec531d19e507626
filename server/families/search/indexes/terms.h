// The words and tags of all documents, in both directions: a dictionary from each term to its
// documents, and a record of each document's terms in their order. The records serve phrases,
// scores and removal.
#pragma once

#include <cstdint>
#include <memory>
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
      : schema_(schema), seed_(seed), dictionary_(memory), records_(&memory), languages_(&memory) {}

  const Dictionary& dictionary() const { return dictionary_; }
  uint64_t total_words() const { return total_words_; }
  uint64_t total_cells() const { return total_cells_; }
  uint32_t CountWords(Doc doc) const;
  // It is valid until the next stem is computed. An empty language is that of the index.
  std::string_view Stem(std::string_view word, const std::string& language);
  // Appends the words that have this stem in the language of some document.
  void FindByStem(std::string_view stem, std::vector<TermId>& ids);
  bool HasStemIn(Doc doc, TermId word, std::string_view stem);  // For a result of FindByStem.

  // Calls visit(field, terms) for each field that has any.
  template <typename Visitor>
  void ForEachField(Doc doc, const Visitor& visit) const {
    std::span<const uint32_t> rest = records_[doc];
    for (rest = rest.subspan(kHeadCells); !rest.empty(); rest = rest.subspan(2 + rest[1]))
      visit(rest[0], rest.subspan(2, rest[1]));
  }

  // Set and Remove may only begin a change, so that a large document takes many short steps. While
  // is_changing(), nothing may be read, and only documents that are quick to remove may change.
  // Work is in the unit of Step::work. `values` has an element for each field of the schema.
  void Set(Doc doc, std::vector<FieldValues> values, const std::string& language);
  uint64_t Remove(Doc doc);                                    // Returns its work.
  std::optional<uint64_t> Continue(MayAllocate may_allocate);  // The same, unless it was refused.
  bool is_changing() const { return change_ != nullptr; }
  bool IsQuickToRemove(Doc doc) const;

  void DefragmentRecord(Doc doc, storage::Mover& mover) {
    if (doc < records_.size()) mover.Elements(records_[doc]);
  }
  uint64_t DefragmentDictionary(uint64_t cursor, storage::Mover& mover);

 private:
  // fingerprint (two cells) | words | for each field: index | count | terms
  using Record = std::pmr::vector<uint32_t>;
  static constexpr size_t kHeadCells = 3;

  // It adds the terms of `values`, and then releases those of `old` that it has not added again.
  struct Change {
    Doc doc;
    Record old;
    std::vector<FieldValues> values = {};
    std::vector<uint32_t> cells = {};  // The new record.
    uint32_t field = 0;                // With the next two, the position in `values`.
    size_t text = 0;
    size_t offset = 0;
    size_t first = 0;                    // The field's first term in `cells`. 0: it has not begun.
    size_t next_old = kHeadCells;        // The next field in `old`.
    std::span<const TermId> known = {};  // What is left of the current field in `old`.
    uint64_t work = 0;
  };

  uint64_t Fingerprint(std::span<const FieldValues> values) const;
  uint8_t NumberOf(const std::string& language);
  queries::Stemmer& StemmerOf(Doc doc);
  void ReleaseStems(TermId word);
  Record TakeRecord(Doc doc);
  static void NextOldField(Change& change);
  Dictionary::Added AddTerm(Realm realm, std::string_view text);
  void AddWord(std::string_view word);
  bool AddPiece(std::string_view text, MayAllocate may_allocate);
  void BeginField();
  void EndField();
  bool ReleaseSome(Change& change, uint64_t work_max);

  const queries::Schema& schema_;
  const uint64_t seed_;
  Dictionary dictionary_;
  std::pmr::deque<Record> records_;
  std::vector<std::pair<std::string, queries::Stemmer>> stemmers_;  // Each is made on first use.
  std::pmr::vector<uint8_t> languages_;  // With LANGUAGE_FIELD: the stemmer of each document.
  std::unique_ptr<Change> change_;
  uint64_t stamp_ = 0;  // Of the terms that the latest Set has added.
  uint64_t total_words_ = 0;
  uint64_t total_cells_ = 0;
};

}  // namespace server::indexes
