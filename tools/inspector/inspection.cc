#include "tools/inspector/inspection.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "storage/checkpoint/tiering/tiered_store.h"
#include "storage/disk/tolerant_file.h"
#include "storage/keyspace/keyspace_state.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/wal/shared_log_recovery.h"
#include "storage/wal/shared_log_segment.h"
#include "storage/wal/tail_mark.h"

namespace inspector {
namespace {

using storage::Code;
using storage::PartitionId;
using storage::Result;

struct Identity {
  std::string node_id;
  std::string cluster_id;
  uint32_t shard = 0;
};

void ReadMeta(storage::Disk& disk, Inspection& out) {
  const std::string path = out.path + "/node.meta";
  const auto file = disk.Open(path);
  if (!file) {
    out.meta_damage = file.error().what;
    return;
  }
  std::string text((*file)->Size().value_or(0), '\0');
  const Result<size_t> read = (*file)->ReadAt(0, text.data(), text.size());
  if (!read) {
    out.meta_damage = read.error().what;
    return;
  }
  const Result<storage::NodeMeta> meta = storage::DecodeNodeMeta(text.substr(0, *read));
  if (meta) {
    out.meta = *meta;
  } else {
    out.meta_damage = path + " " + meta.error().what;
  }
}

std::vector<uint64_t> SegmentNumbers(const storage::Disk& disk, const std::string& directory) {
  std::vector<uint64_t> numbers;
  const auto names = disk.List(directory);
  if (!names) return numbers;
  for (const std::string& name : *names) {
    if (const auto number = storage::SegmentNumber(name)) numbers.push_back(*number);
  }
  return numbers;
}

std::unique_ptr<storage::TolerantFile> OpenSegment(storage::Disk& disk, const std::string& path) {
  auto file = disk.Open(path);
  if (!file) return nullptr;
  return std::make_unique<storage::TolerantFile>(std::move(*file));
}

// Reads the log's identity from the meta file, or from the segments if that file is lost.
Identity IdentityOf(storage::Disk& disk, const Inspection& inspection, const LogReport& log) {
  Identity identity = {.node_id = {}, .cluster_id = {}, .shard = log.number};
  if (inspection.meta) {
    identity.node_id = inspection.meta->node_id;
    identity.cluster_id = inspection.meta->cluster_id;
    return identity;
  }
  for (const uint64_t number : SegmentNumbers(disk, log.directory)) {
    const auto file = OpenSegment(disk, storage::SegmentPath(log.directory, number));
    if (!file) continue;
    const auto header = storage::ReadSegmentHeader(*file);
    if (!header) continue;
    identity = {header->node_id, header->cluster_id, header->shard};
    if (!identity.cluster_id.empty()) break;  // Segments that predate the cluster have no id.
  }
  return identity;
}

void ReadLog(storage::Disk& disk, const Options& options, const Identity& identity,
             LogReport& log) {
  const uint64_t tail_seed = storage::TailSeed(identity.node_id, identity.shard);
  log.tail_mark = storage::TailMark::Read(disk, log.directory, tail_seed).value_or(0);
  const std::string what = "log " + std::to_string(log.number);
  const auto show = [&](uint64_t done, uint64_t total) {
    if (options.progress) options.progress(what, done, total);
  };
  auto recovered = storage::RecoverSharedLog(disk,
                                             {.directory = log.directory,
                                              .cluster_id = identity.cluster_id,
                                              .node_id = identity.node_id,
                                              .shard = identity.shard},
                                             show);
  if (!recovered) {
    log.error = recovered.error().what;
    return;
  }
  log.damage = std::move(recovered->damage);
  log.partitions = std::move(recovered->partitions);
  if (const auto whole = log.partitions.find(storage::kWholeLog); whole != log.partitions.end()) {
    log.lost_partitions = whole->second.corrupt;
    log.partitions.erase(whole);
  }
  const std::vector<uint64_t> numbers = SegmentNumbers(disk, log.directory);
  for (size_t i = 0; i < numbers.size(); ++i) {
    const std::string path = storage::SegmentPath(log.directory, numbers[i]);
    const auto file = OpenSegment(disk, path);
    if (!file) continue;
    OnRecord on_record;
    if (options.on_record) {
      on_record = [&](uint64_t offset, const storage::WriteBatchHeader& batch,
                      const storage::Record& record) {
        options.on_record(log.number, numbers[i], offset, batch, record);
      };
    }
    const uint64_t seed = storage::SegmentSeed(identity.node_id, identity.shard, numbers[i]);
    log.segments.push_back(ScanSegment(*file, numbers[i], seed, on_record));
    log.segments.back().path = path;
    if (options.progress) options.progress(what + ", records", i + 1, numbers.size());
  }
}

void ReadLogs(storage::Disk& disk, const Options& options, Inspection& out) {
  const auto names = disk.List(out.path + "/wal");
  if (!names) return;
  constexpr std::string_view kPrefix = "shard-";
  for (const std::string& name : *names) {
    if (!name.starts_with(kPrefix)) continue;
    LogReport& log = out.logs.emplace_back();
    log.number = static_cast<uint32_t>(
        std::strtoul(name.c_str() + kPrefix.size(), nullptr, 10));  // 0 if it is no number.
    log.directory = out.path + "/wal/" + name;
    ReadLog(disk, options, IdentityOf(disk, out, log), log);
  }
}

void ReadRows(storage::CheckpointReader& reader, const std::string& what, const Options& options,
              CheckpointReport& out) {
  constexpr uint64_t kShownEvery = 10'000;
  uint64_t unreadable = 0;
  while (true) {
    const auto row = reader.Next();
    if (!row) {
      out.damage = row.error().what;
      return;
    }
    if (!*row) break;
    if ((*row)->is_whole() && storage::IsReference((*row)->value))
      out.damage = "values are unreadable: " + std::to_string(++unreadable);
    out.bytes += (*row)->value.size();
    if ((*row)->continues) continue;
    if ((*row)->database != storage::kLedgerDatabase) ++out.rows;
    out.bytes += (*row)->key.size();
    if (options.progress && out.rows % kShownEvery == 0) {
      options.progress(what, out.rows, reader.info().keys);
    }
  }
  out.verified = true;
}

void ReadCheckpoints(storage::Disk& disk, const Options& options, Inspection& out) {
  const std::string directory = out.path + "/checkpoints";
  const auto names = disk.List(directory);
  if (!names || names->empty()) return;
  auto rows = storage::CheckpointStore::OpenReadOnly(directory);
  const auto store = rows ? storage::TieredStore::Open(std::move(*rows), storage::SystemDisk(),
                                                       directory, /*may_write=*/false)
                          : std::unexpected(rows.error());
  if (!store) {
    out.checkpoints_damage = store.error().what;
    return;
  }
  for (const PartitionId id : (*store)->Partitions()) {
    CheckpointReport& report = out.checkpoints[id];
    const auto reader = (*store)->NewReader(id);
    if (!reader) {
      report.damage = reader.error().what;
      continue;
    }
    report.info = (*reader)->info();
    if (!options.verify) continue;
    ReadRows(**reader, "checkpoint of partition " + std::to_string(id), options, report);
    if (report.verified && report.rows != report.info->keys) {
      report.damage = std::to_string(report.rows) + " keys are there, and " +
                      std::to_string(report.info->keys) + " should be";
    }
  }
}

// Mirrors ReplicaRecovery::Restore.
ReplayReport ReplayOf(const storage::PartitionLog* log, const CheckpointReport* checkpoint) {
  using Verdict = ReplayReport::Verdict;
  ReplayReport out;
  if (checkpoint != nullptr && !checkpoint->damage.empty()) {
    out.verdict = Verdict::kCheckpointLost;
    return out;
  }
  const raft::Position held =
      checkpoint != nullptr ? checkpoint->info->snapshot.last : raft::Position();
  if (log != nullptr && log->corrupt) {
    out.verdict = Verdict::kLogDamaged;
    return out;
  }
  if (log == nullptr || log->last().index <= held.index) {
    if (held.index > 0) out.verdict = Verdict::kCheckpointHoldsAll;
    return out;
  }
  if (log->base().index > held.index) {
    out.verdict = Verdict::kGap;
    return out;
  }
  out.verdict = Verdict::kReplays;
  out.from = held.index + 1;
  out.to = log->last().index;
  for (raft::Index index = out.from; index <= out.to; ++index) {
    out.bytes += log->Find(index)->payload_bytes;
  }
  return out;
}

}  // namespace

bool IsInUse(const std::string& path) {
  const int lock = open((path + "/LOCK").c_str(), O_RDONLY | O_CLOEXEC);
  if (lock < 0) return false;
  const bool in_use = flock(lock, LOCK_SH | LOCK_NB) < 0;
  close(lock);  // Releases the lock, so a server may start during the inspection.
  return in_use;
}

bool IsDataDirectory(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path + "/node.meta", error) ||
         std::filesystem::is_directory(path + "/wal", error) ||
         std::filesystem::is_directory(path + "/checkpoints", error);
}

