#include "server/families/search/indexes/key_table.h"

#include <utility>

#include "server/families/search/indexes/contents.h"
#include "server/families/search/indexes/finder.h"
#include "server/families/search/indexes/matcher.h"
#include "storage/keyspace/item.h"

namespace server::indexes {
namespace {

constexpr uint64_t kKeyWork = 300;
constexpr uint64_t kFieldWork = 100;
constexpr size_t kFailedKeyBytesMax = 1024;

// As in Redis, an invalid score or language counts as a missing one.
FieldValues ReadIfValid(const Source& source, const std::optional<queries::Field>& field) {
  return field ? source.Read(*field).value_or(FieldValues()) : FieldValues();
}

std::string LanguageIn(const FieldValues& values) {
  constexpr size_t kLanguageBytesMax = 32;
  if (values.texts.empty()) return {};
  const std::string language = queries::FoldCase(values.texts[0].substr(0, kLanguageBytesMax));
  return queries::Stemmer::Knows(language) ? language : "";
}

void ForgetUnfit(Contents& all, std::string_view key) {
  if (all.unfit.size() == 0) return;
  if (const std::optional<Doc> doc = all.unfit.Find(key)) all.unfit.Remove(*doc);
}

}  // namespace

KeyTable::KeyTable(std::shared_ptr<const queries::Schema> schema, uint64_t seed)
    : contents_(std::make_unique<Contents>(std::move(schema), seed)) {
  Contents& all = *contents_;
  for (uint32_t i = 0; i < all.schema->fields.size(); ++i) {
    const queries::Field& field = all.schema->fields[i];
    if (field.type == queries::FieldType::kNumeric) all.numbers.try_emplace(i, all.memory, 1);
    if (field.type == queries::FieldType::kGeo) all.numbers.try_emplace(i, all.memory, 2);
    if (field.type == queries::FieldType::kVector)
      all.vectors.try_emplace(i, field.vector, all.memory, seed);
  }
}

KeyTable::~KeyTable() = default;

std::optional<uint64_t> KeyTable::Put(const storage::Item& item, int64_t now_ms,
                                      MayAllocate may_allocate) {
  Contents& all = *contents_;
  if (!Source::Fits(*all.schema, item, now_ms)) return Remove(item.key());
  bool is_refused = false;
  const auto may_read = [&](size_t bytes) {
    is_refused = !may_allocate(bytes);
    return !is_refused;
  };
  const Source source(item, now_ms, may_read);
  size_t stored_bytes = item.key().size();
  uint64_t work = kKeyWork;
  const int64_t deadline_ms = source.DeadlineMs(*all.schema, all.filter.names());
  const auto leave_out = [&] {
    work += Remove(item.key());
    if (deadline_ms != kNoDeadline && item.fields_expire())
      all.unfit.SetDeadline(all.unfit.Add(item.key()), deadline_ms);
    return work;
  };
  const auto fail = [&](const std::string& error) {
    ++failures_;
    last_failure_ = error;
    last_failed_key_ = item.key().substr(0, kFailedKeyBytesMax);
    return leave_out();
  };
  const queries::Result<bool> is_accepted = all.filter.Accepts(item.key(), source, work);
  if (is_refused) return std::nullopt;
  if (!is_accepted) return fail(is_accepted.error());
  if (!*is_accepted) return leave_out();

  std::vector<FieldValues> values;
  values.reserve(all.schema->fields.size());
  for (const queries::Field& field : all.schema->fields) {
    queries::Result<FieldValues> read = source.Read(field);
    if (is_refused) return std::nullopt;
    if (!read) return fail(read.error());
    work += kFieldWork + read->rows.size() + 10 * read->numbers.size();
    for (const std::string& text : read->texts) work += 20 + text.size() / 4;
    stored_bytes += 2 * read->rows.size() + sizeof(double) * read->numbers.size();
    values.push_back(std::move(*read));
  }
  const std::vector<double> scores = ReadIfValid(source, all.schema->score_field).numbers;
  if (is_refused) return std::nullopt;
  const std::string language = LanguageIn(ReadIfValid(source, all.schema->language_field));
  if (is_refused || !may_allocate(stored_bytes)) return std::nullopt;

  ForgetUnfit(all, item.key());
  const std::optional<Doc> found = all.documents.Find(item.key());
  const Doc doc = found ? *found : all.documents.Add(item.key());
  all.documents.SetDeadline(doc, deadline_ms);
  for (auto& [field, column] : all.numbers) column.Set(doc, values[field].numbers);
  for (auto& [field, column] : all.vectors) work += column.Set(doc, values[field].rows);
  all.scores.Set(doc, std::span(scores).first(scores.empty() ? 0 : 1));
  all.terms.Set(doc, std::move(values), language);
  return work;
}

std::optional<uint64_t> KeyTable::Continue(MayAllocate may_allocate) {
  return contents_->terms.Continue(may_allocate);
}

bool KeyTable::is_changing() const { return contents_->terms.is_changing(); }

void KeyTable::RemoveIfQuick(std::string_view key) {
  const std::optional<Doc> doc = contents_->documents.Find(key);
  if (!doc || contents_->terms.IsQuickToRemove(*doc)) Remove(key);
}

bool KeyTable::Defragment(storage::Mover& mover) {
  Contents& all = *contents_;
  const auto move_values = [&](Doc doc) {
    all.terms.DefragmentRecord(doc, mover);
    for (auto& [field, column] : all.numbers) column.Defragment(doc, mover);
    for (auto& [field, column] : all.vectors) column.Defragment(doc, mover);
  };
  uint64_t& cursor = defrag_cursor_;
  if (defrag_part_ == 0) cursor = all.documents.Defragment(cursor, mover, move_values);
  if (defrag_part_ == 1) cursor = all.unfit.Defragment(cursor, mover, [](Doc) {});
  if (defrag_part_ == 2) cursor = all.terms.DefragmentDictionary(cursor, mover);
  if (cursor == 0) defrag_part_ = (defrag_part_ + 1) % 3;
  return cursor != 0 || defrag_part_ != 0;
}

uint64_t KeyTable::Remove(std::string_view key) {
  Contents& all = *contents_;
  ForgetUnfit(all, key);
  const std::optional<Doc> doc = all.documents.Find(key);
  if (!doc) return kFieldWork;
  uint64_t work = kKeyWork + all.terms.Remove(*doc);
  for (auto& [field, column] : all.numbers) column.Set(*doc, {});
  for (auto& [field, column] : all.vectors) work += column.Set(*doc, {});
  all.scores.Set(*doc, {});
  all.documents.Remove(*doc);
  return work;
}

uint64_t KeyTable::LinkOne() {
  for (auto& [field, column] : contents_->vectors) {
    if (column.unlinked() != 0) return column.LinkOne();
  }
  return 0;
}

queries::Result<Found> KeyTable::Find(const Step& step) { return FindIn(*contents_, step); }

std::optional<std::string> KeyTable::NextExpired(int64_t now_ms) const {
  for (const Documents* keys : {&contents_->documents, &contents_->unfit}) {
    if (const std::optional<Doc> doc = keys->NextDue(now_ms)) return std::string(keys->key(*doc));
  }
  return std::nullopt;
}

int64_t KeyTable::first_deadline_ms() const {
  return std::min(contents_->documents.first_deadline_ms(), contents_->unfit.first_deadline_ms());
}

queries::TextCounts KeyTable::CountText(const queries::Query& query) {
  return Matcher(*contents_, query).CountTerms();
}

bool KeyTable::Contains(std::string_view key) const {
  return contents_->documents.Find(key).has_value();
}

bool KeyTable::is_unused() const {
  return contents_->documents.births() == 0 && contents_->unfit.size() == 0 && failures_ == 0;
}

size_t KeyTable::size() const { return contents_->documents.size(); }

size_t KeyTable::unlinked() const {
  size_t count = 0;
  for (const auto& [field, column] : contents_->vectors) count += column.unlinked();
  return count;
}

size_t KeyTable::memory_bytes() const {
  size_t bytes = sizeof(Contents) + contents_->memory.bytes() + contents_->documents.own_bytes() +
                 contents_->unfit.own_bytes();
  for (const auto& [field, column] : contents_->vectors)
    bytes += sizeof column + column.own_bytes();
  return bytes + contents_->numbers.size() * sizeof(NumberColumn);
}

}  // namespace server::indexes
