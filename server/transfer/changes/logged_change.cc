#include "server/transfer/changes/logged_change.h"

#include <span>
#include <string_view>
#include <utility>

#include "base/field_codec.h"
#include "server/partition/execution/borrowed_arguments.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/receipts.h"

namespace server {
namespace {

class EntrySplitter {
 public:
  EntrySplitter(uint32_t partition, const LoggedEntry& entry)
      : reader_(entry.payload), partition_(partition), index_(entry.index) {}

  EntryChanges Split() {
    if (reader_.stamp() == 0)
      return {.error =
                  "has logged a write without a stamp, as it does while its data does not fit"};
    resp::Parser::Command effect;
    for (int database = 0; error_.empty() && reader_.Next(database, effect);) {
      if (database == kMarkerDatabase) {
        OnMarker(effect.args);
      } else if (!IsReceipt(effect.args)) {
        batch_.AddRaw(database, effect.raw, reader_.now_ms());
        if (!keys_.empty()) EndEffects();
      }
    }
    if (!reader_.valid()) error_ = kMalformed;
    if (!error_.empty()) return {.stamp = reader_.stamp(), .error = error_};
    EndEffects();
    return std::move(result_);
  }

 private:
  static constexpr std::string_view kMalformed = "has an entry that this release cannot read";

  void OnMarker(std::span<const std::string_view> marker) {
    if (marker[0] == kBorrowMarker) error_ = kMalformed;
    if (marker.size() != 3) return;
    if (marker[0] == kReaderMarker) OnReaderMarker(marker[1], marker[2]);
    if (marker[0] != kLedgerMarker || !IsKeyOfTransaction(marker[1])) return;
    if (marker[1] == base::EncodeFields(TransactionId())) return;  // See Ledger::LogNothing.
    EndEffects();
    transaction_ = {};
    if (!IsPreparedRecord(marker[2])) {
      Add(LoggedChange::Kind::kEnded, marker[1]);
      return;
    }
    const auto awaited = static_cast<uint32_t>(DecodeLedgerRecord(marker[2]).awaited.size());
    Add(LoggedChange::Kind::kPrepared, marker[1]).writers = awaited == 0 ? 0 : awaited + 1;
  }

  void OnReaderMarker(std::string_view kind, std::string_view detail) {
    EndEffects();
    if (kind == kWorkMark) {
      transaction_ = detail;
      Add(LoggedChange::Kind::kCommitted, detail);
    } else if (kind == kKeysMark) {
      keys_ = detail;
      if (keys_.empty()) error_ = "was flushed just when it received slots";
    } else {
      result_.departure = base::DecodeFields<Departure>(detail);
      if (kind != kDepartureMark || !result_.departure) error_ = kMalformed;
    }
  }

  void EndEffects() {
    if (batch_.empty()) return;
    LoggedChange& change = Add(LoggedChange::Kind::kEffects, transaction_);
    change.effects = std::exchange(batch_, {}).Take();
    change.keys = std::exchange(keys_, {});
  }

  LoggedChange& Add(LoggedChange::Kind kind, std::string_view transaction) {
    return result_.changes.emplace_back(kind, result_.stamp, partition_, index_,
                                        std::string(transaction));
  }

  EffectBatchReader reader_;
  const uint32_t partition_;
  const raft::Index index_;
  EntryChanges result_{.stamp = reader_.stamp()};
  EffectBatch batch_;
  std::string_view transaction_;
  std::string_view keys_;
  std::string_view error_;
};

}  // namespace

EntryChanges ChangesOf(uint32_t partition, const LoggedEntry& entry) {
  return EntrySplitter(partition, entry).Split();
}

}  // namespace server
