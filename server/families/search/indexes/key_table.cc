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
constexpr uint64_t kTermWork = 300;
constexpr size_t kFailedKeyBytesMax = 1024;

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

uint64_t KeyTable::Put(const storage::Item& item, int64_t now_ms) {
  Contents& all = *contents_;
  if (!Source::Fits(*all.schema, item, now_ms)) return Remove(item.key());
  const Source source(item, now_ms);
  uint64_t work = kKeyWork;
  std::vector<FieldValues> values;
  values.reserve(all.schema->fields.size());
  for (const queries::Field& field : all.schema->fields) {
    queries::Result<FieldValues> read = source.Read(field);
    if (!read) {
      ++failures_;
      last_failure_ = read.error();
      last_failed_key_ = item.key().substr(0, kFailedKeyBytesMax);
      work += Remove(item.key());
      if (const int64_t at_ms = source.DeadlineMs(*all.schema); at_ms != kNoDeadline)
        all.unfit.SetDeadline(all.unfit.Add(item.key()), at_ms);
      return work;
    }
    work += kFieldWork + read->rows.size() + 10 * read->numbers.size();
    for (const std::string& text : read->texts) work += 20 + text.size() / 4;
    values.push_back(std::move(*read));
  }

  ForgetUnfit(all, item.key());
  const std::optional<Doc> found = all.documents.Find(item.key());
  const Doc doc = found ? *found : all.documents.Add(item.key());
  all.documents.SetDeadline(doc, source.DeadlineMs(*all.schema));
  for (auto& [field, column] : all.numbers) column.Set(doc, values[field].numbers);
  for (auto& [field, column] : all.vectors) work += column.Set(doc, values[field].rows);
  return work + kTermWork * all.terms.Set(doc, values);
}

uint64_t KeyTable::Remove(std::string_view key) {
  Contents& all = *contents_;
  ForgetUnfit(all, key);
  const std::optional<Doc> doc = all.documents.Find(key);
  if (!doc) return kFieldWork;
  uint64_t work = kKeyWork + kTermWork * all.terms.Remove(*doc);
  for (auto& [field, column] : all.numbers) column.Set(*doc, {});
  for (auto& [field, column] : all.vectors) work += column.Set(*doc, {});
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

queries::TextCounts KeyTable::CountText(const queries::Query& query) {
  return Matcher(*contents_, query.filter).CountTerms();
}

bool KeyTable::Contains(std::string_view key) const {
  return contents_->documents.Find(key).has_value();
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
