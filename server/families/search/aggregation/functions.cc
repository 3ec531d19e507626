#include "server/families/search/aggregation/functions.h"

#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <compare>
#include <cstring>

#include "base/ascii.h"
#include "server/commands/sorted_sets/geo_hash.h"
#include "server/families/search/aggregation/dates.h"
#include "server/families/search/queries/words.h"

namespace server::aggregation {
namespace {

using Arguments = std::span<Value>;

Value Truth(bool holds) { return Value::Number(holds ? 1 : 0); }
Value Count(size_t count) { return Value::Number(static_cast<double>(count)); }

// A text is compared with a number as a number. Null equals only null.
std::partial_ordering Relate(Arguments a) {
  if (a[0].is_number() || a[1].is_number()) {
    const std::optional<double> left = a[0].ToNumber();
    const std::optional<double> right = a[1].ToNumber();
    return left && right ? *left <=> *right : std::partial_ordering::unordered;
  }
  if (a[0].kind != a[1].kind) return std::partial_ordering::unordered;
  return Compare(a[0], a[1]) <=> 0;
}

Value Upper(Arguments a) {
  std::string upper;
  for (std::string_view rest = a[0].text; !rest.empty();) {
    utf8proc_int32_t code = 0;
    const utf8proc_ssize_t size =
        utf8proc_iterate(reinterpret_cast<const uint8_t*>(rest.data()), std::ssize(rest), &code);
    if (size > 1) {
      uint8_t bytes[4];
      upper.append(bytes, bytes + utf8proc_encode_char(utf8proc_toupper(code), bytes));
    } else {
      upper += base::ToUpper(rest[0]);
    }
    rest.remove_prefix(size > 1 ? static_cast<size_t>(size) : 1);
  }
  return Value::Text(std::move(upper));
}

// Unlike string_view::find, memmem takes linear time.
Value CountOccurrences(Arguments a) {
  std::string_view rest = a[0].text;
  const std::string& part = a[1].text;
  if (part.empty()) return Count(rest.size() + 1);
  size_t count = 0;
  while (const void* found = memmem(rest.data(), rest.size(), part.data(), part.size())) {
    rest = {static_cast<const char*>(found) + part.size(), rest.data() + rest.size()};
    ++count;
  }
  return Count(count);
}

// A negative offset counts from the end. A count of -1 reaches the end, and -2 stops before it.
Value Substring(Arguments a) {
  if (std::isnan(a[1].number) || std::isnan(a[2].number)) return {};
  const auto size = static_cast<double>(a[0].text.size());
  const double offset = std::trunc(a[1].number);
  const double count = std::trunc(a[2].number);
  const double begin = std::clamp(offset < 0 ? size + offset : offset, 0.0, size);
  const double end = std::clamp(count < 0 ? size + count + 1 : begin + count, begin, size);
  return Value::Text(
      a[0].text.substr(static_cast<size_t>(begin), static_cast<size_t>(end - begin)));
}

// Returns null for a format that Invoke must refuse.
Value Format(Arguments a) {
  const std::string& format = a[0].text;
  std::string text;
  size_t next = 1;
  for (size_t i = 0; i < format.size(); ++i) {
    const bool is_directive = format[i] == '%';
    if (is_directive) ++i;
    if (!is_directive || format[i] == '%') {
      text += format[i];
      continue;
    }
    if (format[i] != 's' || next == a.size() || a[next].is_list()) return {};
    text += a[next].is_null() ? "(null)" : a[next].TakeText();
    ++next;
  }
  return Value::Text(std::move(text));
}

std::array<bool, 256> SetOf(std::string_view bytes) {
  std::array<bool, 256> set = {};
  for (const char c : bytes) set[static_cast<uint8_t>(c)] = true;
  return set;
}

Value Split(Arguments a) {
  const auto separates = SetOf(a.size() > 1 ? std::string_view(a[1].text) : ",");
  const auto strips = SetOf(a.size() > 2 ? std::string_view(a[2].text) : " ");
  const std::string_view text = a[0].text;
  Value parts{.kind = Value::Kind::kList};
  size_t bytes = 0;
  for (size_t begin = 0, end = 0; begin < text.size() && bytes <= kMaxStringBytes; begin = ++end) {
    while (end < text.size() && !separates[static_cast<uint8_t>(text[end])]) ++end;
    std::string_view part = text.substr(begin, end - begin);
    while (!part.empty() && strips[static_cast<uint8_t>(part.front())]) part.remove_prefix(1);
    while (!part.empty() && strips[static_cast<uint8_t>(part.back())]) part.remove_suffix(1);
    if (part.empty()) continue;
    parts.list.emplace_back(part);
    bytes += sizeof(std::string) + part.size();
  }
  return parts;
}

// Takes a text with a longitude and a latitude, or two numbers.
std::optional<commands::GeoPoint> TakePoint(Arguments& rest) {
  if (rest.empty()) return std::nullopt;
  const std::string& text = rest[0].text;
  const size_t gap = text.find_first_of(", ");
  const size_t second = text.find_first_not_of(", ", gap);
  const auto degrees = [](const Value& value) { return value.ToNumber().value_or(NAN); };
  commands::GeoPoint point{NAN, NAN};
  if (second != std::string::npos) {
    point = {degrees(Value::Text(text.substr(0, gap))), degrees(Value::Text(text.substr(second)))};
    rest = rest.subspan(1);
  } else if (rest.size() >= 2) {
    point = {degrees(rest[0]), degrees(rest[1])};
    rest = rest.subspan(2);
  }
  const bool is_valid = std::abs(point.longitude) <= 180 && std::abs(point.latitude) <= 90;
  return is_valid ? std::optional(point) : std::nullopt;
}

Value GeoDistance(Arguments a) {
  const std::optional<commands::GeoPoint> from = TakePoint(a);
  const std::optional<commands::GeoPoint> to = TakePoint(a);
  if (!from || !to || !a.empty()) return {};
  return Value::Number(std::round(100 * commands::MetersBetween(*from, *to)) / 100);
}

constexpr Function kFunctions[] = {
    {"+", "n", 2, 2, [](Arguments a) { return Value::Number(a[0].number + a[1].number); }},
    {"-", "n", 2, 2, [](Arguments a) { return Value::Number(a[0].number - a[1].number); }},
    {"*", "n", 2, 2, [](Arguments a) { return Value::Number(a[0].number * a[1].number); }},
    {"/", "n", 2, 2, [](Arguments a) { return Value::Number(a[0].number / a[1].number); }},
    {"%", "n", 2, 2,
     [](Arguments a) { return Value::Number(std::fmod(a[0].number, a[1].number)); }},
    {"^", "n", 2, 2, [](Arguments a) { return Value::Number(std::pow(a[0].number, a[1].number)); }},
    {"0-", "n", 1, 1, [](Arguments a) { return Value::Number(-a[0].number); }},
    {"!", "v", 1, 1, [](Arguments a) { return Truth(!a[0].IsTrue()); }},
    {"==", "v", 2, 2, [](Arguments a) { return Truth(std::is_eq(Relate(a))); }},
    {"!=", "v", 2, 2, [](Arguments a) { return Truth(std::is_neq(Relate(a))); }},
    {"<", "v", 2, 2, [](Arguments a) { return Truth(std::is_lt(Relate(a))); }},
    {"<=", "v", 2, 2, [](Arguments a) { return Truth(std::is_lteq(Relate(a))); }},
    {">", "v", 2, 2, [](Arguments a) { return Truth(std::is_gt(Relate(a))); }},
    {">=", "v", 2, 2, [](Arguments a) { return Truth(std::is_gteq(Relate(a))); }},
    {"exists", "v", 1, 1, [](Arguments a) { return Truth(!a[0].is_null()); }},
    {"abs", "n", 1, 1, [](Arguments a) { return Value::Number(std::abs(a[0].number)); }},
    {"ceil", "n", 1, 1, [](Arguments a) { return Value::Number(std::ceil(a[0].number)); }},
    {"floor", "n", 1, 1, [](Arguments a) { return Value::Number(std::floor(a[0].number)); }},
    {"sqrt", "n", 1, 1, [](Arguments a) { return Value::Number(std::sqrt(a[0].number)); }},
    {"exp", "n", 1, 1, [](Arguments a) { return Value::Number(std::exp(a[0].number)); }},
    {"log", "n", 1, 1, [](Arguments a) { return Value::Number(std::log(a[0].number)); }},
    {"log2", "n", 1, 1, [](Arguments a) { return Value::Number(std::log2(a[0].number)); }},
    {"to_number", "n", 1, 1, [](Arguments a) { return Value::Number(a[0].number); }},
    {"to_str", "t", 1, 1, [](Arguments a) { return std::move(a[0]); }},
    {"lower", "t", 1, 1, [](Arguments a) { return Value::Text(queries::FoldCase(a[0].text)); }},
    {"upper", "t", 1, 1, Upper},
    {"strlen", "t", 1, 1, [](Arguments a) { return Count(a[0].text.size()); }},
    {"startswith", "t", 2, 2, [](Arguments a) { return Truth(a[0].text.starts_with(a[1].text)); }},
    {"contains", "t", 2, 2, CountOccurrences},
    {"substr", "tn", 3, 3, Substring},
    {"format", "tv", 1, kMaxProperties, Format},
    {"split", "t", 1, 3, Split},
    {"geodistance", "v", 2, 4, GeoDistance},
};

}  // namespace

const Function* FindFunction(std::string_view name) {
  for (const auto table : {std::span<const Function>(kFunctions), DateFunctions()}) {
    for (const Function& function : table) {
      if (base::EqualsIgnoreCase(name, function.name)) return &function;
    }
  }
  return nullptr;
}

Result<Value> Invoke(const Function& function, std::span<Value> arguments) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    Value& argument = arguments[i];
    const char type = function.parameters[std::min(i, function.parameters.size() - 1)];
    if (type == 'v' || (type == 'n' && argument.is_number())) continue;
    if (argument.is_null()) return Value();
    if (argument.is_list()) return Failure(Quoted(function.name) + " cannot take a list");
    if (type == 't') {
      argument = Value::Text(argument.TakeText());
    } else if (const std::optional<double> number = argument.ToNumber()) {
      argument.number = *number;
    } else {
      return Failure("Could not convert " + Quoted(argument.text) + " to a number");
    }
  }
  Value result = function.compute(arguments);
  if (function.compute == Format && result.is_null())
    return Failure("format takes only %% and %s, with a number or a string for each %s");
  if (result.Bytes() > sizeof(Value) + kMaxStringBytes)
    return Beyond(kMaxStringBytes, "bytes in the result of a function");
  return result;
}

}  // namespace server::aggregation
