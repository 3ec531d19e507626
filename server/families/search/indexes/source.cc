#include "server/families/search/indexes/source.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "server/call/numbers.h"
#include "server/families/json/document.h"
#include "server/families/json/text.h"
#include "server/families/search/indexes/documents.h"
#include "server/families/search/queries/query_memory.h"
#include "storage/keyspace/item.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/hash.h"

namespace server::indexes {
namespace {

using queries::FieldType;
using Outcome = queries::Result<void>;

constexpr size_t kRowGrowthMax = 16;  // A row is at most four times as large as its JSON array.

std::unexpected<std::string> Unfit(const queries::Field& field, std::string_view reason) {
  return std::unexpected("The field " + field.name + " " + std::string(reason));
}

Outcome AddPoint(const queries::Field& field, std::string_view text, FieldValues& values) {
  const size_t gap = std::min(text.find_first_of(", "), text.size());
  const size_t second = std::min(text.find_first_not_of(", ", gap), text.size());
  const double longitude = commands::ParseDouble(text.substr(0, gap)).value_or(HUGE_VAL);
  const double latitude = commands::ParseDouble(text.substr(second)).value_or(HUGE_VAL);
  if (std::abs(longitude) > 180 || std::abs(latitude) > 90)
    return Unfit(field, "is not a longitude and a latitude");
  values.numbers.insert(values.numbers.end(), {longitude, latitude});
  return {};
}

Outcome AddVector(const queries::Field& field, std::span<const float> vector, FieldValues& values) {
  if (vector.size() != field.vector.dimensions)
    return Unfit(field, "does not have " + std::to_string(field.vector.dimensions) + " components");
  std::optional<std::string> row;
  if (std::ranges::all_of(vector, [](float component) { return std::isfinite(component); }))
    row = SpaceOf(field.vector).Encode(vector);
  if (!row) return Unfit(field, "has a vector that is not finite");
  values.rows += *row;
  return {};
}

Outcome AddBytes(const queries::Field& field, std::string bytes, FieldValues& values) {
  if (field.type == FieldType::kGeo) return AddPoint(field, bytes, values);
  if (field.type == FieldType::kVector) {
    const auto vector = queries::DecodeVector(field.vector, bytes);
    if (!vector) return Unfit(field, "is not a vector of its type and dimension");
    return AddVector(field, *vector, values);
  }
  if (field.type == FieldType::kNumeric) {
    const std::optional<double> number = commands::ParseDouble(bytes);
    if (!number) return Unfit(field, "is not a number");
    values.numbers.push_back(*number);
  } else {
    values.texts.push_back(std::move(bytes));
  }
  return {};
}

// The bytes that are copied if so many more elements do not fit.
template <typename Array>
size_t BytesToMove(const Array& array, size_t more) {
  return array.size() + more > array.capacity() ? array.size() * sizeof(typename Array::value_type)
                                                : 0;
}

Outcome AddScalar(const queries::Field& field, json::Node node, FieldValues& values,
                  MayAllocate may_allocate) {
  const json::Kind kind = node.kind();
  if (kind == json::Kind::kNull) return {};
  const size_t bytes =
      sizeof(std::string) + (kind == json::Kind::kString ? node.string().size() : 0);
  if (!may_allocate(bytes + BytesToMove(values.texts, 1) + BytesToMove(values.numbers, 2)))
    return queries::NoMemory();
  if (field.type == FieldType::kNumeric) {
    if (!node.is_number()) return Unfit(field, "is not a number");
    values.numbers.push_back(node.number());
    return {};
  }
  if (field.type == FieldType::kTag && kind == json::Kind::kBoolean)
    return AddBytes(field, node.boolean() ? "true" : "false", values);
  if (kind != json::Kind::kString) return Unfit(field, "is not a string");
  return AddBytes(field, std::string(node.string()), values);
}

bool FitsComponent(queries::Component component, double number) {
  if (component != queries::Component::kInt8 && component != queries::Component::kUint8)
    return true;
  const double least = component == queries::Component::kInt8 ? INT8_MIN : 0;
  return number == std::trunc(number) && number >= least && number <= least + UINT8_MAX;
}

Outcome AddNode(const queries::Field& field, json::Node node, FieldValues& values,
                MayAllocate may_allocate) {
  const bool is_array = node.kind() == json::Kind::kArray;
  if (field.type == FieldType::kVector) {
    if (!is_array) return Unfit(field, "is not an array of numbers");
    const size_t bytes = SpaceOf(field.vector).row_bytes();
    if (!may_allocate(bytes + BytesToMove(values.rows, bytes))) return queries::NoMemory();
    std::vector<float> vector;
    for (json::Cursor child(node); child.Next() && vector.size() <= field.vector.dimensions;) {
      if (!child.value().is_number()) return Unfit(field, "is not an array of numbers");
      if (!FitsComponent(field.vector.component, child.value().number()))
        return Unfit(field, "has a component that does not fit its type");
      vector.push_back(static_cast<float>(child.value().number()));
    }
    return AddVector(field, vector, values);
  }
  if (!is_array) return AddScalar(field, node, values, may_allocate);
  for (json::Cursor child(node); child.Next();) {
    if (Outcome added = AddScalar(field, child.value(), values, may_allocate); !added) return added;
  }
  return {};
}

// Lets a JSON path ask for the memory of its matches.
class MatchMemory final : public base::MemoryBudget {
 public:
  explicit MatchMemory(MayAllocate may_allocate) : may_allocate_(may_allocate) {}

