// Finds the keys among a command's arguments.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "server/call/command.h"
#include "server/call/numbers.h"

namespace server {

// Calls `visit(index)` for each key argument, in order. Returns false if the arguments are invalid,
// such as a key count that is malformed or too large. The handler will then refuse the call, and
// the visited keys are unreliable.
template <typename Visit>
bool ForEachKeyIndex(const Command& row, std::span<const std::string_view> args, Visit&& visit) {
  const KeySpec& keys = row.keys;
  if (keys.find != nullptr) {
    std::vector<size_t> indexes;
    if (!keys.find(args, indexes)) return false;
    for (const size_t index : indexes) visit(index);
    return true;
  }
  const auto count = static_cast<int>(args.size());
  if (keys.first > 0) {
    if (keys.first >= count) return false;
    const int last = keys.last < 0 ? count + keys.last : keys.last;
    if (last >= count) return false;
    for (int i = keys.first; i <= last; i += keys.step) visit(static_cast<size_t>(i));
  }
  if (keys.count_at > 0) {
    if (keys.count_at >= count) return false;
    const auto number = commands::ParseInteger(args[static_cast<size_t>(keys.count_at)]);
    if (!number || *number < 1 || *number > count - keys.count_at - 1) return false;
    for (int i = 1; i <= *number; ++i)
      visit(static_cast<size_t>(keys.count_at) + static_cast<size_t>(i));
  }
  return true;
}

// Like ForEachKeyIndex, but visits the keys.
template <typename Visit>
bool ForEachKey(const Command& row, std::span<const std::string_view> args, Visit&& visit) {
  return ForEachKeyIndex(row, args, [&](size_t index) { visit(args[index]); });
}

constexpr bool IsScript(const Command& row) { return (row.flags & kNoMandatoryKeys) != 0; }

// Whether a command other than a script may use keys that are not among its arguments.
inline bool UsesUnnamedKeys(const Command& row, std::span<const std::string_view> args) {
  if ((row.flags & kAllKeys) != 0) return true;
  if (!row.Has(kKeyPatterns)) return false;
  for (size_t i = 2; i + 1 < args.size(); ++i) {
    const bool has_pattern = args[i + 1].find('*') != std::string_view::npos;
    if (base::EqualsIgnoreCase(args[i], "get") ||
        (has_pattern && base::EqualsIgnoreCase(args[i], "by")))
      return true;
  }
  return false;
}

// Whether args[first] is the only key, as in nearly every command.
constexpr bool HasOneKey(const Command& row) {
  return row.keys.first > 0 && row.keys.last == row.keys.first && row.keys.count_at == 0 &&
         row.keys.find == nullptr;
}

}  // namespace server
