// A partition's durable records of transactions across partitions. They are strings in a hidden
// database of the keyspace, so checkpoints, snapshots and digests contain them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/transaction_messages.h"

namespace server {

// The marker `ledger | id | record` sets a record, or deletes it if the record is empty.
inline constexpr std::string_view kLedgerMarker = "ledger";

struct LedgerRecord {
  // kRefused keeps a transaction from preparing here.
  enum class Kind : uint8_t { kPrepared, kCommitted, kRefused };

  Kind kind = Kind::kPrepared;
  // While it is prepared:
  uint32_t decider = 0;
  discovery::SlotEpoch decider_epoch = 0;
  int64_t locked_ms = 0;  // Unix time.
  Claim claim = {};
  Work work = {};
  std::vector<WritingPartition> awaited = {};  // See StepRequest::Kind::kCommitIf.
  // Once it is committed:
  std::vector<uint32_t> prepared = {};  // The writers that the record must outlast.
  std::vector<std::string> replies = {};

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.decider, self.locked_ms, self.claim, self.work, self.prepared,
                    self.replies);
  }
};

class Ledger {
 public:
  Ledger(PartitionState& state, OpenEntry& entry) : state_(state), entry_(entry) {}

  std::optional<LedgerRecord> Find(const TransactionId& id) const;
  void ForEach(base::FunctionRef<void(const TransactionId&, LedgerRecord)> visit) const;

  // These add to the open entry, so the partition must be able to propose.
  void Put(const TransactionId& id, const LedgerRecord& record);
  void Erase(const TransactionId& id);
  void LogNothing() { Erase({}); }
  void Log(std::string_view key, std::string_view record);  // Of any kind.

 private:
  PartitionState& state_;
  OpenEntry& entry_;
};

// Returns the encoded record, or nothing if there is none. `key` is the encoded id.
std::string_view LedgerBytesOf(std::string_view key, const storage::Keyspace& keyspace);

bool IsKeyOfTransaction(std::string_view key);  // The ledger has other records too.

LedgerRecord DecodeLedgerRecord(std::string_view bytes);
inline bool IsPreparedRecord(std::string_view bytes) {
  return bytes.starts_with(static_cast<char>(LedgerRecord::Kind::kPrepared));
}

void ApplyLedgerMarker(std::span<const std::string_view> marker, storage::Keyspace& keyspace);

}  // namespace server
