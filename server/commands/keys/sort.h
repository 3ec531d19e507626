// SORT, for lists, sets and sorted sets.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "server/call/command.h"

namespace server::commands {

void Sort(Call& call);
void SortRo(Call& call);

// A KeyFinder for the key to sort and the key after STORE.
bool FindSortKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);

// clang-format off
inline constexpr Command kSortCommands[] = {
    {"sort", -2, kWrite | kReturnsValues | kGrows | kDangerous | kMovableKeys | kKeyPatterns,
     {.first = 1, .last = 1, .step = 1, .find = FindSortKeys},
     Sort, nullptr,
     "generic", "1.0.0", "Orders the elements of a collection, and can store them"},
    {"sort_ro", -2, kRead | kDangerous | kMovableKeys | kKeyPatterns, {1, 1, 1}, SortRo, nullptr,
     "generic", "7.0.0", "Orders the elements of a collection"},
};
// clang-format on

}  // namespace server::commands
