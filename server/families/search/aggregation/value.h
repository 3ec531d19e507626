// The values of properties and expressions, and the rows that pass between the stages.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "server/families/search/queries/hits.h"

namespace server::aggregation {

struct Value {
  enum class Kind : uint8_t { kNumber, kText, kList, kNull };  // In the order of sorting.

  static Value Number(double number) { return {.kind = Kind::kNumber, .number = number}; }
  static Value Text(std::string text) { return {.kind = Kind::kText, .text = std::move(text)}; }
  // Takes the JSON array of a path's matches. The value is the first match, or the first element if
  // that is an array.
  static Value FirstOf(std::string matches);

  bool is_null() const { return kind == Kind::kNull; }
  bool is_number() const { return kind == Kind::kNumber; }
  bool is_list() const { return kind == Kind::kList; }

  bool IsTrue() const;
  std::optional<double> ToNumber() const;  // Also of a text that is a number.
  std::string TakeText();                  // Of a number or a text.
  std::string TakeShown() { return matches.empty() ? TakeText() : std::move(matches); }
  size_t Bytes() const;

  Kind kind = Kind::kNull;
  double number = 0;
  std::string text = {};  // A loaded number keeps its digits here, since a double may round them.
  std::vector<std::string> list = {};
  std::string matches = {};  // From FirstOf. A reply shows them instead of the value.

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.number, self.text, self.list, self.matches);
  }
};

// A total order, whose result is negative, zero or positive. NaN follows the other numbers.
int Compare(const Value& a, const Value& b);
// Null comes last in both directions.
int CompareForSort(const Value& a, const Value& b, bool descending);
// Returns the one form of all values that compare equal.
Value Canonical(const Value& value);
// The scalars among the matches of a path and in their arrays, each as its minified text, and once.
// It is empty if they have an object.
std::vector<std::string_view> ScalarsIn(std::string_view matches);
size_t BytesOf(std::span<const Value> values);

struct Record {
  size_t Bytes() const;

  // These two order the rows, whatever the order in which they arrive.
  double rank = 0;
  std::string key = {};  // Empty for a group.

  std::vector<Value> values = {};  // One for each property.
  std::vector<Value> sort_values = {};
  std::vector<queries::LoadedValue> others = {};  // From LOAD *.

  static auto Fields(auto& self) {
    return std::tie(self.rank, self.key, self.values, self.sort_values, self.others);
  }
};

}  // namespace server::aggregation
