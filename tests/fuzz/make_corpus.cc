// Writes the seeds of peer_frame and wal_record with the code that speaks and stores: for when a
// format changes. `make_corpus tests/fuzz/corpus`; the seeds of restore are Redis's own DUMPs.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_codec.h"
#include "base/little_endian.h"
#include "raft/codec.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/membership/registry.h"
#include "server/cluster/peer/heartbeat_rows.h"
#include "server/cluster/peer_frame.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/transaction_messages.h"
#include "server/partition/replica/snapshot_rows.h"
#include "storage/keyspace/value_codec.h"
#include "storage/rdb/decode.h"
#include "storage/wal/shared_log.h"
#include "storage/wal/shared_log_segment.h"
#include "tests/fuzz/require.h"
#include "tests/simulation/simulated_disk.h"

namespace {

using server::PeerFrame;

std::filesystem::path corpus;

void Save(const std::string& name, std::string_view bytes) {
  std::ofstream(corpus / name, std::ios::binary) << bytes;
}

// As peer_frame_fuzz.cc reads it.
std::string Frame(PeerFrame kind, std::string_view payload) {
  std::string out(1, static_cast<char>(kind));
  base::PutInteger(static_cast<uint16_t>(payload.size()), out);
  return out.append(payload);
}

std::string Frame(const raft::Message& message) {
  std::string payload;
  raft::Encode(message, payload);
  return Frame(PeerFrame::kRaft, payload);
}

void SavePeer(const std::string& name, const std::string& frames) {
  Save("peer_frame/" + name, "\x40" + frames);
}

raft::Payload Bytes(std::string_view bytes) { return std::make_shared<const std::string>(bytes); }

void SaveMessages() {
  const raft::Configuration members{{1 << 16, 2 << 16, 3 << 16}, {1 << 16}, {4 << 16}};
  SavePeer("votes", Frame(raft::PreVoteRequest{.term = 1, .last = {2, 3}}) +
                        Frame(raft::PreVoteReply{.term = 4, .granted = true}) +
                        Frame(raft::VoteRequest{.term = 5, .last = {6, 7}, .forced = true}) +
                        Frame(raft::VoteReply{.term = 8}) + Frame(raft::TimeoutNow{.term = 9}));
  const auto configuration = raft::EntryKind::kConfiguration;
  SavePeer("append", Frame(raft::Append{.term = 9,
                                        .prev = {8, 11},
                                        .commit = 12,
                                        .round = 13,
                                        .entries = {{8, 12, raft::EntryKind::kNoop, nullptr},
                                                    {9, 13, configuration, Bytes("members")}}}) +
                         Frame(raft::AppendReply{.term = 14, .rejected = true, .hint = {18, 19}}));
  SavePeer("beats", Frame(raft::Heartbeat{.term = 20, .commit = 21, .round = 22}) +
                        Frame(raft::HeartbeatReply{.term = 23, .round = 24, .last = 33}));
  SavePeer(
      "snapshot",
      Frame(raft::SnapshotChunk{.term = 24, .info = {{25, 26}, members}, .bytes = Bytes("row")}) +
          Frame(raft::SnapshotReply{.term = 29, .transfer = 30, .accepted = true}));
  SavePeer("snapshot_request", Frame(raft::SnapshotRequest{.term = 31, .free_bytes = 32}));
  std::string parts;
  const std::string whole = Frame(raft::TimeoutNow{.term = 9}).substr(3);
  parts += Frame(PeerFrame::kPart, std::string("\x02\x00", 2) + whole.substr(0, 4));
  parts += Frame(PeerFrame::kPart, std::string("\x02\x01", 2) + whole.substr(4));
  SavePeer("parts", parts);
  const server::StepRequest request{.lock = {.claim = {{"a"}}, .copies = {{1, "a", true}}},
                                    .work = {{{2, {"incr", "a"}}}}};
  const server::StepReply reply{.copies = {{1, "a"}}, .replies = {":1\r\n"}};
  SavePeer("steps", Frame(PeerFrame::kCall, base::EncodeFields(request)) +
                        Frame(PeerFrame::kCallReply, base::EncodeFields(reply)));
}

void SaveHeartbeats() {
  server::HeartbeatWriter writer;
  std::string frames;
  for (uint64_t round = 1; round <= 3; ++round) {
    std::vector<server::HeartbeatRow> rows;
    for (uint32_t partition = 0; partition < 6; ++partition) {
      if (partition == round) continue;
      rows.push_back({.partition = partition, .term = 3, .value = 7, .round = round});
    }
    std::string payload;
    writer.Write(rows, payload);
    frames += Frame(PeerFrame::kHeartbeats, payload);
  }
  SavePeer("heartbeats", frames);
}

void SaveDocuments() {
  const std::string name(40, 'a');
  const raft::NodeId node = *server::NodeIdOf(name);
  server::Announcement announcement{.cluster = name, .node = name, .port = 7001, .bus_port = 17001};
  announcement.leads = {{1, 2, 3}};
  announcement.lost = {{1, 2, {3, 4}}};
  announcement.stranded = {{5, 1, {{3, 4}, {{node}, {node}, {}}}}};
  announcement.forget = announcement.drain = {name};
  announcement.knows = {{name, {"::1", 17002}}};
  SavePeer("announcement", Frame(PeerFrame::kAnnouncement, Encode(announcement)));

  server::Registry registry{.cluster_id = name, .revision = 2};
  registry.nodes = {
      {.name = name, .stable_name = "node-0.loom:17001", .zone = "a b", .seat = node}};
  registry.control.replicas = {node};
  registry.placements = {registry.control, {.since = 2, .replicas = {node + 1}, .past = {node}}};
  registry.map = discovery::PartitionMap(2);
  Require(server::DecodeAnnouncement(Encode(announcement)) == announcement);
  Require(server::DecodeRegistry(Encode(registry)) == registry);
  SavePeer("registry", Frame(PeerFrame::kRegistry, Encode(registry)));
}

// Rows of a snapshot, with the values that are seeds of restore.
class Rows : public storage::CheckpointReader {
 public:
  explicit Rows(const std::string& rdb) {
    storage::rdb::Reader in(rdb);
    const auto item = storage::rdb::DecodeItem(
        "key", in, {.hash_seed = 1, .thresholds = {}, .memory = base::kUnlimitedMemory});
    if (item) storage::EncodeValue(*item, value_);
  }
  const storage::CheckpointInfo& info() const override { return info_; }
  storage::Result<std::optional<storage::CheckpointRow>> Next() override {
    if (value_.empty() || std::exchange(done_, true)) return std::nullopt;
    return storage::CheckpointRow{.hash = 1, .database = 0, .key = "key", .value = value_};
  }

