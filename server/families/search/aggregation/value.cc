#include "server/families/search/aggregation/value.h"

#include <charconv>
#include <cmath>
#include <set>
#include <string_view>

#include "server/families/json/text.h"
#include "storage/types/number.h"

namespace server::aggregation {
namespace {

std::string FormatNumber(double number) {
  if (std::isnan(number)) return "nan";
  if (std::abs(number) < 0x1p63 && number == std::trunc(number))
    return std::to_string(static_cast<int64_t>(number));
  char buffer[32];
  return {buffer,
          std::to_chars(buffer, std::end(buffer), number, std::chars_format::general, 12).ptr};
}

std::string_view LeadingScalar(std::string_view json) {
  if (!json.starts_with('"')) return json.substr(0, json.find_first_of(",[]{"));
  size_t end = 1;
  while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
  return json.substr(0, end + 1);
}

// Returns the text of the value that FirstOf takes, or nothing if that is no scalar. The matches
// are minified, and may be too large to parse for each row.
std::string_view FirstScalarIn(std::string_view matches) {
  if (!matches.starts_with('[')) return {};
  matches.remove_prefix(matches.starts_with("[[") ? 2 : 1);
  return LeadingScalar(matches);
}

}  // namespace

Value Value::FirstOf(std::string matches) {
  const std::string_view scalar = FirstScalarIn(matches);
  const json::Parsed parsed = json::ParseText(scalar);
  if (!parsed.error.empty()) return Text(std::move(matches));
  const json::Node node = parsed.node();
  Value value;
  if (node.kind() == json::Kind::kString) {
    value = Text(std::string(node.string()));
  } else if (node.kind() == json::Kind::kBoolean) {
    value = Number(node.boolean() ? 1 : 0);
  } else if (node.is_number()) {
    value = {.kind = Kind::kNumber, .number = node.number(), .text = std::string(scalar)};
  }
  value.matches = std::move(matches);
  return value;
}

bool Value::IsTrue() const { return is_number() ? number != 0 : !text.empty() || !list.empty(); }

std::optional<double> Value::ToNumber() const {
  if (is_number()) return number;
  return kind == Kind::kText ? storage::ParseDouble(text) : std::nullopt;
}

std::string Value::TakeText() {
  return is_number() && text.empty() ? FormatNumber(number) : std::move(text);
}

size_t Value::Bytes() const {
  size_t bytes = sizeof(Value) + text.size() + matches.size();
  for (const std::string& element : list) bytes += sizeof(std::string) + element.size();
  return bytes;
}

int Compare(const Value& a, const Value& b) {
  if (a.kind != b.kind) return a.kind < b.kind ? -1 : 1;
  if (a.is_list()) return a.list == b.list ? 0 : (a.list < b.list ? -1 : 1);
  if (!a.is_number()) return a.text.compare(b.text);
  if (a.number < b.number) return -1;
  if (a.number > b.number) return 1;
  return int{std::isnan(a.number)} - int{std::isnan(b.number)};
}

int CompareForSort(const Value& a, const Value& b, bool descending) {
  return descending && !a.is_null() && !b.is_null() ? Compare(b, a) : Compare(a, b);
}

Value Canonical(const Value& value) {
  if (value.is_null()) return {};
  Value canonical = value.is_number()
                        ? Value::Number(value.number == 0 ? 0 : value.number)
                        : Value{.kind = value.kind, .text = value.text, .list = value.list};
  if (!value.matches.empty())
    canonical.matches.append("[").append(FirstScalarIn(value.matches)).append("]");
  return canonical;
}

std::vector<std::string_view> ScalarsIn(std::string_view matches) {
  std::set<std::string_view> scalars;
  for (size_t at = 0; (at = matches.find_first_not_of("[],", at)) != std::string_view::npos;) {
    const std::string_view scalar = LeadingScalar(matches.substr(at));
    if (scalar.empty()) return {};
    scalars.insert(scalar.ends_with(".0") ? scalar.substr(0, scalar.size() - 2)
                                          : scalar);  // 1.0 is 1.
    at += scalar.size();
  }
  return {scalars.begin(), scalars.end()};
}

size_t BytesOf(std::span<const Value> values) {
  size_t bytes = 0;
  for (const Value& value : values) bytes += value.Bytes();
  return bytes;
}

size_t Record::Bytes() const {
  size_t bytes = sizeof(Record) + key.size() + BytesOf(values) + BytesOf(sort_values);
  for (const queries::LoadedValue& other : others)
    bytes += sizeof(other) + other.name.size() + other.text.size();
  return bytes;
}

}  // namespace server::aggregation
