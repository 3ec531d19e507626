#include "server/families/search/aggregation/expression.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/ascii.h"

namespace server::aggregation {
namespace {

struct Operator {
  std::string_view symbol;
  int precedence;

  bool compares() const { return precedence == 3 || precedence == 4; }
};

constexpr int kPowerPrecedence = 7;
// A symbol precedes those that are its prefixes.
constexpr Operator kOperators[] = {
    {"||", 1}, {"&&", 2}, {"==", 3}, {"!=", 3}, {"<=", 4}, {">=", 4}, {"<", 4},
    {">", 4},  {"+", 5},  {"-", 5},  {"*", 6},  {"/", 6},  {"%", 6},  {"^", kPowerPrecedence}};

bool IsInName(char c) {
  const char lower = base::ToLower(c);
  return (lower >= 'a' && lower <= 'z') || base::IsDigit(c) || c == '_' || c == '.' || c == '\\' ||
         static_cast<uint8_t>(c) >= 0x80;
}

}  // namespace

// Parses by precedence climbing. Its functions return false after they have set `error_`.
class Expression::Compiler {
 public:
  Compiler(std::string_view text, Resolver resolve, Nulls nulls)
      : text_(text), resolve_(resolve), nulls_(nulls) {}

  Result<Expression> Run() {
    if (ParseOperations(0, 0) && (AtEnd() || FailSyntax())) return std::move(result_);
    return std::unexpected(error_);
  }

 private:
  using Type = Instruction::Type;

  bool Fail(std::unexpected<std::string> failure) {
    error_ = std::move(failure.error());
    return false;
  }

  bool FailSyntax() {
    return Fail(Failure("Syntax error at offset " + std::to_string(at_) +
                        " of an expression, near " + Quoted(text_.substr(at_))));
  }

  // Skips white space.
  bool AtEnd() {
    at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size());
    return at_ == text_.size();
  }

  bool Take(std::string_view symbol) {
    if (AtEnd() || !text_.substr(at_).starts_with(symbol)) return false;
    at_ += symbol.size();
    return true;
  }

  char TakeCharacter() {
    if (text_[at_] == '\\' && at_ + 1 < text_.size()) ++at_;
    return text_[at_++];
  }

  std::string TakeName() {
    std::string name;
    while (at_ < text_.size() && IsInName(text_[at_])) name += TakeCharacter();
    return name;
  }

  const Operator* TakeOperator(int precedence_min) {
    for (const Operator& each : kOperators) {
      if (each.precedence >= precedence_min && Take(each.symbol)) return &each;
    }
    return nullptr;
  }

  bool Emit(Type type, size_t operand = 0, const Function* function = nullptr) {
    result_.program_.push_back({type, operand, function});
    return true;
  }

  bool EmitConstant(Value value) {
    result_.constants_.push_back(std::move(value));
    return Emit(Type::kConstant, result_.constants_.size() - 1);
  }

  // Whether the operand that ends before this instruction is the literal NULL.
  bool EndsWithNull(size_t end) const {
    const Instruction& last = result_.program_[end - 1];
    return last.type == Type::kConstant && result_.constants_[last.operand].is_null();
  }

  bool ParseOperations(int precedence_min, size_t depth) {
    if (depth > kMaxExpressionDepth)
      return Fail(Beyond(kMaxExpressionDepth, "levels in an expression"));
    if (!ParseOperand(depth + 1)) return false;
    while (const Operator* taken = TakeOperator(precedence_min)) {
      const Function* function = FindFunction(taken->symbol);
      const size_t jump = result_.program_.size();
      if (function == nullptr) Emit(taken->symbol == "&&" ? Type::kAnd : Type::kOr);
      // Only the power groups from the right.
      if (!ParseOperations(std::min(taken->precedence + 1, kPowerPrecedence), depth + 1))
        return false;
      if (function == nullptr) result_.program_[jump].operand = result_.program_.size();
      const bool is_strict = taken->compares() && nulls_ == Nulls::kIncomparable &&
                             !EndsWithNull(jump) && !EndsWithNull(result_.program_.size());
      const Type call = is_strict ? Type::kCompare : Type::kCall;
      Emit(function == nullptr ? Type::kTruth : call, 2, function);
    }
    return true;
  }