 private:
  storage::CheckpointInfo info_;
  std::string value_;
  bool done_ = false;
};

void SaveRows() {
  for (const char* type :
       {"string", "list", "set", "set_intset16", "zset", "hash", "stream_groups"}) {
    std::ifstream file(corpus / "restore" / type, std::ios::binary);
    Rows rows(std::string(std::istreambuf_iterator<char>(file), {}));
    std::string bytes;
    Require(server::SnapshotRowCutter(rows).Fill(bytes, SIZE_MAX) && !bytes.empty());
    SavePeer(std::string("row_") + type,
             Frame(raft::SnapshotChunk{.term = 1, .bytes = Bytes(bytes), .done = true}));
  }
}

// What a log has written, as wal_record_fuzz.cc reads it.
void SaveLog(const std::string& name, void (*write)(storage::SharedLog&)) {
  sim::SimulatedDisk disk;
  const storage::SharedLog::Options options = {.directory = "wal",
                                               .segment_bytes = storage::kSegmentHeaderBytes + 1024,
                                               .cluster_id = "cluster",
                                               .node_id = "node"};
  auto log = storage::SharedLog::Open(disk, options, nullptr);
  write(**log);
  std::string out("\0\0\0\0", 4);
  for (const uint64_t number : {1, 2}) {
    const std::string path = storage::SegmentPath(options.directory, number);
    if (std::ranges::count(disk.Paths(), path) == 0) break;
    const std::string records = disk.Bytes(path).substr(storage::kSegmentHeaderBytes);
    out[1] = static_cast<char>(number);
    out.append(records, 0, (records.find_last_not_of('\0') + 8) & ~size_t{7});
    const size_t first = out.size() - 4;
    if (number == 1) out[2] = static_cast<char>(first), out[3] = static_cast<char>(first >> 8);
  }
  Save("wal_record/" + name, out);
}

void Write(storage::SharedLog& log) {
  auto job = log.TakeJob(/*sync=*/true);
  if (!job) return;
  job->Run();
  Require(log.Complete(std::move(job)).has_value());
}

void Append(storage::SharedLog& log, storage::PartitionId partition, raft::Index index) {
  server::EffectBatch batch;
  batch.AddCommand(0, std::vector<std::string_view>{"set", "key", "value"}, /*now_ms=*/1);
  batch.AddRaw(3, "*2\r\n$3\r\ndel\r\n$1\r\nk\r\n", /*now_ms=*/1);
  const raft::Entry entry{1, index, raft::EntryKind::kCommands, Bytes(batch.Take())};
  log.AppendEntries(partition, {&entry, 1});
}

void SaveLogs() {
  SaveLog("entries", [](storage::SharedLog& log) {
    log.AppendHardState(1, {.term = 1, .voted_for = 2});
    Append(log, 1, 1);
    Append(log, 2, 1);
    Write(log);
    Append(log, 1, 2);
    Append(log, 1, 2);  // In place of the one before.
    Write(log);
    log.AppendSyncMarker();
    Write(log);
  });
  SaveLog("reset", [](storage::SharedLog& log) {
    log.Reset(1, {.term = 3, .index = 9}, {.term = 4, .voted_for = 1});
    Append(log, 1, 10);
    Append(log, 1, 11);
    Write(log);
    log.Release(1, 10);
    Write(log);
  });
  SaveLog("two_segments", [](storage::SharedLog& log) {
    for (raft::Index index = 1; index <= 10; ++index) {
      Append(log, index % 2, (index + 1) / 2);
      Write(log);
    }
  });
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 2) return 2;
  corpus = arguments[1];
  for (const char* target : {"peer_frame", "wal_record"}) {
    std::filesystem::create_directories(corpus / target);
  }
  SaveMessages();
  SaveHeartbeats();
  SaveDocuments();
  SaveRows();
  SaveLogs();
}
