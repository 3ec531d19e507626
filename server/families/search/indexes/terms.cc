#include "server/families/search/indexes/terms.h"

#include <xxhash.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/text.h"

namespace server::indexes {
namespace {

constexpr size_t kWordsCell = 2;
constexpr size_t kQuickCellsMax = 8192;
constexpr uint64_t kTermWork = 300;
constexpr uint64_t kKnownTermWork = 20;
constexpr uint64_t kSliceWork = 100'000;

// Returns about a kilobyte, and cuts neither a word nor an escape.
std::string_view FirstWords(std::string_view text) {
  size_t end = 1024;
  while (end < text.size() &&
         (queries::IsWordByte(text[end]) || text[end] == '\\' || text[end - 1] == '\\'))
    ++end;
  return text.substr(0, end);
}

}  // namespace

uint32_t Terms::CountWords(Doc doc) const { return records_[doc][kWordsCell]; }

uint8_t Terms::NumberOf(const std::string& language) {
  const std::string& name = language.empty() ? schema_.language : language;
  size_t number = 0;
  while (number < stemmers_.size() && stemmers_[number].first != name) ++number;
  if (number == stemmers_.size()) stemmers_.emplace_back(name, queries::Stemmer(name));
  return static_cast<uint8_t>(number);
}

queries::Stemmer& Terms::StemmerOf(Doc doc) {
  const uint8_t number = schema_.language_field ? languages_[doc] : NumberOf({});
  return stemmers_[number].second;
}

std::string_view Terms::Stem(std::string_view word, const std::string& language) {
  const uint8_t number = NumberOf(language);
  return stemmers_[number].second.Stem(word);
}

bool Terms::HasStemIn(Doc doc, TermId word, std::string_view stem) {
  if (!schema_.language_field) return true;
  return dictionary_.text(word) == stem || StemmerOf(doc).Stem(dictionary_.text(word)) == stem;
}

void Terms::ReleaseStems(TermId word) {
  for (auto& [language, stemmer] : stemmers_) {
    if (!schema_.language_field && language != schema_.language) continue;
    const auto entry = dictionary_.Find(kStemRealm, stemmer.Stem(dictionary_.text(word)));
    if (entry && dictionary_.postings(*entry).Contains(word)) dictionary_.Remove(*entry, word);
  }
}

void Terms::FindByStem(std::string_view stem, std::vector<TermId>& ids) {
  if (const auto id = dictionary_.Find(kWordRealm, stem)) ids.push_back(*id);
  if (const auto id = dictionary_.Find(kStemRealm, stem)) dictionary_.postings(*id).AppendTo(ids);
}

uint64_t Terms::Fingerprint(std::span<const FieldValues> values) const {
  uint64_t print = seed_;
  for (const FieldValues& field : values) {
    print = base::MixBits(print + field.texts.size() + uint64_t{field.is_present});
    for (const std::string& text : field.texts)
      print = XXH3_64bits_withSeed(text.data(), text.size(), print);
  }
  return print;
}

Terms::Record Terms::TakeRecord(Doc doc) {
  Record record(records_.get_allocator());
  if (doc < records_.size()) record.swap(records_[doc]);
  while (!records_.empty() && records_.back().empty()) records_.pop_back();
  total_words_ -= record.empty() ? 0 : record[kWordsCell];
  total_cells_ -= record.size();
  return record;
}

void Terms::NextOldField(Change& change) {
  change.known =
      std::span(change.old).subspan(change.next_old + 2, change.old[change.next_old + 1]);
  change.next_old += 2 + change.known.size();
}

void Terms::Set(Doc doc, std::vector<FieldValues> values, const std::string& language) {
  assert(!is_changing());
  uint64_t print = Fingerprint(values);
  if (schema_.language_field) {
    if (doc >= languages_.size()) languages_.resize(doc + 1);
    languages_[doc] = NumberOf(language);
    print += languages_[doc];
  }
  std::vector<uint32_t> head = {static_cast<uint32_t>(print), static_cast<uint32_t>(print >> 32),
                                0};
  if (doc < records_.size() && !records_[doc].empty() &&
      std::equal(head.begin(), head.begin() + kWordsCell, records_[doc].begin()))
    return;
  ++stamp_;
  change_ =
      std::make_unique<Change>(Change{doc, TakeRecord(doc), std::move(values), std::move(head)});
}

bool Terms::IsQuickToRemove(Doc doc) const {
  return !(is_changing() && change_->doc == doc) && records_[doc].size() <= kQuickCellsMax;
}

uint64_t Terms::Remove(Doc doc) {
  const bool is_quick = IsQuickToRemove(doc);
  assert(is_quick || !is_changing());
  Change change{doc, TakeRecord(doc)};
  if (ReleaseSome(change, is_quick ? UINT64_MAX : 0)) return change.work;
  change_ = std::make_unique<Change>(std::move(change));
  return 0;
}

// A term that has kept its position needs no lookup, so appending to a field is cheap.
Dictionary::Added Terms::AddTerm(Realm realm, std::string_view text) {
  Change& change = *change_;
  const size_t position = change.cells.size() - change.first;
  const TermId old = position < change.known.size() ? change.known[position] : kGap;
  const bool stays =
      old != kGap && dictionary_.realm(old) == realm && dictionary_.text(old) == text;
  const auto added =
      stays ? Dictionary::Added{old, false} : dictionary_.Add(realm, text, change.doc);
  dictionary_.Stamp(added.id, stamp_);
  change.cells.push_back(added.id);
  change.work += stays ? kKnownTermWork : kTermWork;
  return added;
}

void Terms::AddWord(std::string_view word) {
  if (schema_.IsStopWord(word)) return;
  const Dictionary::Added added = AddTerm(kWordRealm, word);
  ++change_->cells[kWordsCell];
  if (!added.is_new && !schema_.language_field) return;
  if (schema_.language_field) change_->work += kTermWork;
  if (const std::string_view stem = StemmerOf(change_->doc).Stem(word); stem != word)
    dictionary_.Add(kStemRealm, stem, added.id);
}

// Adds the next tag or the next few words. Returns false if it was refused.
bool Terms::AddPiece(std::string_view text, MayAllocate may_allocate) {
  constexpr size_t kCopiesOfTerm = 5;
  Change& change = *change_;
  const queries::Field& options = schema_.fields[change.field];
  const bool is_text = options.type == queries::FieldType::kText;
  const bool splits = !is_text && options.separator != 0;
  std::string_view piece = text.substr(change.offset);
  if (is_text) piece = FirstWords(piece);
  if (splits) piece = piece.substr(0, piece.find(options.separator));
  if (!may_allocate(kCopiesOfTerm * piece.size())) return false;

  if (is_text) {
    if (change.offset == 0 && change.cells.size() > change.first) change.cells.push_back(kGap);
    if (text.empty() && options.index_empty) AddTerm(kWordRealm, text);
    queries::SplitWords(piece, [this](std::string_view word) { AddWord(word); });
  } else if (const auto tag = splits ? base::Trim(piece) : piece;
             !tag.empty() || options.index_empty) {
    AddTerm(static_cast<Realm>(change.field),
            options.case_sensitive ? std::string(tag) : queries::FoldCase(tag));
  }
  change.work += kKnownTermWork + 2 * piece.size();
  change.offset += piece.size() + 1;
  if (change.offset <= text.size()) return true;
  change.offset = 0;
  ++change.text;
  return true;
}

void Terms::BeginField() {
  Change& change = *change_;
  change.cells.insert(change.cells.end(), {change.field, 0});
  change.first = change.cells.size();
  if (change.next_old < change.old.size() && change.old[change.next_old] == change.field)
    NextOldField(change);
  const queries::Field& options = schema_.fields[change.field];
  if (options.index_missing && !change.values[change.field].is_present)
    AddTerm(kMissingRealm, options.name);
}

void Terms::EndField() {
  Change& change = *change_;
  std::vector<uint32_t>& cells = change.cells;
  cells[change.first - 1] = static_cast<uint32_t>(cells.size() - change.first);
  if (cells.size() == change.first) cells.resize(change.first - 2);
  change.first = change.text = 0;
  change.known = {};
  if (++change.field < change.values.size()) return;

  if (change.doc >= records_.size()) records_.resize(change.doc + 1);
  records_[change.doc].assign(cells.begin(), cells.end());
  total_words_ += cells[kWordsCell];
  total_cells_ += cells.size();
  change.next_old = kHeadCells;
}

// Returns true at the end. No term is added meanwhile, so the id of a removed one stays unused.
bool Terms::ReleaseSome(Change& change, uint64_t work_max) {
  while (!change.known.empty() || change.next_old < change.old.size()) {
    if (change.work >= work_max) return false;
    if (change.known.empty()) NextOldField(change);
    const TermId id = change.known.front();
    change.known = change.known.subspan(1);
    change.work += kKnownTermWork;
    if (!dictionary_.Exists(id) || (!change.values.empty() && dictionary_.stamp(id) == stamp_) ||
        !dictionary_.postings(id).Contains(change.doc))
      continue;
    if (dictionary_.postings(id).size() == 1 && dictionary_.realm(id) == kWordRealm)
      ReleaseStems(id);
    dictionary_.Remove(id, change.doc);
    change.work += kTermWork;
  }
  return true;
}

std::optional<uint64_t> Terms::Continue(MayAllocate may_allocate) {
  Change& change = *change_;
  change.work = 0;
  const auto adds = [&change] { return change.field < change.values.size(); };
  // The cells are copied when their vector grows, and into the record.
  if (adds() && !may_allocate(change.cells.size() * sizeof(uint32_t))) return std::nullopt;
  while (adds()) {
    if (change.work >= kSliceWork) return change.work;
    if (change.first == 0) BeginField();
    const std::vector<std::string>& texts = change.values[change.field].texts;
    if (change.text == texts.size() || schema_.fields[change.field].no_index) {
      EndField();
    } else if (!AddPiece(texts[change.text], may_allocate)) {
      return std::nullopt;
    }
  }
  const bool has_ended = ReleaseSome(change, kSliceWork);
  const uint64_t work = change.work;
  if (has_ended) change_.reset();
  return work;
}

uint64_t Terms::DefragmentDictionary(uint64_t cursor, storage::Mover& mover) {
  constexpr uint64_t kTermsPerStep = 16;
  const uint64_t end = cursor + kTermsPerStep;
  for (; cursor < end; ++cursor) dictionary_.Defragment(static_cast<TermId>(cursor), mover);
  return end < dictionary_.end() ? end : 0;
}

}  // namespace server::indexes
