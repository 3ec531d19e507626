#include "server/families/search/indexes/key_filter.h"

#include <algorithm>
#include <utility>

#include "server/families/search/queries/arguments.h"

namespace server::indexes {

queries::Result<KeyFilter> KeyFilter::Compile(const queries::Schema& schema) {
  KeyFilter filter(schema);
  if (!schema.filter) return filter;
  if (schema.filter->size() > aggregation::kMaxExpressionBytes)
    return std::unexpected(queries::TooMany("bytes in FILTER", aggregation::kMaxExpressionBytes));
  std::vector<std::string>& names = filter.names_;
  const auto resolve = [&names](std::string_view name) -> queries::Result<size_t> {
    const auto index = static_cast<size_t>(std::ranges::find(names, name) - names.begin());
    if (index == aggregation::kMaxProperties)
      return std::unexpected(queries::TooMany("fields in FILTER", aggregation::kMaxProperties));
    if (index == names.size()) names.emplace_back(name);
    return index;
  };
  auto expression = aggregation::Expression::Compile(*schema.filter, resolve,
                                                     aggregation::Expression::Nulls::kIncomparable);
  if (!expression) return std::unexpected(expression.error());
  filter.expression_ = std::move(*expression);
  return filter;
}

queries::Result<aggregation::Value> KeyFilter::Read(const std::string& name,
                                                    const Source& source) const {
  constexpr size_t kBytesMax = aggregation::kMaxStringBytes;
  const queries::Field* const field = schema_->Find(name);
  if (field == nullptr && schema_->on_json) return aggregation::Value();
  auto loaded = field != nullptr
                    ? source.Load(field->path, field->json_path, /*as_array=*/false, kBytesMax)
                    : source.Load(name, {}, /*as_array=*/false, kBytesMax);
  if (!loaded) return std::unexpected(loaded.error());
  std::optional<queries::LoadedValue>& read = *loaded;
  if (!read) return aggregation::Value();
  aggregation::Value value = aggregation::Value::Text(std::move(read->text));
  if (read->is_number || (field != nullptr && field->type == queries::FieldType::kNumeric)) {
    if (const std::optional<double> number = value.ToNumber())
      return aggregation::Value::Number(*number);
  }
  return value;
}

queries::Result<bool> KeyFilter::Accepts(std::string_view key, const Source& source,
                                         uint64_t& work) {
  if (!expression_) return true;
  std::vector<aggregation::Value> row;
  for (const std::string& name : names_) {
    queries::Result<aggregation::Value> value =
        name == "__key" ? aggregation::Value::Text(std::string(key)) : Read(name, source);
    if (!value) return std::unexpected(value.error());
    row.push_back(std::move(*value));
  }
  work += 20 * schema_->filter->size() + aggregation::BytesOf(row);
  aggregation::Budget budget;
  budget.AllowSteps(aggregation::kMaxStepsPerHit);
  const queries::Result<aggregation::Value> result = expression_->Evaluate(row, budget);
  if (!result) return std::unexpected("The FILTER has failed: " + result.error());
  return result->IsTrue();
}

}  // namespace server::indexes
