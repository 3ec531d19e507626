#include "server/families/vectors/sets/filter.h"

#include <simdjson.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "server/families/json/text.h"

namespace server::vector_sets {

// clang-format off
enum class Op : uint8_t {
  kLiteral, kField, kOpen, kClose, kOr, kAnd, kEqual, kUnequal, kLess, kAtMost, kGreater, kAtLeast,
  kIn, kAdd, kSubtract, kMultiply, kDivide, kModulo, kPower, kNot,
};

struct Operator {
  std::string_view text;
  Op op;
  int precedence;
};

// An operator comes before those that are its prefixes.
constexpr Operator kOperators[] = {
    {"(", Op::kOpen, 0},      {")", Op::kClose, 0},    {"or", Op::kOr, 1},     {"||", Op::kOr, 1},
    {"and", Op::kAnd, 2},     {"&&", Op::kAnd, 2},     {"==", Op::kEqual, 3},  {"!=", Op::kUnequal, 3},
    {"<=", Op::kAtMost, 3},   {">=", Op::kAtLeast, 3}, {"<", Op::kLess, 3},    {">", Op::kGreater, 3},
    {"in", Op::kIn, 3},       {"+", Op::kAdd, 4},      {"-", Op::kSubtract, 4}, {"**", Op::kPower, 6},
    {"*", Op::kMultiply, 5},  {"/", Op::kDivide, 5},   {"%", Op::kModulo, 5},  {"not", Op::kNot, 7},
    {"!", Op::kNot, 7},
};
// clang-format on

struct Scalar {
  enum class Kind : uint8_t { kNumber, kString, kNull, kList };
  Kind kind = Kind::kNumber;
  double number = 0;
  std::string_view text = {};
  size_t first = 0;  // A list is a range of Program::items.
  size_t end = 0;
};

struct Step {
  Op op;
  int precedence = 0;
  Scalar value = {};  // A literal, or the name of a field.
};

namespace {

Scalar Number(double number) { return {.number = number}; }
Scalar Truth(bool truth) { return Number(truth ? 1 : 0); }

double ToNumber(const Scalar& value) {
  if (value.kind != Scalar::Kind::kString) return value.number;
  double number = 0;
  const char* end = value.text.data() + value.text.size();
  return std::from_chars(value.text.data(), end, number).ptr == end ? number : 0;
}

bool IsTrue(const Scalar& value) {
  return value.kind == Scalar::Kind::kList || value.number != 0 || !value.text.empty();
}

bool AreEqual(const Scalar& a, const Scalar& b) {
  if (a.kind == Scalar::Kind::kNull || b.kind == Scalar::Kind::kNull) return a.kind == b.kind;
  if (a.kind == Scalar::Kind::kString && b.kind == a.kind) return a.text == b.text;
  return ToNumber(a) == ToNumber(b);
}

bool IsLetter(char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; }

void SkipSpace(std::string_view& rest) {
  rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(" \t\r\n")));
}

// A word must not run on into further letters.
bool TakeToken(std::string_view& rest, std::string_view token) {
  if (!rest.starts_with(token)) return false;
  if (IsLetter(token[0]) && rest.size() > token.size() && IsLetter(rest[token.size()]))
    return false;
  rest.remove_prefix(token.size());
  return true;
}

}  // namespace

// The expression in postfix order, so that neither parsing nor evaluation recurses.
struct Filter::Program {
  // Returns where the fault is, if there is one.
  std::optional<std::string_view> Compile(std::string_view expression);
  std::optional<Scalar> TakeScalar(std::string_view& rest);
  std::optional<Step> TakeOperand(std::string_view& rest);
  std::optional<Scalar> FromJson(simdjson::dom::element element, bool nested);
  bool Contains(const Scalar& whole, const Scalar& part) const;
  Scalar Apply(Op op, const Scalar& a, const Scalar& b) const;

  std::vector<Step> steps;
  std::string strings;        // Unescaped literals. It is reserved, so views of it stay valid.
  std::vector<Scalar> items;  // Those of literal lists, then those of the current element.
  size_t literal_items = 0;
  std::vector<Scalar> stack;
  simdjson::dom::parser parser;
};

