// Receipts tell a follower whether a write that it forwarded has run, even if the leader dies
// before it replies. The leader logs the reply in the same entry as the write's effects, so both
// commit or neither does (docs/internals/one-redis.md).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/types.h"
#include "server/partition/execution/effect_batch.h"

namespace server {

// See CallHeader.
struct ReceiptKey {
  uint64_t sender = 0;
  uint64_t id = 0;
  bool operator==(const ReceiptKey&) const = default;
};

inline constexpr size_t kReceiptReplyBytesMax = 1 << 20;

void AddReceipt(const ReceiptKey& key, std::string_view reply, int64_t now_ms, EffectBatch& batch);
bool IsReceipt(std::span<const std::string_view> effect);

// On the leader: the newest BarrierCall of each sender in the current term.
class CallBarriers {
 public:
  void Add(raft::Term term, const ReceiptKey& barrier);
  bool Refuses(raft::Term term, const ReceiptKey& call) const;

 private:
  raft::Term term_ = 0;
  std::map<uint64_t, uint64_t> ids_;  // By sender.
};

struct Receipt {
  raft::Index index = 0;
  uint64_t id = 0;
  std::string reply;  // Empty: it was larger than kReceiptReplyBytesMax.
};

// The receipts that a replica has read from its log since the last Take.
struct CommittedReceipts {
  std::vector<Receipt> receipts;
  bool incomplete = false;  // The replica skipped entries, so receipts may be missing.
  raft::Term term = 0;      // No receipt of an earlier term follows.
};

// Collects the receipts of one sender from the entries that a replica applies.
class ReceiptReader {
 public:
  void set_sender(uint64_t sender) { sender_ = sender; }

  // False: the effect is not a receipt.
  bool Read(std::span<const std::string_view> effect, raft::Index index);
  // A snapshot or a truncation has interrupted the sequence of applied entries.
  void OnGap();
  // All entries up to `applied` are committed and have been read.
  CommittedReceipts Take(const raft::Position& applied);

 private:
  uint64_t sender_ = 0;
  std::deque<Receipt> receipts_;
  bool incomplete_ = true;  // Calls may have been sent before this replica was opened.
};

}  // namespace server
