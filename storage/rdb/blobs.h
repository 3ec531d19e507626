// Reads the strings in which Redis stores small collections. Each function calls `visit` for every
// element in order, and returns false if the bytes are malformed or `visit` returns false. A view
// is valid until `visit` returns. The bytes are untrusted.
#pragma once

#include <string_view>

#include "base/function_ref.h"

namespace storage::rdb {

using ElementVisitor = base::FunctionRef<bool(std::string_view)>;

bool ForEachInListpack(std::string_view blob, ElementVisitor visit);
bool ForEachInZiplist(std::string_view blob, ElementVisitor visit);
bool ForEachInZipmap(std::string_view blob, ElementVisitor visit);  // Fields and values alternate.
bool ForEachInIntset(std::string_view blob, ElementVisitor visit);

}  // namespace storage::rdb
