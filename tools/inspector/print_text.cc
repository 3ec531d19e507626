#include <cinttypes>
#include <cstdio>
#include <string_view>

#include "tools/inspector/print.h"

namespace inspector {
namespace {

using storage::PartitionId;
using storage::RecordKind;

std::string Text(const raft::Position& position) {
  return std::to_string(position.term) + "/" + std::to_string(position.index);
}

std::string NameOf(PartitionId partition) {
  return partition == storage::kWholeLog ? "the log" : "partition " + std::to_string(partition);
}

void PrintMeta(std::ostream& out, const Inspection& inspection) {
  out << inspection.path << "\n";
  if (!inspection.meta) {
    out << "  node.meta: DAMAGED: " << inspection.meta_damage << "\n";
    return;
  }
  const storage::NodeMeta& meta = *inspection.meta;
  out << "  node " << meta.node_id << ", cluster "
      << (meta.cluster_id.empty() ? "not known yet" : meta.cluster_id) << "\n"
      << "  " << meta.starts << " starts, " << meta.logs << " logs, "
      << (meta.clean_shutdown ? "shut down cleanly" : "not shut down cleanly")
      << (meta.may_have_lost ? ", may have lost what was not synced" : "") << "\n";
  for (const uint32_t log : meta.failed_logs) {
    out << "  log " << log << " FAILED: the next start does not use it\n";
  }
  for (const storage::ReplicaRecord& replica : meta.replicas) {
    out << "  replica of partition " << replica.partition << ", generation " << replica.generation
        << ": " << storage::WordOf(replica.state) << "\n";
  }
}

void PrintRecords(std::ostream& out, PartitionId id, const PartitionRecords& records) {
  out << "      " << NameOf(id) << ":";
  if (records.entries > 0) {
    out << " " << records.entries << " entries " << Text(records.lowest) << " to "
        << Text(records.highest) << " (" << records.payload_bytes << " bytes)";
  }
  const std::pair<uint64_t, const char*> counts[] = {{records.hard_states, "hard states"},
                                                     {records.resets, "resets"},
                                                     {records.releases, "releases"},
                                                     {records.states, "states"}};
  for (const auto& [count, name] : counts) {
    if (count > 0) out << " " << count << " " << name;
  }
  out << "\n";
}

void PrintSegment(std::ostream& out, const SegmentReport& segment,
                  std::optional<PartitionId> only) {
  out << "    segment " << segment.number << ": " << segment.bytes << " bytes, ";
  if (segment.batches == 0) {
    out << "nothing written";
  } else {
    out << segment.records << " records in batches " << segment.first_batch << " to "
        << segment.last_batch << " (" << segment.durable_batch << " known to be synced), up to "
        << segment.end_offset;
  }
  out << "\n";
  if (!segment.header) out << "      DAMAGED header: " << segment.header_damage << "\n";
  for (const SegmentReport::Damage& damage : segment.damage) {
    out << "      DAMAGED at " << damage.offset << ": " << damage.what << "\n";
  }
  if (segment.trailing_bytes > 0) {
    out << "      " << segment.trailing_bytes << " bytes of a torn write behind the end\n";
  }
  for (const auto& [id, records] : segment.partitions) {
    if (!only || id == *only) PrintRecords(out, id, records);
  }
}

void PrintLog(std::ostream& out, const LogReport& log, std::optional<PartitionId> only) {
  out << "  log " << log.number << ": " << log.directory << "\n";
  if (!log.error.empty()) {
    out << "    CANNOT BE READ: " << log.error << "\n";
    return;
  }
  for (const SegmentReport& segment : log.segments) PrintSegment(out, segment, only);
  for (const storage::Error& damage : log.damage) out << "    DAMAGE: " << damage.what << "\n";
  if (log.lost_partitions) {
    out << "    LOST: partitions that are not in this log may have been in it\n";
  }
  for (const auto& [id, partition] : log.partitions) {
    if (only && id != *only) continue;
    out << "    partition " << id << ": term " << partition.hard_state.term << ", vote "
        << ReplicaText(partition.hard_state.voted_for) << ", released up to "
        << Text(partition.released);
    if (partition.empty()) {
      out << ", empty, goes on after " << Text(partition.base());
    } else {
      out << ", entries " << partition.base().index + 1 << " to " << Text(partition.last());
    }
    out << (partition.corrupt ? ", CORRUPT: not to be used" : "") << "\n";
  }
}

void PrintList(std::ostream& out, const char* name, const std::vector<raft::NodeId>& ids) {
  if (ids.empty()) return;
  out << ", " << name;
  for (const raft::NodeId id : ids) out << " " << ReplicaText(id);
}

void PrintCheckpoint(std::ostream& out, PartitionId id, const CheckpointReport& checkpoint) {
  out << "    partition " << id << ":";
  if (checkpoint.info) {
    const raft::SnapshotInfo& snapshot = checkpoint.info->snapshot;
    out << " at " << Text(snapshot.last) << ", " << checkpoint.info->keys << " keys";
    PrintList(out, "voters", snapshot.configuration.voters);
    PrintList(out, "outgoing", snapshot.configuration.outgoing);
    PrintList(out, "learners", snapshot.configuration.learners);
  }
  if (checkpoint.verified) out << ", all read: " << checkpoint.bytes << " bytes";
  if (!checkpoint.damage.empty()) out << " DAMAGED: " << checkpoint.damage;
  out << "\n";
}

void PrintReplay(std::ostream& out, PartitionId id, const ReplayReport& replay) {
  using Verdict = ReplayReport::Verdict;
  out << "    partition " << id << ": ";
  switch (replay.verdict) {
    case Verdict::kNothing:
      out << "begins empty";
      break;
    case Verdict::kReplays:
      out << "replays entries " << replay.from << " to " << replay.to << " (" << replay.bytes
          << " bytes)";
      break;
    case Verdict::kCheckpointHoldsAll:
      out << "the checkpoint holds all";
      break;
    case Verdict::kGap:
      out << "CANNOT START: entries between its checkpoint and its log are missing";
      break;
    case Verdict::kLogDamaged:
      out << "CANNOT START: its log is damaged";
      break;
    case Verdict::kCheckpointLost:
      out << "CANNOT START: its checkpoint is damaged";
      break;
  }
  out << "\n";
}

}  // namespace

std::string_view KindText(RecordKind kind) {
  switch (kind) {
    case RecordKind::kBatch:
      return "batch";
    case RecordKind::kEntry:
      return "entry";
    case RecordKind::kHardState:
      return "hard state";
    case RecordKind::kReset:
      return "reset";
    case RecordKind::kRelease:
      return "release";
    case RecordKind::kState:
      return "state";
  }
  return "unknown";
}

std::string ReplicaText(raft::NodeId id) {
  char digits[17];
  std::snprintf(digits, sizeof digits, "%" PRIx64, id);
  return id == raft::kNobody ? "nobody" : digits;
}

void PrintText(std::ostream& out, const Inspection& inspection, std::optional<PartitionId> only) {
  PrintMeta(out, inspection);
  for (const LogReport& log : inspection.logs) PrintLog(out, log, only);
  out << "  checkpoints\n";
  if (!inspection.checkpoints_damage.empty()) {
    out << "    DAMAGED: " << inspection.checkpoints_damage << "\n";
  }
  for (const auto& [id, checkpoint] : inspection.checkpoints) {
    if (!only || id == *only) PrintCheckpoint(out, id, checkpoint);
  }
  out << "  a start\n";
  for (const auto& [id, replay] : inspection.Replays()) {
    if (!only || id == *only) PrintReplay(out, id, replay);
  }
}

std::string RecordText(uint32_t log, uint64_t segment, uint64_t offset,
                       const storage::WriteBatchHeader& batch, const storage::Record& record) {
  const storage::RecordHeader& header = record.header;
  return "log " + std::to_string(log) + " segment " + std::to_string(segment) + " at " +
         std::to_string(offset) + " batch " + std::to_string(batch.number) + ": " +
         NameOf(header.partition) + " #" + std::to_string(header.ordinal) + " " +
         std::string(KindText(header.kind)) + " " + std::to_string(header.term) + "/" +
         std::to_string(header.index) + ", " + std::to_string(record.payload.size()) + " bytes";
}

}  // namespace inspector
