// An expression of APPLY or FILTER, compiled for a stack machine.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/families/search/aggregation/functions.h"

namespace server::aggregation {

// Returns the index of a property among the values of a row.
using Resolver = base::FunctionRef<Result<size_t>(std::string_view name)>;

class Expression {
 public:
  // With kIncomparable, a comparison with null is false, even `!=`, unless it has the literal NULL.
  enum class Nulls : uint8_t { kEqual, kIncomparable };

  static Result<Expression> Compile(std::string_view text, Resolver resolve,
                                    Nulls nulls = Nulls::kEqual);

  Result<Value> Evaluate(std::span<const Value> row, Budget& budget);

 private:
  class Compiler;

  struct Instruction {
    enum class Type : uint8_t {
      kConstant,  // Pushes the constant, or the property, with the index `operand`.
      kProperty,
      kCall,     // Replaces `operand` arguments with the result.
      kCompare,  // The same, but the result is 0 if an argument is null.
      kAnd,      // These two jump to `operand` if the top decides the result, and otherwise pop it.
      kOr,
      kTruth,  // Replaces the top with 0 or 1.
    };

    Type type;
    size_t operand = 0;
    const Function* function = nullptr;
  };

  std::vector<Instruction> program_;
  std::vector<Value> constants_;
  std::vector<Value> stack_;  // A member only to keep its capacity.
};

}  // namespace server::aggregation