  base::Grant Take(const Request& request) override {
    return may_allocate_(request.bytes) ? base::Grant::kYes : base::Grant::kNever;
  }
  size_t SpareForReplicas() override { return 0; }  // It grants only the matches of a path.
  void Settle(size_t /*bytes*/) override {}
  void Return(base::MemoryUse /*use*/, size_t /*bytes*/) override {}

 private:
  const MayAllocate may_allocate_;
};

}  // namespace

vectors::Space SpaceOf(const queries::VectorOptions& options) {
  return {vectors::Precision::kFloat32, options.dimensions, options.metric};
}

storage::ItemPtr EmptyDocument(const storage::ItemHead& item) {
  using storage::ItemFactory;
  if (item.type() == storage::Type::kHash)
    return storage::ItemPtr(ItemFactory::NewCollection(item.key(), item.type(), 0));
  std::string null;
  json::PackNull(null);
  return storage::ItemPtr(ItemFactory::NewFamily(
      item.key(), new json::Document(json::Node(null.data())), storage::kNoExpiry));
}

bool Source::Fits(const queries::Schema& schema, const storage::ItemHead& item, int64_t now_ms) {
  if (item.expires() && item.expire_at_ms() <= now_ms) return false;
  if (schema.on_json)
    return item.type() == storage::Type::kFamily && &item.family_type() == &json::Document::kType;
  if (item.type() != storage::Type::kHash) return false;
  const storage::FieldDeadlines* deadlines =
      item.needs_load() ? nullptr : item.loaded().hash().deadlines();
  return deadlines == nullptr || deadlines->size() < item.value_size() ||
         deadlines->last() > now_ms;
}

bool Source::is_hash() const { return item_.type() == storage::Type::kHash; }

bool Source::HasExpired(std::string_view hash_field) const {
  return item_.fields_expire() &&
         item_.hash().Deadline(hash_field).value_or(kNoDeadline) <= now_ms_;
}

int64_t Source::DeadlineMs(const queries::Schema& schema,
                           std::span<const std::string> others) const {
  int64_t first_ms = item_.expires() ? item_.expire_at_ms() : kNoDeadline;
  if (const storage::FieldDeadlines* deadlines = is_hash() ? item_.hash().deadlines() : nullptr) {
    if (deadlines->size() == item_.hash().size()) first_ms = std::min(first_ms, deadlines->last());
    const auto consider = [&](std::string_view name) {
      const int64_t at_ms = deadlines->Of(name).value_or(kNoDeadline);
      if (at_ms > now_ms_) first_ms = std::min(first_ms, at_ms);
    };
    for (const queries::Field& field : schema.fields) consider(field.path);
    if (schema.score_field) consider(schema.score_field->path);
    if (schema.language_field) consider(schema.language_field->path);
    std::ranges::for_each(others, consider);
  }
  return first_ms;
}

queries::Result<std::optional<std::string>> Source::HashField(std::string_view name) const {
  storage::IntegerBuffer buffer;
  const std::optional<std::string_view> value = item_.hash().Get(name, buffer);
  if (!value || HasExpired(name)) return std::nullopt;
  if (!may_allocate_(value->size())) return queries::NoMemory();
  return std::string(*value);
}

queries::Result<std::optional<std::vector<json::Match>>> Source::Select(
    const json::Path& path) const {
  const auto& document = static_cast<const json::Document&>(item_.family());
  MatchMemory memory(may_allocate_);
  json::Budget budget(json::Budget::StepsFor(document.memory_bytes()), json::Allowance(memory));
  json::Selection selection = json::Select(path.segments, document.root(), budget);
  if (budget.lacks_memory()) return queries::NoMemory();
  if (budget.exhausted()) return std::nullopt;
  return std::move(selection.matches);
}

queries::Result<FieldValues> Source::Read(const queries::Field& field) const {
  FieldValues values;
  if (is_hash()) {
    queries::Result<std::optional<std::string>> read = HashField(field.path);
    if (!read) return std::unexpected(read.error());
    std::optional<std::string>& bytes = *read;
    values.is_present = bytes.has_value();
    const Outcome added = bytes ? AddBytes(field, std::move(*bytes), values) : Outcome();
    if (!added) return std::unexpected(added.error());
    return values;
  }
  const auto selected = Select(field.json_path);
  if (!selected) return std::unexpected(selected.error());
  const std::optional<std::vector<json::Match>>& matches = *selected;
  if (!matches) return Unfit(field, "has a path that needs too many steps");
  for (const json::Match& match : *matches) {
    if (match.node.kind() == json::Kind::kNull) continue;
    values.is_present = true;
    if (const Outcome added = AddNode(field, match.node, values, may_allocate_); !added)
      return std::unexpected(added.error());
    if (values.rows.size() > kRowGrowthMax * memory_bytes())
      return Unfit(field, "has a path that selects the same vectors too often");
  }
  return values;
}

size_t Source::memory_bytes() const { return item_.memory_bytes(); }

// The size of the text is unknown, so it tries again with more memory until the text fits.
queries::Result<std::string> Source::Print(std::span<const json::Match> matches, bool as_array,
                                           size_t bytes_max) const {
  size_t bytes = 0;
  for (const json::Match& match : matches) {
    if (match.node.kind() == json::Kind::kString) bytes += match.node.string().size();
    bytes += match.node.is_container() ? memory_bytes() : 32;
  }
  for (bytes = 2 * std::min(bytes, memory_bytes()); may_allocate_(bytes); bytes *= 2) {
    std::string text;
    json::Printer printer(text, {}, std::min(bytes, bytes_max), base::kUnlimitedMemory);
    if (as_array) printer.Open('[');
    for (const json::Match& match : matches) {
      if (printer.overflowed()) break;
      if (as_array) printer.Element();
      printer.Print(match.node);
    }
    if (as_array) printer.Close(']');
    if (!printer.overflowed() || bytes >= bytes_max) return text;
  }
  return queries::NoMemory();
}

queries::Result<std::optional<queries::LoadedValue>> Source::Load(std::string_view hash_field,
                                                                  const json::Path& path,
                                                                  bool as_array,
                                                                  size_t bytes_max) const {
  queries::LoadedValue value;
  if (is_hash()) {
    queries::Result<std::optional<std::string>> read = HashField(hash_field);
    if (!read) return std::unexpected(read.error());
    std::optional<std::string>& bytes = *read;
    if (!bytes) return std::nullopt;
    value.text = std::move(*bytes);
    return value;
  }
  const auto selected = Select(path);
  if (!selected) return std::unexpected(selected.error());
  const std::optional<std::vector<json::Match>>& matches = *selected;
  if (!matches) return std::unexpected<std::string>("ERR A path to return needs too much work");
  if (matches->empty()) return std::nullopt;
  const json::Node first = matches->front().node;
  if (as_array || path.is_root() || first.is_container() || first.is_number()) {
    auto text =
        Print(std::span(*matches).first(as_array ? matches->size() : 1), as_array, bytes_max);
    if (!text) return std::unexpected(text.error());
    value.text = std::move(*text);
    value.is_number = !as_array && first.is_number();
  } else if (first.kind() == json::Kind::kString) {
    if (!may_allocate_(first.string().size())) return queries::NoMemory();
    value.text = first.string();
  } else if (first.kind() == json::Kind::kBoolean) {
    value.text.push_back(first.boolean() ? '1' : '0');
    value.is_number = true;
  } else {
    return std::nullopt;
  }
  return value;
}

queries::Result<void> Source::LoadAll(bool as_array,
                                      std::vector<queries::LoadedValue>& values) const {
  if (is_hash()) {
    const size_t count = values.size() + item_.hash().size();
    if (!may_allocate_(memory_bytes() + count * sizeof(queries::LoadedValue)))
      return queries::NoMemory();
    values.reserve(count);
    item_.hash().ForEach([&](std::string_view field, std::string_view value) {
      if (!HasExpired(field)) values.push_back({std::string(field), std::string(value)});
    });
    return {};
  }
  const json::Match root{static_cast<const json::Document&>(item_.family()).root(), 0, 0};
  queries::Result<std::string> text = Print({&root, 1}, as_array, SIZE_MAX);
  if (!text) return std::unexpected(text.error());
  values.push_back({"$", std::move(*text)});
  return {};
}

}  // namespace server::indexes
