// The transactions that hold locks on a partition's leader.
//
// Until a transaction is prepared, its locks exist only in this table, and may be revoked. That has
// three advantages over logging them first:
//
// - A conflict, a changed watched key and a transaction that only reads cost no log entry.
// - An abort needs no record and no clock. Once the decider has dropped the locks, no commit has a
//   valid ticket.
// - A script can lock further keys as it finds them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/memory_budget.h"
#include "server/partition/execution/caller.h"
#include "server/partition/execution/transaction_messages.h"
#include "storage/keyspace/frozen_value.h"

namespace server {

// A value that a coordinator reads in pieces.
struct ValueInTransit {
  std::unique_ptr<storage::FrozenValue> value;
  base::Reservation record_memory;
  uint64_t cursor = 0;  // Of the next piece. It never repeats, so a late request cannot skip bytes.
};

struct LockHolder {
  TransactionId id;
  Rank rank = {};
  Claim claim = {};
  uint64_t ticket = 0;  // Differs for each grant, so it proves that the locks were never lost.
  // Set once it is prepared. Until then its locks may be revoked at any time.
  std::optional<uint32_t> decider = {};
  discovery::SlotEpoch decider_epoch = 0;
  std::vector<WritingPartition> awaited = {};  // Set if its decision here is conditional.
  int64_t locked_ms = 0;                       // Unix time. Its commands run as of this time.
  uint64_t since_ms = 0;                       // Monotonic.
  uint64_t due_ms = 0;                         // By the slow clock.
  uint32_t lock_ttl_ms = 0;
  std::vector<WatchToken> watches = {};
  Caller caller = {};
  WriteKind write_kind = kUnknownWrite;
  bool replays = false;  // See StepRequest.
  // Its work runs before its commit. It has locked all keys of all partitions, so it waits for no
  // further lock, and is not revoked either.
  bool is_pinned = false;
  Work work = {};           // Once it is prepared: a copy of what the ledger holds.
  uint64_t last_piece = 0;  // See StagedPiece::number.
  std::map<std::pair<int, std::string>, ValueInTransit> in_transit = {};
  base::Reservation work_memory = {};  // From the last refusable step until its work runs.
};

class LockTable {
 public:
  // The table keeps `claims` equal to the claims of its holders.
  explicit LockTable(Claims& claims) : claims_(claims) {}

  LockHolder* Find(const TransactionId& id);
  // Null unless the transaction holds the revocable locks of this ticket.
  LockHolder* Find(const TransactionId& id, uint64_t ticket);
  LockHolder& Add(LockHolder holder, uint64_t term);
  void Extend(LockHolder& holder, const Claim& claim);
  void Release(TransactionId id);
  void Clear();

  // Wound-wait: if all conflicting holders other than `id` are revocable and rank higher, it
  // releases them and returns true. So nothing ever waits for a younger transaction that may itself
  // wait, and there is no deadlock.
  bool MakeWayFor(const Claim& claim, const Rank& rank, const TransactionId& id);
  // A scan waits only for prepared holders up to its rank, so that it cannot starve, and for pinned
  // ones.
  bool HoldsUpScan(const Rank& rank) const;

  std::map<TransactionId, LockHolder>& holders() { return holders_; }
  const std::map<TransactionId, LockHolder>& holders() const { return holders_; }
  const Claims& claims() const { return claims_; }
  uint64_t releases() const { return releases_; }

 private:
  Claims& claims_;
  std::map<TransactionId, LockHolder> holders_;
  std::unordered_map<uint64_t, const LockHolder*> by_ticket_;
  uint32_t grants_ = 0;
  uint64_t releases_ = 0;
};

}  // namespace server
