#include "server/families/search/indexes/source.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "server/call/numbers.h"
#include "server/families/json/document.h"
#include "server/families/json/text.h"
#include "server/families/search/indexes/documents.h"
#include "storage/keyspace/item.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/hash.h"

namespace server::indexes {
namespace {

using queries::FieldType;
using Outcome = queries::Result<void>;

constexpr size_t kRowGrowthMax = 16;  // A row is at most four times as large as its JSON array.

tl::unexpected<std::string> Unfit(const queries::Field& field, std::string_view reason) {
  return tl::unexpected("The field " + field.name + " " + std::string(reason));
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

Outcome AddScalar(const queries::Field& field, json::Node node, FieldValues& values) {
  const json::Kind kind = node.kind();
  if (kind == json::Kind::kNull) return {};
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

Outcome AddNode(const queries::Field& field, json::Node node, FieldValues& values) {
  const bool is_array = node.kind() == json::Kind::kArray;
  if (field.type == FieldType::kVector) {
    if (!is_array) return Unfit(field, "is not an array of numbers");
    std::vector<float> vector;
    for (json::Cursor child(node); child.Next() && vector.size() <= field.vector.dimensions;) {
      if (!child.value().is_number()) return Unfit(field, "is not an array of numbers");
      vector.push_back(static_cast<float>(child.value().number()));
    }
    return AddVector(field, vector, values);
  }
  if (!is_array) return AddScalar(field, node, values);
  for (json::Cursor child(node); child.Next();) {
    if (Outcome added = AddScalar(field, child.value(), values); !added) return added;
  }
  return {};
}

}  // namespace

vectors::Space SpaceOf(const queries::VectorOptions& options) {
  return {vectors::Precision::kFloat32, options.dimensions, options.metric};
}

bool Source::Fits(const queries::Schema& schema, const storage::Item& item, int64_t now_ms) {
  if (item.expires() && item.expire_at_ms() <= now_ms) return false;
  if (schema.on_json)
    return item.type() == storage::Type::kFamily && &item.family().type() == &json::Document::kType;
  if (item.type() != storage::Type::kHash) return false;
  const storage::FieldDeadlines* deadlines = item.hash().deadlines();
  return deadlines == nullptr || deadlines->size() < item.hash().size() ||
         deadlines->last() > now_ms;
}

bool Source::is_hash() const { return item_.type() == storage::Type::kHash; }

bool Source::HasExpired(std::string_view hash_field) const {
  return item_.fields_expire() &&
         item_.hash().Deadline(hash_field).value_or(kNoDeadline) <= now_ms_;
}

int64_t Source::DeadlineMs(const queries::Schema& schema) const {
  int64_t first_ms = item_.expires() ? item_.expire_at_ms() : kNoDeadline;
  if (const storage::FieldDeadlines* deadlines = is_hash() ? item_.hash().deadlines() : nullptr) {
    if (deadlines->size() == item_.hash().size()) first_ms = std::min(first_ms, deadlines->last());
    for (const queries::Field& field : schema.fields) {
      const int64_t at_ms = deadlines->Of(field.path).value_or(kNoDeadline);
      if (at_ms > now_ms_) first_ms = std::min(first_ms, at_ms);
    }
  }
  return first_ms;
}

std::optional<std::string> Source::HashField(std::string_view name) const {
  storage::IntegerBuffer buffer;
  const std::optional<std::string_view> value = item_.hash().Get(name, buffer);
  if (!value || HasExpired(name)) return std::nullopt;
  return std::string(*value);
}

std::optional<std::vector<json::Match>> Source::Select(const json::Path& path) const {
  const auto& document = static_cast<const json::Document&>(item_.family());
  json::Budget budget(json::Budget::StepsFor(document.memory_bytes()));
  json::Selection selection = json::Select(path.segments, document.root(), budget);
  if (budget.exhausted()) return std::nullopt;
  return std::move(selection.matches);
}

queries::Result<FieldValues> Source::Read(const queries::Field& field) const {
  FieldValues values;
  if (is_hash()) {
    std::optional<std::string> bytes = HashField(field.path);
    values.is_present = bytes.has_value();
    const Outcome added = bytes ? AddBytes(field, std::move(*bytes), values) : Outcome();
    if (!added) return tl::unexpected(added.error());
    return values;
  }
  const std::optional<std::vector<json::Match>> matches = Select(field.json_path);
  if (!matches) return Unfit(field, "has a path that needs too many steps");
  for (const json::Match& match : *matches) {
    if (match.node.kind() == json::Kind::kNull) continue;
    values.is_present = true;
    if (const Outcome added = AddNode(field, match.node, values); !added)
      return tl::unexpected(added.error());
    if (values.rows.size() > kRowGrowthMax * memory_bytes())
      return Unfit(field, "has a path that selects the same vectors too often");
  }
  return values;
}

size_t Source::memory_bytes() const { return item_.memory_bytes(); }

queries::Result<std::optional<queries::LoadedValue>> Source::Load(std::string_view hash_field,
                                                                  const json::Path& path,
                                                                  bool as_array,
                                                                  size_t bytes_max) const {
  queries::LoadedValue value;
  if (is_hash()) {
    std::optional<std::string> bytes = HashField(hash_field);
    if (!bytes) return std::nullopt;
    value.text = std::move(*bytes);
    return value;
  }
  const std::optional<std::vector<json::Match>> matches = Select(path);
  if (!matches) return tl::unexpected<std::string>("ERR A path to return needs too much work");
  if (matches->empty()) return std::nullopt;
  const json::Node first = matches->front().node;
  if (as_array) {
    json::Printer printer(value.text, {}, bytes_max);
    printer.Open('[');
    for (const json::Match& match : *matches) {
      if (printer.overflowed()) break;
      printer.Element();
      printer.Print(match.node);
    }
    printer.Close(']');
  } else if (first.kind() == json::Kind::kString && !path.is_root()) {
    value.text = first.string();
  } else if (first.kind() == json::Kind::kNull && !path.is_root()) {
    return std::nullopt;
  } else if (first.kind() == json::Kind::kBoolean && !path.is_root()) {
    value.text.push_back(first.boolean() ? '1' : '0');
    value.is_number = true;
  } else {
    value.text = json::ToText(first);
    value.is_number = first.is_number();
  }
  return value;
}

void Source::LoadAll(bool as_array, std::vector<queries::LoadedValue>& values) const {
  if (is_hash()) {
    item_.hash().ForEach([&](std::string_view field, std::string_view value) {
      if (!HasExpired(field)) values.push_back({std::string(field), std::string(value)});
    });
  } else {
    const std::string text =
        json::ToText(static_cast<const json::Document&>(item_.family()).root());
    values.push_back({"$", as_array ? "[" + text + "]" : text});
  }
}

}  // namespace server::indexes
