#include <cstdio>
#include <string_view>

#include "tools/inspector/print.h"

namespace inspector {
namespace {

using storage::PartitionId;

// Writes JSON objects and arrays, and inserts the commas.
class Writer {
 public:
  explicit Writer(std::ostream& out) : out_(out) {}

  void Name(std::string_view name) {
    Comma();
    out_ << "\"" << name << "\":";
    first_ = true;  // No comma between a name and its value.
  }
  void Begin(char bracket) {
    Comma();
    out_ << bracket;
    first_ = true;
  }
  void End(char bracket) {
    out_ << bracket;
    first_ = false;
  }
  void Value(const std::string& text) {
    Comma();
    out_ << JsonString(text);
  }
  void Value(uint64_t number) {
    Comma();
    out_ << number;
  }
  void Value(bool value) {
    Comma();
    out_ << (value ? "true" : "false");
  }
  template <typename T>
  void Member(std::string_view name, const T& value) {
    Name(name);
    Value(value);
  }
  void Member(std::string_view name, const raft::Position& position) {
    Name(name);
    Begin('{');
    Member("term", position.term);
    Member("index", position.index);
    End('}');
  }
  void Member(std::string_view name, const std::vector<raft::NodeId>& ids) {
    List(name, ids, [this](raft::NodeId id) { Value(ReplicaText(id)); });
  }
  // `write` writes one item, or nothing.
  template <typename Items, typename Write>
  void List(std::string_view name, const Items& items, const Write& write) {
    Name(name);
    Begin('[');
    for (const auto& item : items) write(item);
    End(']');
  }

 private:
  void Comma() {
    if (!first_) out_ << ",";
    first_ = false;
  }

