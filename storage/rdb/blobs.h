// Strings in which Redis keeps small collections whole. Each function calls `visit` for every
// element in order and returns false if the bytes are malformed or `visit` returns false; a view
// lives until `visit` returns. The bytes are hostile.
#pragma once

#include <string_view>

#include "base/function_ref.h"

namespace storage::rdb {

using ElementVisitor = base::FunctionRef<bool(std::string_view)>;

bool ForEachInListpack(std::string_view blob, ElementVisitor visit);
bool ForEachInZiplist(std::string_view blob, ElementVisitor visit);
bool ForEachInZipmap(std::string_view blob, ElementVisitor visit);  // Fields and values in turn.
bool ForEachInIntset(std::string_view blob, ElementVisitor visit);

}  // namespace storage::rdb
