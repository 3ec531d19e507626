// The functions and operators of expressions.
#pragma once

#include <span>
#include <string_view>

#include "server/families/search/aggregation/budget.h"
#include "server/families/search/aggregation/value.h"

namespace server::aggregation {

struct Function {
  std::string_view name;
  // A letter for each argument: `n` is converted to a number, `t` to a text, and `v` stays as it
  // is. The last letter also stands for further arguments. A null for `n` or `t` is the result.
  std::string_view parameters;
  size_t arguments_min;
  size_t arguments_max;
  Value (*compute)(std::span<Value> arguments);
};

// Operators are found by their symbols, and the unary minus as "0-". Null if there is none.
const Function* FindFunction(std::string_view name);

Result<Value> Invoke(const Function& function, std::span<Value> arguments);

}  // namespace server::aggregation
