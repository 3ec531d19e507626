#include "server/partition/execution/stream_record.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "base/parse_number.h"
#include "resp/writer.h"
#include "server/call/errors.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/partition.h"

namespace server {
namespace {

// The record that was renewed last comes last.
std::vector<StreamRecord> StreamRecordsOf(const storage::Keyspace& keyspace) {
  return base::DecodeFields<std::vector<StreamRecord>>(LedgerBytesOf(kStreamsKey, keyspace))
      .value_or({});
}

}  // namespace

std::optional<StreamRecord> FindStreamRecord(const storage::Keyspace& keyspace,
                                             std::string_view name) {
  std::vector<StreamRecord> records = StreamRecordsOf(keyspace);
  const auto found = std::ranges::find(records, name, &StreamRecord::name);
  return found == records.end() ? std::nullopt : std::optional(std::move(*found));
}

Gate LogStreamNote(Partition& partition, StreamNote note, std::string& reply) {
  constexpr size_t kStreamsMax = 16;
  resp::Writer writer(reply, 2);
  OpenEntry& entry = partition.entry();
  const size_t bytes = note.commands.size();
  if (partition.admission().disk_full() || bytes > entry.BytesLeft() / 2 ||
      !base::MayAllocate(partition.options().memory, base::MemoryUse::kUpkeep,
                         entry.MemoryFor(bytes))) {
    writer.Error(commands::kNoMemoryForCommand);
    return {};
  }
  writer.Ok();
  std::vector<StreamRecord> records = StreamRecordsOf(partition.keyspace());
  const auto old = std::ranges::find(records, note.record.name, &StreamRecord::name);
  if (old != records.end() && old->number >= note.record.number)
    return {.index = entry.last_write()};
  if (old != records.end()) records.erase(old);
  if (records.size() == kStreamsMax) records.erase(records.begin());

  partition.Seal();
  const std::string number = std::to_string(note.record.number);
  const std::string_view marker[] = {kStreamMarker, note.record.name, number, note.commands};
  entry.Add(kMarkerDatabase, marker);
  note.record.logged_at = entry.index();
  records.push_back(std::move(note.record));
  Ledger(partition.state(), entry).Log(kStreamsKey, base::EncodeFields(records));
  partition.Seal();  // The commands stand before all later writes.
  return {.index = entry.last_write()};
}

std::optional<StreamNote> StreamNoteIn(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload) return std::nullopt;
  EffectBatchReader reader(*entry.payload);
  resp::Parser::Command marker;
  int database = 0;
  if (!reader.Next(database, marker) || database != kMarkerDatabase || marker.args.size() != 4 ||
      marker.args[0] != kStreamMarker)
    return std::nullopt;
  const uint64_t number = base::ParseNumber<uint64_t>(marker.args[2]).value_or(0);
  return StreamNote{{std::string(marker.args[1]), number}, marker.args[3]};
}

}  // namespace server
