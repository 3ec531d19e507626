#include "server/families/search/indexes/terms.h"

#include <xxhash.h>

#include <algorithm>
#include <string>

#include "base/random.h"
#include "base/text.h"

namespace server::indexes {
namespace {

constexpr size_t kWordsCell = 2;

}  // namespace

uint32_t Terms::CountWords(Doc doc) const { return records_[doc][kWordsCell]; }

std::string_view Terms::Stem(std::string_view word) {
  if (!stemmer_) stemmer_.emplace(schema_.language);
  return stemmer_->Stem(word);
}

void Terms::FindByStem(std::string_view word, std::vector<TermId>& ids) {
  const std::string_view stem = Stem(word);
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

void Terms::AddTags(Doc doc, uint32_t field, std::string_view text, std::vector<uint32_t>& cells) {
  const queries::Field& options = schema_.fields[field];
  const auto add = [&](std::string_view tag) {
    if (tag.empty() && !options.index_empty) return;
    const std::string term = options.case_sensitive ? std::string(tag) : queries::FoldCase(tag);
    cells.push_back(dictionary_.Add(static_cast<Realm>(field), term, doc).id);
  };
  if (options.separator == 0) return add(text);
  for (size_t begin = 0; begin <= text.size();) {
    const size_t end = std::min(text.find(options.separator, begin), text.size());
    add(base::Trim(text.substr(begin, end - begin)));
    begin = end + 1;
  }
}

void Terms::AddWords(Doc doc, uint32_t field, std::string_view text, std::vector<uint32_t>& cells) {
  if (text.empty() && schema_.fields[field].index_empty)
    cells.push_back(dictionary_.Add(kWordRealm, text, doc).id);
  queries::SplitWords(text, [&](std::string_view word) {
    if (schema_.IsStopWord(word)) return;
    const Dictionary::Added added = dictionary_.Add(kWordRealm, word, doc);
    cells.push_back(added.id);
    ++cells[kWordsCell];
    if (!added.is_new) return;
    if (const std::string_view stem = Stem(word); stem != word)
      dictionary_.Add(kStemRealm, stem, added.id);
  });
}

size_t Terms::Set(Doc doc, std::span<const FieldValues> values) {
  const uint64_t print = Fingerprint(values);
  std::vector<uint32_t> cells = {static_cast<uint32_t>(print), static_cast<uint32_t>(print >> 32)};
  if (doc >= records_.size()) records_.resize(doc + 1);
  if (!records_[doc].empty() && std::equal(cells.begin(), cells.end(), records_[doc].begin()))
    return 0;

  cells.push_back(0);
  for (uint32_t field = 0; field < values.size(); ++field) {
    const queries::Field& options = schema_.fields[field];
    const size_t first = cells.size() + 2;
    cells.insert(cells.end(), {field, 0});
    if (options.index_missing && !values[field].is_present)
      cells.push_back(dictionary_.Add(kMissingRealm, options.name, doc).id);
    for (const std::string& text : values[field].texts) {
      if (options.no_index) break;
      const bool is_text = options.type == queries::FieldType::kText;
      if (is_text && cells.size() > first) cells.push_back(kGap);
      is_text ? AddWords(doc, field, text, cells) : AddTags(doc, field, text, cells);
    }
    cells[first - 1] = static_cast<uint32_t>(cells.size() - first);
    if (cells.size() == first) cells.resize(first - 2);
  }
  return Replace(doc, cells);
}

std::vector<TermId> Terms::DistinctTerms(Doc doc) const {
  std::vector<TermId> ids;
  if (doc >= records_.size() || records_[doc].empty()) return ids;
  ForEachField(doc, [&](uint32_t, std::span<const TermId> terms) {
    ids.insert(ids.end(), terms.begin(), terms.end());
  });
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  if (!ids.empty() && ids.back() == kGap) ids.pop_back();
  return ids;
}

// The terms of `cells` are in the dictionary already.
size_t Terms::Replace(Doc doc, std::span<const uint32_t> cells) {
  const std::vector<TermId> before = DistinctTerms(doc);
  Record& record = records_[doc];
  total_words_ += cells.empty() ? 0 : cells[kWordsCell];
  total_words_ -= record.empty() ? 0 : record[kWordsCell];
  total_cells_ += cells.size() - record.size();
  record = Record(cells.begin(), cells.end(), record.get_allocator());
  while (!records_.empty() && records_.back().empty()) records_.pop_back();
  if (before.empty()) return cells.size();

  const std::vector<TermId> after = DistinctTerms(doc);
  for (const TermId id : before) {
    if (std::binary_search(after.begin(), after.end(), id)) continue;
    if (dictionary_.postings(id).size() == 1 && dictionary_.realm(id) == kWordRealm) {
      const std::string_view word = dictionary_.text(id);
      const std::string_view stem = Stem(word);
      const auto entry = stem != word ? dictionary_.Find(kStemRealm, stem) : std::nullopt;
      if (entry) dictionary_.Remove(*entry, id);
    }
    dictionary_.Remove(id, doc);
  }
  return before.size() + cells.size();
}

}  // namespace server::indexes
