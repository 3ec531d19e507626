#include "server/transfer/backup/snapshot_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/transfer/redis/own_rows.h"
#include "storage/checkpoint/counted_reader.h"

namespace server {

// The worker owns the first two members while `is_reading`.
struct SnapshotSource::Rows {
  explicit Rows(std::unique_ptr<storage::CheckpointReader> opened)
      : reader(std::move(opened)), cutter(*reader) {}

  std::unique_ptr<storage::CheckpointReader> reader;
  SnapshotRowCutter cutter;
  const uint64_t hash_seed = reader->info().hash_seed;
  bool is_reading = false;
  uint64_t served = 0;  // The number of `last`. The first chunk has the number 1.
  std::string last;     // Its reply may be lost.
  std::optional<std::string> next;
};

ExportReply SnapshotSource::Serve(const ExportRequest& request) {
  using Kind = ExportRequest::Kind;
  const auto found = snapshots_.find(request.reader);
  if (found == snapshots_.end() && request.kind != Kind::kPrepare)
    return ExportReply::Failed("a node has restarted, or has waited for too long");
  const SnapshotPtr snapshot = found == snapshots_.end() ? Prepare(request) : found->second;
  snapshot->named_ms = worker_.loop().state().time.slow_ms();
  if (request.kind == Kind::kEnd) {
    // Its running steps stop, and a repeated kPrepare finds the error instead of starting again.
    snapshot->error = "it was cancelled";
    found->second = std::make_shared<Snapshot>(
        Snapshot{.error = snapshot->error, .named_ms = snapshot->named_ms});
    return {};
  }
  if (request.kind == Kind::kCut && snapshot->stage == Stage::kPrepared)
    Cut(snapshot, request.lock);
  if (!snapshot->error.empty()) return ExportReply::Failed(snapshot->error);
  if (request.kind == Kind::kKeep) return {};
  const Stage needed = request.kind == Kind::kPrepare ? Stage::kPrepared
                       : request.kind == Kind::kCut   ? Stage::kCut
                                                      : Stage::kOpen;
  if (snapshot->stage < needed) return ExportReply::Pending();
  if (request.kind == Kind::kRows) return ServeRows(snapshot, request);
  ExportReply reply;
  for (const auto& [partition, part] : snapshot->parts) {
    if (!part.rows) continue;
    reply.parts.push_back(
        {.partition = partition, .index = part.cut.index, .hash_seed = part.rows->hash_seed});
  }
  return reply;
}

void SnapshotSource::Tick() {
  constexpr uint64_t kPostponingMsMax = 120'000;
  const uint64_t now_ms = worker_.loop().state().time.slow_ms();
  std::erase_if(snapshots_, [now_ms](const auto& each) {
    return now_ms - each.second->named_ms > kExportKeptMs;
  });
  for (const auto& [reader, snapshot] : snapshots_) {
    // A leader that hangs must not make the logs of all others grow without end.
    if (snapshot->stage == Stage::kOpen || !snapshot->error.empty() ||
        now_ms - snapshot->began_ms > kPostponingMsMax)
      continue;
    OnHosts(
        snapshot, [](Shard&, PartitionHost&) { return Finding(); }, [](const auto&) {});
  }
}

// A checkpoint that began by itself would be in the way of the cut's, or replace it before it is
// opened. So each visit postpones those.
void SnapshotSource::OnHosts(const SnapshotPtr& snapshot,
                             const std::function<Finding(Shard&, PartitionHost&)>& visit,
                             const std::function<void(const std::vector<Finding>&)>& done) {
  constexpr uint64_t kPostponedMs = 1000;
  std::vector<uint32_t> partitions;
  for (const auto& [partition, part] : snapshot->parts) partitions.push_back(partition);
  const auto on_shard = [partitions, visit](Shard& shard) {
    std::vector<Finding> findings;
    for (const uint32_t partition : partitions) {
      if (shard.group().IndexOf(partition) != shard.index()) continue;
      PartitionHost* host = shard.hosts().FindStarted(partition);
      if (host != nullptr) host->checkpoints().PostponeUntil(shard.monotonic_ms() + kPostponedMs);
      findings.push_back(host != nullptr ? visit(shard, *host) : Finding{.error = "has moved"});
      findings.back().partition = partition;
    }
    return findings;
  };
  worker_.loop().group().Gather<std::vector<Finding>>(
      0, on_shard,
      lifetime_.Guard([snapshot, done](const std::vector<std::vector<Finding>>& shards) {
        std::vector<Finding> all;
        for (const auto& findings : shards) all.insert(all.end(), findings.begin(), findings.end());
        for (const Finding& each : all) {
          if (!each.error.empty())
            snapshot->error = fmt::format("partition {} {}", each.partition, each.error);
        }
        if (snapshot->error.empty()) done(all);
      }));
}

SnapshotSource::SnapshotPtr SnapshotSource::Prepare(const ExportRequest& request) {
  SnapshotPtr snapshot = snapshots_[request.reader] = std::make_shared<Snapshot>();
  snapshot->began_ms = worker_.loop().state().time.slow_ms();
  std::vector<uint32_t> partitions;
  for (const ExportedPart& part : request.parts) {
    snapshot->parts[part.partition].epoch = part.epoch;
    partitions.push_back(part.partition);
  }
  worker_.CheckpointAgain(partitions, [snapshot](const std::string& error) {
    if (snapshot->error.empty()) snapshot->error = error;
    snapshot->stage = Stage::kPrepared;
  });
  return snapshot;
}

void SnapshotSource::Cut(const SnapshotPtr& snapshot, const TransactionId& lock) {
  snapshot->stage = Stage::kCutting;
  const auto begin = [lock](Shard& shard, PartitionHost& host) -> Finding {
    if (!host.deferred().participant().locks().holders().contains(lock))
      return {.error = "has another leader now, or was slow"};
    if (host.checkpoints().running() || !host.checkpoints().CanStart()) return {.error = "is busy"};
    host.checkpoints().Start();  // Otherwise the newest checkpoint lacks nothing.
    shard.hosts().Activate(host);
    const raft::Index index = host.state().executed();
    return {.position = {host.state().TermAt(index).value_or(0), index}};
  };
  OnHosts(snapshot, begin, [this, snapshot](const std::vector<Finding>& findings) {
    for (const Finding& each : findings) snapshot->parts.at(each.partition).cut = each.position;
    snapshot->stage = Stage::kCut;
    AwaitCheckpoints(snapshot);
  });
}

void SnapshotSource::AwaitCheckpoints(const SnapshotPtr& snapshot) {
  constexpr int64_t kPollMs = 10;
  const auto look = [](Shard&, PartitionHost& host) -> Finding {
    if (!host.partition().serving()) return {.error = "has another leader now"};
    return {.is_running = host.checkpoints().running()};
  };
  OnHosts(snapshot, look, [this, snapshot](const std::vector<Finding>& findings) {
    if (std::ranges::none_of(findings, &Finding::is_running)) return Open(snapshot);
    worker_.loop().After(kPollMs,
                         lifetime_.Guard([this, snapshot] { AwaitCheckpoints(snapshot); }));
  });
}

void SnapshotSource::Open(const SnapshotPtr& snapshot) {
  const auto open = [&store = worker_.store(),
                     wanted = snapshot->parts]() -> std::expected<Parts, std::string> {
    Parts parts = wanted;
    for (auto& [partition, part] : parts) {
      auto reader = storage::NewCountedReader(store, partition);
      if (!reader) return std::unexpected(reader.error().what);
      auto rows = OwnRows::Of(std::move(*reader));
      if (!rows) return std::unexpected(rows.error().what);
      if ((*rows)->info().snapshot.last != part.cut || !(*rows)->IsOf(part.epoch))
        return std::unexpected(fmt::format("partition {} has no checkpoint of the cut", partition));
      part.rows = std::make_shared<Rows>(std::move(*rows));
    }
    return parts;
  };
  worker_.RunSoon(open, [snapshot](std::expected<Parts, std::string> parts) {
    snapshot->stage = Stage::kOpen;
    if (parts) snapshot->parts = std::move(*parts);
    if (!parts) snapshot->error = parts.error();
  });
}

ExportReply SnapshotSource::ServeRows(const SnapshotPtr& snapshot, const ExportRequest& request) {
  const auto part = request.parts.empty() ? snapshot->parts.end()
                                          : snapshot->parts.find(request.parts[0].partition);
  if (part == snapshot->parts.end()) return ExportReply::Failed("there is no such checkpoint");
  const std::shared_ptr<Rows>& rows = part->second.rows;
  if (request.number == rows->served + 1 && rows->next) {
    rows->last = *std::exchange(rows->next, std::nullopt);
    ++rows->served;
  }
  const bool has_ended = rows->served != 0 && rows->last.empty();
  if (!rows->next && !rows->is_reading && !has_ended) ReadAhead(snapshot, rows);
  if (request.number < rows->served) return ExportReply::Failed("the rows were sent already");
  return request.number == rows->served ? ExportReply{.bytes = rows->last} : ExportReply::Pending();
}

void SnapshotSource::ReadAhead(const SnapshotPtr& snapshot, const std::shared_ptr<Rows>& rows) {
  constexpr size_t kChunkBytes = 512 << 10;
  rows->is_reading = true;
  const auto read = [rows]() -> storage::Result<std::string> {
    std::string chunk;
    if (rows->cutter.done()) return chunk;
    const storage::Status status = rows->cutter.Fill(chunk, kChunkBytes);
    if (!status) return std::unexpected(status.error());
    if (rows->cutter.done()) rows->reader.reset();  // Frees its read buffers.
    return chunk;
  };
  worker_.RunSoon(read, [snapshot, rows](storage::Result<std::string> chunk) {
    rows->is_reading = false;
    if (chunk) rows->next = std::move(*chunk);
    if (!chunk) snapshot->error = chunk.error().what;
  });
}

}  // namespace server
