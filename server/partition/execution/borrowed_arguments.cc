#include "server/partition/execution/borrowed_arguments.h"

#include <algorithm>
#include <cassert>

#include "base/field_codec.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/ledger.h"

namespace server {
namespace {

struct Loan {
  uint32_t position = 0;
  uint32_t offset = 0;
  uint32_t size = 0;

  static auto Fields(auto& self) { return std::tie(self.position, self.offset, self.size); }
};

void ForEachLoan(std::span<const std::string_view> marker, const auto& visit) {
  assert(marker.size() == 3);
  base::Reader in(marker[2]);
  for (Loan loan; !in.AtEnd(); visit(loan)) {
    base::TakeFields(in, loan);
    assert(in.ok());  // It has passed the checksums.
  }
}

bool IsLarge(std::string_view argument) { return argument.size() >= ArgumentBorrower::kBytesMin; }

bool HasOnlySmallKeys(std::span<const std::string_view> effect) {
  const Command* row = CommandOf(effect);
  // The arguments of an internal effect are names and notes, which readers of the log use.
  if (row == nullptr || row->Has(kInternal)) return false;
  bool are_small = true;
  (void)ForEachKey(*row, effect,
                   [&](std::string_view key) { are_small = are_small && !IsLarge(key); });
  return are_small;
}

}  // namespace

ArgumentBorrower::ArgumentBorrower(const TransactionId& id, const storage::Keyspace& keyspace)
    : key_(base::EncodeFields(id)), keyspace_(keyspace) {}

// In a record, each string follows its size. After a miss it finds nothing any more, which keeps
// the time proportional to the record.
size_t ArgumentBorrower::FindNext(std::string_view argument) {
  constexpr int kMismatchesMax = 8;
  const std::string_view record = LedgerBytesOf(key_, keyspace_);
  const std::string size = base::EncodeFields(static_cast<uint32_t>(argument.size()));
  for (int mismatches = 0; mismatches <= kMismatchesMax; ++mismatches, ++offset_) {
    offset_ = record.find(size, offset_);
    if (offset_ == std::string_view::npos) break;
    const size_t begin = offset_ + size.size();
    if (!record.substr(begin).starts_with(argument)) continue;
    offset_ = begin + argument.size();
    return begin;
  }
  return offset_ = std::string_view::npos;
}

void ArgumentBorrower::AddEffect(int database, std::span<const std::string_view> effect,
                                 int64_t now_ms, EffectBatch& batch) {
  if (database == kMarkerDatabase || std::ranges::none_of(effect, IsLarge) ||
      !HasOnlySmallKeys(effect))
    return batch.AddCommand(database, effect, now_ms);
  std::vector<std::string_view> shortened(effect.begin(), effect.end());
  std::string loans;
  for (uint32_t position = 1; position < effect.size(); ++position) {
    const std::string_view argument = effect[position];
    const size_t offset = IsLarge(argument) ? FindNext(argument) : std::string_view::npos;
    if (offset == std::string_view::npos) continue;
    base::PutFields(
        Loan{position, static_cast<uint32_t>(offset), static_cast<uint32_t>(argument.size())},
        loans);
    shortened[position] = "";
  }
  const std::string_view marker[] = {kBorrowMarker, key_, loans};
  if (!loans.empty()) batch.AddCommand(kMarkerDatabase, marker, now_ms);
  batch.AddCommand(database, shortened, now_ms);
}

bool MayBorrow(std::string_view payload, const storage::Keyspace& keyspace) {
  constexpr std::string_view kEncodedName = "$6\r\nborrow\r\n";
  static_assert(kEncodedName.substr(4, 6) == kBorrowMarker);
  return keyspace.database(storage::kLedgerDatabase).size() != 0 &&
         payload.find(kEncodedName) != std::string_view::npos;
}

size_t BorrowedBytes(std::span<const std::string_view> marker) {
  size_t bytes = 0;
  ForEachLoan(marker, [&bytes](const Loan& loan) { bytes += loan.size; });
  return bytes;
}

std::vector<std::string_view> CompleteEffect(std::span<const std::string_view> marker,
                                             std::span<const std::string_view> effect,
                                             const storage::Keyspace& keyspace) {
  const std::string_view record = LedgerBytesOf(marker[1], keyspace);
  std::vector<std::string_view> whole(effect.begin(), effect.end());
  ForEachLoan(marker, [&](const Loan& loan) {
    assert(loan.position < whole.size());
    assert(size_t{loan.offset} + loan.size <= record.size());  // The record outlasts the work.
    whole[loan.position] = record.substr(loan.offset, loan.size);
  });
  return whole;
}

}  // namespace server