  bool ParseOperand(size_t depth) {
    if (AtEnd()) return FailSyntax();
    if (Take("(")) return ParseOperations(0, depth) && (Take(")") || FailSyntax());
    if (Take("+")) return ParseUnary("to_number", depth);
    if (Take("-")) return ParseUnary("0-", depth);
    if (Take("!")) return ParseUnary("!", depth);
    if (Take("@")) return ParseProperty();
    if (Take("$")) return Fail(Failure("parameters in expressions are not supported"));
    const char first = text_[at_];
    if (first == '"' || first == '\'') return ParseString();
    if (base::IsDigit(first) || first == '.') return ParseNumber();
    return ParseWord(depth);
  }

  bool ParseUnary(std::string_view name, size_t depth) {
    return ParseOperations(kPowerPrecedence, depth) && Emit(Type::kCall, 1, FindFunction(name));
  }

  bool ParseProperty() {
    const std::string name = TakeName();
    if (name.empty()) return FailSyntax();
    const Result<size_t> index = resolve_(name);
    return index ? Emit(Type::kProperty, *index) : Fail(std::unexpected(index.error()));
  }

  bool ParseString() {
    const char quote = text_[at_++];
    std::string text;
    while (at_ < text_.size() && text_[at_] != quote) text += TakeCharacter();
    if (at_ == text_.size()) return FailSyntax();
    ++at_;
    return EmitConstant(Value::Text(std::move(text)));
  }

  bool ParseNumber() {
    double number = 0;
    const auto parsed = std::from_chars(text_.data() + at_, text_.data() + text_.size(), number);
    if (parsed.ec != std::errc()) return FailSyntax();
    at_ = static_cast<size_t>(parsed.ptr - text_.data());
    return EmitConstant(Value::Number(number));
  }

  bool ParseWord(size_t depth) {
    const size_t begin = at_;
    const std::string name = TakeName();
    if (base::EqualsIgnoreCase(name, "null")) return EmitConstant({});
    if (base::EqualsIgnoreCase(name, "inf")) return EmitConstant(Value::Number(HUGE_VAL));
    if (name.empty() || !Take("(")) {
      at_ = begin;
      return FailSyntax();
    }
    const Function* function = FindFunction(name);
    if (function == nullptr)
      return Fail(Failure("the function " + Quoted(name) + " is not supported"));
    size_t count = 0;
    for (; !Take(")"); ++count) {
      if (count > 0 && !Take(",")) return FailSyntax();
      if (!ParseOperations(0, depth)) return false;
    }
    if (count < function->arguments_min || count > function->arguments_max)
      return Fail(Failure("wrong number of arguments for the function " + Quoted(name)));
    return Emit(Type::kCall, count, function);
  }

  std::string_view text_;
  Resolver resolve_;
  Nulls nulls_;
  size_t at_ = 0;
  Expression result_;
  std::string error_;
};

Result<Expression> Expression::Compile(std::string_view text, Resolver resolve, Nulls nulls) {
  return Compiler(text, resolve, nulls).Run();
}

Result<Value> Expression::Evaluate(std::span<const Value> row, Budget& budget) {
  using Type = Instruction::Type;
  stack_.clear();
  for (size_t next = 0; next < program_.size();) {
    const auto [type, operand, function] = program_[next++];
    if (type == Type::kAnd || type == Type::kOr) {
      if (stack_.back().IsTrue() == (type == Type::kOr)) {
        next = operand;
      } else {
        stack_.pop_back();
      }
      continue;
    }
    if (type == Type::kTruth) {
      stack_.back() = Value::Number(stack_.back().IsTrue() ? 1 : 0);
    } else if (type == Type::kCall || type == Type::kCompare) {
      const std::span<Value> arguments = std::span(stack_).last(operand);
      const bool is_false =
          type == Type::kCompare && std::ranges::any_of(arguments, &Value::is_null);
      Result<Value> result = is_false ? Value::Number(0) : Invoke(*function, arguments);
      if (!result) return result;
      stack_.resize(stack_.size() - operand + 1);
      stack_.back() = std::move(*result);
    } else {
      stack_.push_back(type == Type::kConstant ? constants_[operand] : row[operand]);
    }
    // A function takes linear time, so its arguments have paid for it.
    budget.Spend(1, stack_.back().Bytes() - sizeof(Value));
    if (budget.exceeded()) return std::unexpected(budget.Check().error());
  }
  return std::move(stack_.back());
}

}  // namespace server::aggregation
