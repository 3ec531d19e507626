#include "server/partition/execution/log_readers.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

#include "base/field_codec.h"
#include "server/partition/execution/ledger.h"

namespace server {

std::vector<LogReader> ReadersOf(const storage::Keyspace& keyspace) {
  const std::string_view bytes = LedgerBytesOf(kReadersKey, keyspace);
  if (bytes.empty()) return {};
  std::optional<std::vector<LogReader>> readers = base::DecodeFields<std::vector<LogReader>>(bytes);
  assert(readers && "the readers in the ledger do not parse");  // They have passed the checksums.
  return std::move(*readers);
}

bool HasReaders(const storage::Keyspace& keyspace) {
  return keyspace.database(storage::kLedgerDatabase).size() != 0 &&
         !LedgerBytesOf(kReadersKey, keyspace).empty();
}

bool HasActiveReader(const PartitionState& state) {
  return std::ranges::any_of(ReadersOf(state.keyspace()), [&state](const LogReader& reader) {
    return reader.IsActive(state.wall_ms());
  });
}

void ForgetReadersUnlogged(storage::Keyspace& keyspace) {
  keyspace.database(storage::kLedgerDatabase).Delete(keyspace.Hash(kReadersKey));
}

// The log is kept for the readers, and each of them stands at an entry with a stamp.
void ObserveLastStamp(PartitionState& state) {
  if (!HasReaders(state.keyspace())) return;
  for (raft::Index index = state.executed(); index > 0; --index) {
    std::vector<raft::Entry> entries;
    if (!state.core().log().Read(index, /*bytes_max=*/0, entries) || entries.empty()) return;
    if (entries[0].kind != raft::EntryKind::kCommands || !entries[0].payload) continue;
    return state.clock().Observe(EffectBatchReader(*entries[0].payload).stamp());
  }
}

void LogReaders::Set(const std::vector<LogReader>& readers) {
  Ledger(state_, entry_).Log(kReadersKey, readers.empty() ? "" : base::EncodeFields(readers));
}

// A partition with slots has its readers from their own requests, which are never outdated.
void LogReaders::Adopt(const std::vector<LogReader>& readers) {
  if (readers.empty() || !state_.map().SlotsOf(state_.id()).empty()) return;
  const std::vector<LogReader> own = ReadersOf(state_.keyspace());
  std::vector<LogReader> adopted = readers;
  for (LogReader& reader : adopted) {
    const auto known = std::ranges::find(own, reader.history, &LogReader::history);
    reader.index = known != own.end() ? known->index : entry_.index();
  }
  Set(adopted);
}

void LogReaders::DropAbandoned() {
  constexpr int64_t kAbandonedMs = int64_t{24} * 3600 * 1000;
  std::vector<LogReader> readers = ReadersOf(state_.keyspace());
  const auto is_abandoned = [this](const LogReader& reader) {
    return state_.wall_ms() - reader.renewed_ms > kAbandonedMs;
  };
  if (std::erase_if(readers, is_abandoned) != 0) Set(readers);
}

void LogReaders::MarkWork(const TransactionId& id) {
  if (HasReaders(state_.keyspace())) Mark(kWorkMark, base::EncodeFields(id));
}

// Keys that have arrived completely are flushed too, and only the source knows whether they count.
void LogReaders::MarkKeys() {
  if (!HasReaders(state_.keyspace())) return;
  const discovery::PartitionMap& map = state_.map();
  Mark(kKeysMark,
       state_.slot_record().complete ? "" : map.KeysOf(map.SlotsOf(state_.id())).ToString());
}

void LogReaders::MarkDeparture(const discovery::SlotMove& move) {
  if (!HasReaders(state_.keyspace())) return;
  const bool keeps_slots = !state_.map().SlotsOf(state_.id()).Without(move.slots).empty();
  Mark(kDepartureMark, base::EncodeFields(Departure{move.to, move.epoch, keeps_slots}));
}

void LogReaders::Mark(std::string_view kind, std::string_view detail) {
  const std::string_view marker[] = {kReaderMarker, kind, detail};
  entry_.Add(kMarkerDatabase, marker);
}

}  // namespace server