std::optional<Scalar> Filter::Program::TakeScalar(std::string_view& rest) {
  if (rest.starts_with('"') || rest.starts_with('\'')) {
    const size_t start = strings.size();
    for (size_t i = 1; i < rest.size(); ++i) {
      if (rest[i] == rest[0]) {
        rest.remove_prefix(i + 1);
        return Scalar{.kind = Scalar::Kind::kString,
                      .text = std::string_view(strings).substr(start)};
      }
      if (rest[i] == '\\' && rest.find_first_of("\\\"'", i + 1) == i + 1) ++i;
      strings += rest[i];
    }
    return std::nullopt;
  }
  const size_t digit = rest.starts_with('-') ? 1 : 0;
  if (rest.size() <= digit || !base::IsDigit(rest[digit])) return std::nullopt;
  double number = 0;
  const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
  if (error != std::errc()) return std::nullopt;
  rest.remove_prefix(static_cast<size_t>(end - rest.data()));
  return Number(number);
}

std::optional<Step> Filter::Program::TakeOperand(std::string_view& rest) {
  if (TakeToken(rest, "true")) return Step{.op = Op::kLiteral, .value = Truth(true)};
  if (TakeToken(rest, "false")) return Step{.op = Op::kLiteral, .value = Truth(false)};
  if (TakeToken(rest, "null")) return Step{.op = Op::kLiteral, .value = {Scalar::Kind::kNull}};
  if (TakeToken(rest, ".")) {
    const std::string_view name(rest.begin(), std::find_if(rest.begin(), rest.end(), [](char c) {
                                  return !IsLetter(c) && !base::IsDigit(c) && c != '_' && c != '-';
                                }));
    rest.remove_prefix(name.size());
    return Step{.op = Op::kField, .value = {.text = name}};
  }
  if (!TakeToken(rest, "[")) {
    const std::optional<Scalar> scalar = TakeScalar(rest);
    if (!scalar) return std::nullopt;
    return Step{.op = Op::kLiteral, .value = *scalar};
  }
  const size_t first = items.size();
  for (SkipSpace(rest); !TakeToken(rest, "]"); SkipSpace(rest)) {
    const std::optional<Scalar> item = TakeScalar(rest);
    if (!item) return std::nullopt;
    items.push_back(*item);
    SkipSpace(rest);
    if (!TakeToken(rest, ",") && !rest.starts_with(']')) return std::nullopt;
  }
  return Step{.op = Op::kLiteral,
              .value = {.kind = Scalar::Kind::kList, .first = first, .end = items.size()}};
}

// Dijkstra's shunting yard.
std::optional<std::string_view> Filter::Program::Compile(std::string_view expression) {
  strings.reserve(expression.size());
  std::vector<Step> waiting;
  const auto release = [&](int precedence) {
    for (; !waiting.empty() && waiting.back().precedence >= precedence; waiting.pop_back()) {
      steps.push_back(waiting.back());
    }
  };
  bool wants_operand = true;
  std::string_view rest = expression;
  for (SkipSpace(rest); !rest.empty(); SkipSpace(rest)) {
    const bool is_sign = wants_operand && rest.starts_with('-');
    const Operator* found = std::find_if(
        std::begin(kOperators), std::end(kOperators),
        [&](const Operator& known) { return !is_sign && TakeToken(rest, known.text); });
    if (found == std::end(kOperators)) {
      const std::optional<Step> operand = TakeOperand(rest);
      if (!operand) return rest;
      if (!std::exchange(wants_operand, false)) return expression;
      steps.push_back(*operand);
    } else if (wants_operand != (found->op == Op::kOpen || found->op == Op::kNot)) {
      return expression;
    } else if (found->op == Op::kClose) {
      release(1);
      if (waiting.empty()) return expression;
      waiting.pop_back();
    } else {
      if (!wants_operand) release(found->precedence + (found->op == Op::kPower ? 1 : 0));
      waiting.push_back({found->op, found->precedence});
      wants_operand = true;
    }
  }
  release(1);
  if (wants_operand || !waiting.empty()) return expression;
  literal_items = items.size();
  return std::nullopt;
}

