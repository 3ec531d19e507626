#include "server/partition/execution/memory/store_reserve.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <ranges>

#include "base/ascii.h"
#include "server/call/key_positions.h"

namespace server {
namespace {

uint64_t MixIntoKind(uint64_t hash, std::string_view text) {
  return hash * 31 + std::hash<std::string_view>()(text);
}

// Workers take their locks with it, and applications store their data with the plain form.
bool IsSetIfAbsent(const Command& command, std::span<const std::string_view> args) {
  return command.verb() == Verb::kSetString &&
         std::ranges::any_of(args | std::views::drop(3), [](std::string_view option) {
           return base::EqualsIgnoreCase(option, "nx");
         });
}

}  // namespace

WriteKind KindOf(const Command& command, std::span<const std::string_view> args) {
  if (IsScript(command)) return WriteKind{MixIntoKind(0, args[1])};
  uint64_t hash = MixIntoKind(0, IsSetIfAbsent(command, args) ? "setnx" : command.name);
  if (command.verb() != Verb::kGroupRead) return WriteKind{hash};
  const auto option = std::ranges::find_if(
      args, [](std::string_view arg) { return base::EqualsIgnoreCase(arg, "group"); });
  if (args.end() - option > 1) hash = MixIntoKind(hash, option[1]);
  (void)ForEachKey(command, args, [&](std::string_view key) { hash = MixIntoKind(hash, key); });
  return WriteKind{hash};
}

// The order and the number of the commands do not count, since a producer may send any number.
WriteKind KindOfTransaction(std::vector<WriteKind> steps) {
  std::ranges::sort(steps);
  steps.erase(std::unique(steps.begin(), steps.end()), steps.end());
  uint64_t hash = 0;
  for (const WriteKind step : steps) hash = hash * 31 + static_cast<uint64_t>(step);
  return WriteKind{hash};
}

bool StoreReserve::Allows(WriteKind kind, size_t request_bytes, uint64_t bytes,
                          const ReserveBounds& bounds) {
  if (bytes <= bounds.begin) return true;
  RepayUnseen(bytes, bounds);
  const auto debt = std::ranges::find(debts_, kind, &Debt::kind);
  const uint64_t owed_bytes = debt != debts_.end() ? debt->bytes : 0;
  return bytes + request_bytes / bounds.partitions + owed_bytes <= bounds.end;
}

void StoreReserve::OnWrite(WriteKind kind, uint64_t bytes_before, uint64_t bytes,
                           const ReserveBounds& bounds) {
  constexpr size_t kDebtsMax = 64;
  if (bytes <= bytes_before) return Repay(bytes_before - bytes);
  RepayUnseen(bytes_before, bounds);
  auto debt = std::ranges::find(debts_, kind, &Debt::kind);
  if (debt == debts_.end()) {
    if (debts_.size() == kDebtsMax) Repay(std::ranges::min(debts_, {}, &Debt::bytes).bytes);
    debt = debts_.insert(debts_.end(), {kind, 0});
  }
  debt->bytes += bytes - bytes_before;
  total_bytes_ += bytes - bytes_before;
}

void StoreReserve::Repay(uint64_t freed_bytes) {
  while (freed_bytes != 0 && !debts_.empty()) {
    const auto smallest = std::ranges::min_element(debts_, {}, &Debt::bytes);
    const uint64_t repaid_bytes = std::min(freed_bytes, smallest->bytes);
    assert(repaid_bytes <= total_bytes_);
    freed_bytes -= repaid_bytes;
    total_bytes_ -= repaid_bytes;
    smallest->bytes -= repaid_bytes;
    if (smallest->bytes == 0) debts_.erase(smallest);
  }
}

// Expiry, an undo and a higher limit free the reserve without a write.
void StoreReserve::RepayUnseen(uint64_t bytes, const ReserveBounds& bounds) {
  const uint64_t used_bytes = bytes - std::min(bytes, bounds.begin);
  Repay(total_bytes_ - std::min(total_bytes_, used_bytes));
}

}  // namespace server
