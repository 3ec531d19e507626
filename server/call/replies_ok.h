// What is known about the reply to a write before it runs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/ascii.h"
#include "server/call/command.h"
#include "server/call/numbers.h"

namespace server {

// Whether the command replies OK whatever its keys hold. Its client then need not wait until the
// transaction has finished everywhere.
inline bool RepliesOk(const Command& command, std::span<const std::string_view> args) {
  if (command.Has(kBlindWrite)) return args.size() % 2 == 1;
  if (command.verb() != Verb::kSetString) return false;
  if (args.size() != 5) return args.size() == 3;
  const bool has_ttl =
      base::EqualsIgnoreCase(args[3], "ex") || base::EqualsIgnoreCase(args[3], "px");
  const std::optional<int64_t> ttl = commands::ParseInteger(args[4]);
  return has_ttl && ttl && *ttl > 0 && *ttl <= INT32_MAX;
}

inline bool IsPop(const Command& command) {
  const Verb verb = command.verb();
  return verb == Verb::kListPop || verb == Verb::kListMove || verb == Verb::kSortedSetPop;
}

// Whether the reply to a write may contain stored values, and so have any size.
inline bool WriteReturnsValues(const Command& command, std::span<const std::string_view> args) {
  const Verb verb = command.verb();
  if (verb == Verb::kGroupRead || verb == Verb::kLeaseKey) return true;
  if (verb != Verb::kSetString) return command.Has(kReturnsValues) || IsPop(command);
  const auto options = args.subspan(std::min<size_t>(args.size(), 3));
  return std::ranges::any_of(
      options, [](std::string_view option) { return base::EqualsIgnoreCase(option, "get"); });
}

}  // namespace server