bool Inspection::IsSound() const {
  if (!meta_damage.empty() || !checkpoints_damage.empty()) return false;
  const auto is_lost = [](const storage::ReplicaRecord& replica) {
    return replica.state == storage::ReplicaRecord::State::kLost;
  };
  if (meta && !meta->failed_logs.empty()) return false;
  if (meta && std::any_of(meta->replicas.begin(), meta->replicas.end(), is_lost)) return false;
  for (const LogReport& log : logs) {
    if (!log.error.empty() || !log.damage.empty() || log.lost_partitions) return false;
  }
  const auto is_bad = [](const auto& replay) {
    using Verdict = ReplayReport::Verdict;
    const Verdict verdict = replay.second.verdict;
    return verdict == Verdict::kGap || verdict == Verdict::kLogDamaged ||
           verdict == Verdict::kCheckpointLost;
  };
  const auto replays = Replays();
  return std::none_of(replays.begin(), replays.end(), is_bad);
}

std::map<PartitionId, ReplayReport> Inspection::Replays() const {
  std::map<PartitionId, const storage::PartitionLog*> by_partition;
  for (const LogReport& log : logs) {
    for (const auto& [id, partition] : log.partitions) {
      // After a change of `threads`, a partition's earlier logs still name it.
      const bool is_its_log = meta && id % meta->logs == log.number;
      if (is_its_log || !by_partition.contains(id)) by_partition[id] = &partition;
    }
  }
  for (const auto& [id, checkpoint] : checkpoints) by_partition.try_emplace(id, nullptr);

  std::map<PartitionId, ReplayReport> out;
  for (const auto& [id, log] : by_partition) {
    const auto checkpoint = checkpoints.find(id);
    out[id] = ReplayOf(log, checkpoint == checkpoints.end() ? nullptr : &checkpoint->second);
  }
  return out;
}

Inspection Inspect(storage::Disk& disk, const Options& options) {
  Inspection out;
  out.path = options.path;
  ReadMeta(disk, out);
  ReadLogs(disk, options, out);
  ReadCheckpoints(disk, options, out);
  return out;
}

}  // namespace inspector
