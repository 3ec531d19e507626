// Tells when CACHE.GET is only a read. It is a write if it grants a lease, and may block if it has
// the option WAIT. See docs/internals/leases.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/ascii.h"
#include "server/call/command.h"
#include "server/call/numbers.h"
#include "storage/keyspace/item.h"

namespace server {

// Stands for such a command in admission.
inline constexpr Command kFreshRead = {"get", 2, kRead, {1, 1, 1}, nullptr, nullptr, "", "", ""};

// Whether a command may block with these arguments.
inline bool MayBlock(const Command& command, std::span<const std::string_view> args) {
  if (!command.Has(kBlocking)) return false;
  if (!command.Has(kReadsIfFresh)) return true;
  const auto is_wait = [](std::string_view arg) { return base::EqualsIgnoreCase(arg, "wait"); };
  return args.size() > 2 && std::ranges::any_of(args.subspan(2), is_wait);
}

// Whether a kReadsIfFresh command will neither write nor block. `item` is that of its key, or null.
inline bool IsFreshRead(std::span<const std::string_view> args, const storage::ItemHead* item,
                        int64_t now_ms) {
  if (item == nullptr || item->type() != storage::Type::kString) return false;
  if (!item->expires()) return true;
  const int64_t left_ms = item->expire_at_ms() - now_ms;  // Negative for a hidden item.
  for (size_t i = 2; i + 1 < args.size(); ++i) {
    if (base::EqualsIgnoreCase(args[i], "early") &&
        left_ms < commands::ParseInteger(args[i + 1]).value_or(0))
      return false;
  }
  return left_ms > 0;
}

}  // namespace server
