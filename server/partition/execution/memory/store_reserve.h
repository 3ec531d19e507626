// The last part of a store's limit, which is shared so that a full store can be worked off.
//
// Taking a job needs a little memory before finishing it frees any. If producers could fill the
// whole limit, workers would never start. So each kind of write has a debt, which is what it has
// added to the reserve, and it may add only as much as it leaves free. A producer therefore stops
// at half of the reserve, and n producers together leave 1/(n+1) of it.
//
// Freed memory repays the smallest debts first. The steps of a worker then owe nothing after each
// job, however soon a producer takes the memory again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/call/command.h"

namespace server {

// A command, a script, a consumer group, or all transactions of the same commands.
enum class WriteKind : uint64_t {};
// Work across partitions whose kind is lost in a failover, or not sent in the protocol of 0.4.0.
inline constexpr WriteKind kUnknownWrite{0};
inline constexpr WriteKind kEnteringReserve{1};  // A transaction that has begun below the reserve.

// RESTORE may take all of the reserve, so that a store can load its own backup.
inline bool SharesReserve(const Command& command) {
  return command.Has(kGrows) && command.verb() != Verb::kRestore;
}

WriteKind KindOf(const Command& command, std::span<const std::string_view> args);
WriteKind KindOfTransaction(std::vector<WriteKind> steps);

// The sizes of a partition between which it uses its reserve. A cache has none.
struct ReserveBounds {
  uint64_t begin = UINT64_MAX;
  uint64_t end = UINT64_MAX;
  uint64_t partitions = 1;  // They share the node's reserve, and `end` is that of an equal part.
  // Redis lets consumer groups pass maxmemory. They cannot pass the limit of the process.
  bool limits_groups = false;

  static constexpr uint64_t SizeOf(uint64_t limit) { return limit / 16; }
};

// `bytes` is always the size of the partition.
class StoreReserve {
 public:
  bool Allows(WriteKind kind, size_t request_bytes, uint64_t bytes, const ReserveBounds& bounds);
  void OnWrite(WriteKind kind, uint64_t bytes_before, uint64_t bytes, const ReserveBounds& bounds);

 private:
  struct Debt {
    WriteKind kind;
    uint64_t bytes;
  };

  void Repay(uint64_t freed_bytes);
  void RepayUnseen(uint64_t bytes, const ReserveBounds& bounds);

  std::vector<Debt> debts_;
  uint64_t total_bytes_ = 0;
};

}  // namespace server
