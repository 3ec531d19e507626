#include "base/json.h"
#include "tools/inspector/print.h"

namespace inspector {
namespace {

using base::Json;
using storage::PartitionId;

Json JsonOf(const raft::Position& position) {
  return {{"term", position.term}, {"index", position.index}};
}

Json JsonOf(const std::vector<raft::NodeId>& ids) {
  Json list = Json::array();
  for (const raft::NodeId id : ids) list.push_back(ReplicaText(id));
  return list;
}

Json JsonOf(const storage::NodeMeta& meta) {
  Json replicas = Json::array();
  for (const storage::ReplicaRecord& replica : meta.replicas) {
    replicas.push_back({{"partition", replica.partition},
                        {"generation", replica.generation},
                        {"state", storage::WordOf(replica.state)}});
  }
  return {{"node_id", meta.node_id},
          {"cluster_id", meta.cluster_id},
          {"logs", meta.logs},
          {"starts", meta.starts},
          {"boot_id", meta.boot_id},
          {"clean_shutdown", meta.clean_shutdown},
          {"may_have_lost", meta.may_have_lost},
          {"failed_logs", meta.failed_logs},
          {"replicas", replicas}};
}

Json JsonOf(const SegmentReport& segment, std::optional<PartitionId> only) {
  Json json = {{"number", segment.number},
               {"bytes", segment.bytes},
               {"batches", segment.batches},
               {"records", segment.records},
               {"first_batch", segment.first_batch},
               {"last_batch", segment.last_batch},
               {"durable_batch", segment.durable_batch},
               {"end_offset", segment.end_offset},
               {"trailing_bytes", segment.trailing_bytes},
               {"damage", Json::array()},
               {"partitions", Json::array()}};
  if (!segment.header) json["header_damage"] = segment.header_damage;
  for (const SegmentReport::Damage& damage : segment.damage)
    json["damage"].push_back({{"offset", damage.offset}, {"what", damage.what}});
  for (const auto& [id, records] : segment.partitions) {
    if (only && id != *only) continue;
    json["partitions"].push_back({{"partition", id},
                                  {"entries", records.entries},
                                  {"lowest", JsonOf(records.lowest)},
                                  {"highest", JsonOf(records.highest)},
                                  {"payload_bytes", records.payload_bytes},
                                  {"hard_states", records.hard_states},
                                  {"resets", records.resets},
                                  {"releases", records.releases},
                                  {"states", records.states}});
  }
  return json;
}

Json JsonOf(const LogReport& log, std::optional<PartitionId> only) {
  Json json = {{"number", log.number},       {"directory", log.directory},
               {"tail_mark", log.tail_mark}, {"lost_partitions", log.lost_partitions},
               {"damage", Json::array()},    {"segments", Json::array()},
               {"partitions", Json::array()}};
  if (!log.error.empty()) json["error"] = log.error;
  for (const storage::Error& damage : log.damage) json["damage"].push_back(damage.what);
  for (const SegmentReport& segment : log.segments)
    json["segments"].push_back(JsonOf(segment, only));
  for (const auto& [id, partition] : log.partitions) {
    if (only && id != *only) continue;
    json["partitions"].push_back({{"partition", id},
                                  {"term", partition.hard_state.term},
                                  {"vote", ReplicaText(partition.hard_state.voted_for)},
                                  {"released", JsonOf(partition.released)},
                                  {"start", JsonOf(partition.base())},
                                  {"last", JsonOf(partition.last())},
                                  {"corrupt", partition.corrupt}});
  }
  return json;
}

Json JsonOf(PartitionId id, const CheckpointReport& checkpoint) {
  Json json = {{"partition", id}};
  if (checkpoint.info) {
    const raft::SnapshotInfo& snapshot = checkpoint.info->snapshot;
    json["at"] = JsonOf(snapshot.last);
    json["keys"] = checkpoint.info->keys;
    json["voters"] = JsonOf(snapshot.configuration.voters);
    json["outgoing"] = JsonOf(snapshot.configuration.outgoing);
    json["learners"] = JsonOf(snapshot.configuration.learners);
  }
  json["verified"] = checkpoint.verified;
  if (checkpoint.verified) json["bytes"] = checkpoint.bytes;
  if (!checkpoint.damage.empty()) json["damage"] = checkpoint.damage;
  return json;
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

void PrintJson(std::ostream& out, const Inspection& inspection, std::optional<PartitionId> only) {
  Json json = {{"path", inspection.path},
               {"sound", inspection.IsSound()},
               {"meta", inspection.meta ? JsonOf(*inspection.meta)
                                        : Json{{"damage", inspection.meta_damage}}},
               {"wal", Json::array()},
               {"checkpoints", Json::array()},
               {"start", Json::array()}};
  for (const LogReport& log : inspection.logs) json["wal"].push_back(JsonOf(log, only));
  if (!inspection.checkpoints_damage.empty())
    json["checkpoints_damage"] = inspection.checkpoints_damage;
  for (const auto& [id, checkpoint] : inspection.checkpoints) {
    if (!only || id == *only) json["checkpoints"].push_back(JsonOf(id, checkpoint));
  }
  for (const auto& [id, replay] : inspection.Replays()) {
    if (only && id != *only) continue;
    json["start"].push_back({{"partition", id},
                             {"verdict", NameOf(replay.verdict)},
                             {"from", replay.from},
                             {"to", replay.to},
                             {"bytes", replay.bytes}});
  }
  const std::string text = base::ToText(json);
  out << text.substr(1, text.size() - 2);
}

std::string RecordJson(uint32_t log, uint64_t segment, uint64_t offset,
                       const storage::WriteBatchHeader& batch, const storage::Record& record) {
  const storage::RecordHeader& header = record.header;
  return base::ToText({{"log", log},
                       {"segment", segment},
                       {"offset", offset},
                       {"batch", batch.number},
                       {"partition", header.partition},
                       {"ordinal", header.ordinal},
                       {"kind", KindText(header.kind)},
                       {"term", header.term},
                       {"index", header.index},
                       {"bytes", record.payload.size()}});
}

}  // namespace inspector
