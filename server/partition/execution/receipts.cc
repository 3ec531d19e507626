#include "server/partition/execution/receipts.h"

#include <array>
#include <bit>
#include <utility>

#include "base/little_endian.h"

namespace server {
namespace {

constexpr std::string_view kReceiptEffect = "exists";
using ReceiptKeyBytes = std::array<char, sizeof(ReceiptKey)>;

}  // namespace

// A receipt is the effect
//   exists | sender u64, id u64 (little-endian) | reply
// Reads are never logged otherwise. A version without receipts applies it and changes nothing,
// whereas it would abort on a new kind of effect.
void AddReceipt(const ReceiptKey& key, std::string_view reply, int64_t now_ms, EffectBatch& batch) {
  const auto bytes = std::bit_cast<ReceiptKeyBytes>(key);
  if (reply.size() > kReceiptReplyBytesMax) reply = "";
  const std::string_view effect[] = {kReceiptEffect, {bytes.data(), bytes.size()}, reply};
  batch.AddCommand(/*database=*/0, effect, now_ms);
}

bool IsReceipt(std::span<const std::string_view> effect) {
  return effect.size() == 3 && effect[0] == kReceiptEffect;
}

void CallBarriers::Add(raft::Term term, const ReceiptKey& barrier) {
  if (std::exchange(term_, term) != term) ids_.clear();
  ids_[barrier.sender] = barrier.id;
}

bool CallBarriers::Refuses(raft::Term term, const ReceiptKey& call) const {
  const auto barrier = ids_.find(call.sender);
  return term == term_ && barrier != ids_.end() && call.id < barrier->second;
}

bool ReceiptReader::Read(std::span<const std::string_view> effect, raft::Index index) {
  if (!IsReceipt(effect)) return false;
  base::Reader key(effect[1]);
  if (key.Take<uint64_t>() == sender_) {
    receipts_.push_back({index, key.Take<uint64_t>(), std::string(effect[2])});
  }
  return true;
}

void ReceiptReader::OnGap() {
  receipts_.clear();
  incomplete_ = true;
}

CommittedReceipts ReceiptReader::Take(const raft::Position& applied) {
  CommittedReceipts taken{
      .receipts = {}, .incomplete = std::exchange(incomplete_, false), .term = applied.term};
  while (!receipts_.empty() && receipts_.front().index <= applied.index) {
    taken.receipts.push_back(std::move(receipts_.front()));
    receipts_.pop_front();
  }
  return taken;
}

}  // namespace server