  std::ostream& out_;
  bool first_ = true;
};

void WriteMeta(Writer& json, const Inspection& inspection) {
  json.Member("path", inspection.path);
  json.Member("sound", inspection.IsSound());
  json.Name("meta");
  json.Begin('{');
  if (!inspection.meta) json.Member("damage", inspection.meta_damage);
  if (inspection.meta) {
    const storage::NodeMeta& meta = *inspection.meta;
    json.Member("node_id", meta.node_id);
    json.Member("cluster_id", meta.cluster_id);
    json.Member("logs", uint64_t{meta.logs});
    json.Member("starts", meta.starts);
    json.Member("boot_id", meta.boot_id);
    json.Member("clean_shutdown", meta.clean_shutdown);
    json.Member("may_have_lost", meta.may_have_lost);
    json.List("failed_logs", meta.failed_logs, [&](uint32_t log) { json.Value(uint64_t{log}); });
    json.List("replicas", meta.replicas, [&](const storage::ReplicaRecord& replica) {
      json.Begin('{');
      json.Member("partition", uint64_t{replica.partition});
      json.Member("generation", uint64_t{replica.generation});
      json.Member("state", std::string(storage::WordOf(replica.state)));
      json.End('}');
    });
  }
  json.End('}');
}

void WriteSegment(Writer& json, const SegmentReport& segment, std::optional<PartitionId> only) {
  json.Begin('{');
  json.Member("number", segment.number);
  json.Member("bytes", segment.bytes);
  if (!segment.header) json.Member("header_damage", segment.header_damage);
  json.Member("batches", segment.batches);
  json.Member("records", segment.records);
  json.Member("first_batch", segment.first_batch);
  json.Member("last_batch", segment.last_batch);
  json.Member("durable_batch", segment.durable_batch);
  json.Member("end_offset", segment.end_offset);
  json.Member("trailing_bytes", segment.trailing_bytes);
  json.List("damage", segment.damage, [&](const SegmentReport::Damage& damage) {
    json.Begin('{');
    json.Member("offset", damage.offset);
    json.Member("what", damage.what);
    json.End('}');
  });
  json.List("partitions", segment.partitions, [&](const auto& item) {
    const auto& [id, records] = item;
    if (only && id != *only) return;
    json.Begin('{');
    json.Member("partition", uint64_t{id});
    json.Member("entries", records.entries);
    json.Member("lowest", records.lowest);
    json.Member("highest", records.highest);
    json.Member("payload_bytes", records.payload_bytes);
    json.Member("hard_states", records.hard_states);
    json.Member("resets", records.resets);
    json.Member("releases", records.releases);
    json.Member("states", records.states);
    json.End('}');
  });
  json.End('}');
}

void WriteLog(Writer& json, const LogReport& log, std::optional<PartitionId> only) {
  json.Begin('{');
  json.Member("number", uint64_t{log.number});
  json.Member("directory", log.directory);
  if (!log.error.empty()) json.Member("error", log.error);
  json.Member("tail_mark", log.tail_mark);
  json.Member("lost_partitions", log.lost_partitions);
  json.List("damage", log.damage, [&](const storage::Error& damage) { json.Value(damage.what); });
  json.List("segments", log.segments,
            [&](const SegmentReport& segment) { WriteSegment(json, segment, only); });
  json.List("partitions", log.partitions, [&](const auto& item) {
    const auto& [id, partition] = item;
    if (only && id != *only) return;
    json.Begin('{');
    json.Member("partition", uint64_t{id});
    json.Member("term", partition.hard_state.term);
    json.Member("vote", ReplicaText(partition.hard_state.voted_for));
    json.Member("released", partition.released);
    json.Member("start", partition.base());
    json.Member("last", partition.last());
    json.Member("corrupt", partition.corrupt);
    json.End('}');
  });
  json.End('}');
}

void WriteCheckpoint(Writer& json, PartitionId id, const CheckpointReport& checkpoint) {
  json.Begin('{');
  json.Member("partition", uint64_t{id});
  if (checkpoint.info) {
    const raft::SnapshotInfo& snapshot = checkpoint.info->snapshot;
    json.Member("at", snapshot.last);
    json.Member("keys", checkpoint.info->keys);
    json.Member("voters", snapshot.configuration.voters);
    json.Member("outgoing", snapshot.configuration.outgoing);
    json.Member("learners", snapshot.configuration.learners);
  }
  json.Member("verified", checkpoint.verified);
  if (checkpoint.verified) json.Member("bytes", checkpoint.bytes);
  if (!checkpoint.damage.empty()) json.Member("damage", checkpoint.damage);
  json.End('}');
}

std::string NameOf(ReplayReport::Verdict verdict) {
  using Verdict = ReplayReport::Verdict;
  switch (verdict) {
    case Verdict::kNothing:
      return "empty";
    case Verdict::kReplays:
      return "replays";
    case Verdict::kCheckpointHoldsAll:
      return "checkpoint holds all";
    case Verdict::kGap:
      return "gap";
    case Verdict::kLogDamaged:
      return "log damaged";
    case Verdict::kCheckpointLost:
      return "checkpoint damaged";
  }
  return "unknown";
}

}  // namespace

std::string JsonString(const std::string& text) {
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte < 0x20) {
      char escaped[8];
      std::snprintf(escaped, sizeof(escaped), "\\u%04x", byte);
      out += escaped;
    } else {
      out += c;
    }
  }
  return out + "\"";
}

void PrintJson(std::ostream& out, const Inspection& inspection, std::optional<PartitionId> only) {
  Writer json(out);
  WriteMeta(json, inspection);
  json.Name("wal");
  json.Begin('[');
  for (const LogReport& log : inspection.logs) WriteLog(json, log, only);
  json.End(']');
  if (!inspection.checkpoints_damage.empty()) {
    json.Member("checkpoints_damage", inspection.checkpoints_damage);
  }
  json.List("checkpoints", inspection.checkpoints, [&](const auto& item) {
    const auto& [id, checkpoint] = item;
    if (!only || id == *only) WriteCheckpoint(json, id, checkpoint);
  });
  json.Name("start");
  json.Begin('[');
  for (const auto& [id, replay] : inspection.Replays()) {
    if (only && id != *only) continue;
    json.Begin('{');
    json.Member("partition", uint64_t{id});
    json.Member("verdict", NameOf(replay.verdict));
    json.Member("from", replay.from);
    json.Member("to", replay.to);
    json.Member("bytes", replay.bytes);
    json.End('}');
  }
  json.End(']');
}

}  // namespace inspector