std::optional<Scalar> Filter::Program::FromJson(simdjson::dom::element element, bool nested) {
  if (element.is_null()) return Scalar{Scalar::Kind::kNull};
  if (element.is_bool()) return Truth(element.get_bool().value_unsafe());
  if (element.is_number()) return Number(element.get_double().value_unsafe());
  if (element.is_string()) {
    return Scalar{.kind = Scalar::Kind::kString, .text = element.get_string().value_unsafe()};
  }
  simdjson::dom::array array;
  if (element.get(array) != simdjson::SUCCESS) return std::nullopt;
  if (nested) return Scalar{Scalar::Kind::kList};  // No operator looks into an inner list.
  const size_t first = items.size();
  for (const simdjson::dom::element child : array) {
    const std::optional<Scalar> item = FromJson(child, /*nested=*/true);
    if (!item) return std::nullopt;
    items.push_back(*item);
  }
  return Scalar{.kind = Scalar::Kind::kList, .first = first, .end = items.size()};
}

bool Filter::Program::Contains(const Scalar& whole, const Scalar& part) const {
  if (whole.kind == Scalar::Kind::kString && part.kind == whole.kind) {
    return whole.text.find(part.text) != std::string_view::npos;
  }
  return std::any_of(items.data() + whole.first, items.data() + whole.end,
                     [&](const Scalar& item) { return AreEqual(item, part); });
}

Scalar Filter::Program::Apply(Op op, const Scalar& a, const Scalar& b) const {
  // clang-format off
  switch (op) {
    case Op::kOr: return Truth(IsTrue(a) || IsTrue(b));
    case Op::kAnd: return Truth(IsTrue(a) && IsTrue(b));
    case Op::kEqual: return Truth(AreEqual(a, b));
    case Op::kUnequal: return Truth(!AreEqual(a, b));
    case Op::kIn: return Truth(Contains(b, a));
    case Op::kLess: return Truth(ToNumber(a) < ToNumber(b));
    case Op::kAtMost: return Truth(ToNumber(a) <= ToNumber(b));
    case Op::kGreater: return Truth(ToNumber(a) > ToNumber(b));
    case Op::kAtLeast: return Truth(ToNumber(a) >= ToNumber(b));
    case Op::kAdd: return Number(ToNumber(a) + ToNumber(b));
    case Op::kSubtract: return Number(ToNumber(a) - ToNumber(b));
    case Op::kMultiply: return Number(ToNumber(a) * ToNumber(b));
    case Op::kDivide: return Number(ToNumber(a) / ToNumber(b));
    case Op::kModulo: return Number(std::fmod(ToNumber(a), ToNumber(b)));
    default: return Number(std::pow(ToNumber(a), ToNumber(b)));
  }
  // clang-format on
}

Filter::Filter(std::string_view expression)
    : program_(std::make_unique<Program>()), error_(program_->Compile(expression)) {}

Filter::~Filter() = default;

bool Filter::Matches(std::string_view attributes) {
  simdjson::dom::object object;
  if (attributes.empty() || attributes.starts_with(json::kByteOrderMark) ||
      program_->parser.parse(attributes.data(), attributes.size()).get(object) !=
          simdjson::SUCCESS) {
    return false;
  }
  std::vector<Scalar>& stack = program_->stack;
  stack.clear();
  program_->items.resize(program_->literal_items);
  for (const Step& step : program_->steps) {
    if (step.op == Op::kLiteral) {
      stack.push_back(step.value);
    } else if (step.op == Op::kField) {
      simdjson::dom::element field;
      if (object.at_key(step.value.text).get(field) != simdjson::SUCCESS) return false;
      const std::optional<Scalar> value = program_->FromJson(field, /*nested=*/false);
      if (!value || program_->items.size() > kFilterItemsMax) return false;
      stack.push_back(*value);
    } else if (step.op == Op::kNot) {
      stack.back() = Truth(!IsTrue(stack.back()));
    } else {
      const Scalar right = stack.back();
      stack.pop_back();
      stack.back() = program_->Apply(step.op, stack.back(), right);
    }
  }
  return IsTrue(stack.back());
}

}  // namespace server::vector_sets
