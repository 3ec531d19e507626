// Expresses a move of one element between two lists or two sets as an effect on each key.
#pragma once

#include <array>
#include <span>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "server/call/command.h"

namespace server {

inline bool MovesElement(const Command& row) {
  return row.verb() == Verb::kListMove || row.verb() == Verb::kSetMove;
}

// For the arguments of LMOVE, RPOPLPUSH and their blocking forms.
inline bool MovesFromFront(std::span<const std::string_view> args) {
  return args.size() >= 5 && base::EqualsIgnoreCase(args[3], "left");
}
inline bool MovesToFront(std::span<const std::string_view> args) {
  return args.size() < 5 || base::EqualsIgnoreCase(args[4], "left");
}

// The move must have succeeded. Only a list needs `element`. The result views the arguments.
inline std::array<std::vector<std::string_view>, 2> SplitMove(
    const Command& row, std::span<const std::string_view> args, std::string_view element) {
  using Words = std::vector<std::string_view>;
  if (row.verb() == Verb::kSetMove)
    return {Words{"srem", args[1], args[3]}, Words{"sadd", args[2], args[3]}};
  return {Words{MovesFromFront(args) ? "lpop" : "rpop", args[1]},
          Words{MovesToFront(args) ? "lpush" : "rpush", args[2], element}};
}

}  // namespace server
