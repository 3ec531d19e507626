#include "server/psync/change_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "server/interop/encode_command.h"
#include "server/io/system_random.h"

namespace server {

// Takes a partition's reports from its shard to the stream.
class ChangeStream::Sink final : public FeedSink {
 public:
  Sink(ChangeStream& stream, uint32_t partition)
      : shards_(stream.loop_.group()),
        partition_(partition),
        clustered_(stream.loop_.settings().cluster_enabled),
        run_(stream.lifetime_.Guard([&stream](const Task& task) { task(stream); })) {}

  void OnStarted(raft::Index index) {
    Post([partition = partition_, index](ChangeStream& stream) {
      stream.streamed_[partition] = index;
      stream.AddMessages();
    });
  }
  void OnEntries(std::vector<raft::Entry> entries) override {
    Post([partition = partition_, entries = std::move(entries)](ChangeStream& stream) {
      stream.OnEntries(partition, entries);
    });
  }
  void OnGap() override {
    Post([](ChangeStream& stream) { stream.Break("a partition is being restored on this node"); });
  }
  // In a cluster, WAIT counts only Raft followers. A single server's partition is on the home
  // shard.
  int64_t ReplicasWith(raft::Index index) override {
    int64_t count = 0;
    if (!clustered_) run_([&](ChangeStream& stream) { count = stream.ReplicasWith(index); });
    return count;
  }

 private:
  using Task = std::function<void(ChangeStream&)>;

  void Post(Task task) {
    if (shards_.IsCurrent(0)) return run_(task);
    shards_.On(0, [run = run_, task = std::move(task)](Shard&) { run(task); });
  }

  ShardGroup& shards_;
  const uint32_t partition_;
  const bool clustered_;
  const std::function<void(const Task&)> run_;
};

ChangeStream::ChangeStream(ShardLoop& loop, HostTable& hosts, ShardLog& log, PartitionsApi& leaders,
                           std::vector<uint32_t> partitions, std::optional<MasterPosition> previous,
                           Events events)
    : loop_(loop),
      hosts_(hosts),
      log_(log),
      partitions_(std::move(partitions)),
      id_(fmt::format("{:016x}{:016x}{:08x}", RandomBits(), RandomBits(), RandomBits() >> 32)),
      previous_(std::move(previous)),
      events_(std::move(events)),
      backlog_(previous_ ? previous_->offset : 0, *this, loop.state().command_names),
      messages_(loop, leaders, partitions_, [this] { AddMessages(); }) {
  if (previous_) backlog_.AddText(EncodeCommand({"SELECT", "0"}));
  for (const uint32_t partition : partitions_) StartFeed(partition);
}

ChangeStream::~ChangeStream() {
  loop_.group().OnAll([](Shard& shard) {
    for (const auto& host : shard.hosts().all()) {
      Partition& partition = host->partition();
      partition.feed().Stop();
      partition.entry().set_has_reader(false);
    }
  });
}

void ChangeStream::StartFeed(uint32_t id) {
  const auto start = [id, sink = std::make_shared<Sink>(*this, id)](Shard& shard) {
    PartitionHost* host = shard.hosts().FindStarted(id);
    if (host == nullptr) return sink->OnGap();
    Partition& partition = host->partition();
    // A single server's entries are never replaced, so the uncommitted ones count as past too.
    const raft::Index index =
        partition.options().clustered ? partition.commit() : host->state().executed();
    partition.entry().set_has_reader(true);
    partition.feed().Start(index, sink);
    sink->OnStarted(index);
  };
  loop_.group().On(loop_.group().IndexOf(id), start);
}

void ChangeStream::OnEntries(uint32_t partition, const std::vector<raft::Entry>& entries) {
  if (!broken_.empty()) return;
  for (const raft::Entry& entry : entries) {
    const int64_t begin = backlog_.end();
    // Redis has no command that flushes only the keys of one partition.
    if (backlog_.AddEntry(partition, entry) == EntryScope::kDatabases && partitions_.size() > 1)
      return Break("a database was flushed or swapped");
    if (cut_) cut_->Add({partition, entry.index, begin, backlog_.end()});
  }
  streamed_[partition] = entries.back().index;
  AddMessages();
  events_.on_changed();
}

void ChangeStream::AddMessages() {
  const std::string commands = messages_.TakeReady(streamed_);
  if (commands.empty() || !broken_.empty()) return;
  backlog_.AddText(commands);
  events_.on_changed();
}

void ChangeStream::OnSecond(int64_t waiting_bytes_max) {
  if (std::cmp_greater(messages_.waiting_bytes(), waiting_bytes_max))
    return Break("published messages exceed client-output-buffer-limit");
  messages_.AskAgain();
  backlog_.ForgetReleased();
}

void ChangeStream::Break(std::string_view reason) {
  broken_ = reason;
  events_.on_changed();
}

void ChangeStream::AddCommand(std::initializer_list<std::string_view> args) {
  backlog_.AddText(EncodeCommand(args));
  events_.on_changed();
}

bool ChangeStream::CanResume(std::string_view id, int64_t offset) {
  backlog_.ForgetReleased();
  const bool same_history =
      id == id_ || (previous_ && id == previous_->id && offset == previous_->offset);
  return same_history && offset >= std::max(backlog_.begin(), resumable_offset_) &&
         offset <= backlog_.end();
}

bool ChangeStream::IsComplete() {
  PartitionHost* host = hosts_.FindStarted(0);
  return host != nullptr && broken_.empty() &&
         streamed_[0] == host->partition().entry().last_write();
}

std::optional<StreamCut> ChangeStream::FinishCut(const PartitionIndexes& checkpoints) {
  std::optional<StreamCut> cut;
  if (cut_ && broken_.empty()) cut = cut_->Find(checkpoints, streamed_, backlog_);
  cut_.reset();
  if (cut && !cut->prefix.empty()) resumable_offset_ = cut->offset;
  return cut;
}

// WAIT polls this. The first call for an index asks the replicas for their offsets.
int64_t ChangeStream::ReplicasWith(raft::Index index) {
  constexpr size_t kProbesMax = 4096;  // A later probe can answer for a forgotten one.
  if (streamed_[0] < index) return 0;
  if (probes_.empty() || probes_.back().index < index) {
    if (probes_.size() == kProbesMax) probes_.pop_front();
    probes_.push_back({streamed_[0], backlog_.end()});
    AddCommand({"REPLCONF", "GETACK", "*"});
  }
  const auto probe = std::partition_point(
      probes_.begin(), probes_.end(), [index](const Probe& each) { return each.index < index; });
  return events_.count_acknowledged(probe->offset);
}

bool ChangeStream::Has(uint32_t partition, raft::Index index) const {
  const storage::SharedLog* log = log_.get();
  const PartitionHost* host = hosts_.FindStarted(partition);
  return log != nullptr && host != nullptr && host->logged() && log->FirstIndex(partition) <= index;
}

std::vector<raft::Entry> ChangeStream::Read(uint32_t partition, raft::Index first,
                                            size_t bytes_max) const {
  std::vector<raft::Entry> entries;
  if (const PartitionHost* host = hosts_.FindStarted(partition))
    host->core().log().Read(first, bytes_max, entries);
  return entries;
}

}  // namespace server
