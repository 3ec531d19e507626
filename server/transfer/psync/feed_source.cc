#include "server/transfer/psync/feed_source.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <mutex>
#include <vector>

#include "server/transfer/psync/replica_link.h"

namespace server {

std::optional<raft::Index> StartOfFeed(PartitionHost& host, discovery::SlotEpoch epoch,
                                       bool has_slots) {
  // The stream needs the marker of each later move.
  const discovery::SlotEpoch own = host.state().slot_record().epoch;
  if (own != epoch && has_slots) return std::nullopt;
  if (own > epoch) return 0;
  // A single server's entries are never replaced, so the uncommitted ones count as past too.
  const raft::Index executed = host.state().executed();
  return host.partition().options().clustered ? std::min(host.partition().commit(), executed)
                                              : executed;
}

// The partition's shard fills it, and the home shard empties it.
class FeedSource::Buffer final : public FeedSink {
 public:
  Buffer(std::shared_ptr<std::atomic<size_t>> bytes, size_t bytes_max)
      : bytes_(std::move(bytes)), bytes_max_(bytes_max) {}
  ~Buffer() override {
    while (!entries_.empty()) DropFirst();
  }

  // Counts the bytes in all buffers of one reader, which share the limit of a Redis replica.
  const std::shared_ptr<std::atomic<size_t>>& bytes() const { return bytes_; }

  void OnStarted(raft::Position start) {
    const std::lock_guard lock(mutex_);
    state_ = ExportedPart::Feed::kRunning;
    dropped_ = start.index;
    start_term_ = start.term;
  }
  void OnEntries(std::vector<raft::Entry> entries) override {
    const std::lock_guard lock(mutex_);
    if (*bytes_ > bytes_max_) state_ = ExportedPart::Feed::kEnded;
    if (state_ == ExportedPart::Feed::kEnded) return;
    for (raft::Entry& entry : entries) {
      *bytes_ += sizeof entry + entry.payload_bytes();
      entries_.push_back(std::move(entry));
    }
  }
  void OnGap() override {
    const std::lock_guard lock(mutex_);
    state_ = ExportedPart::Feed::kEnded;
  }
  int64_t ReplicasWith(raft::Index) override { return 0; }

  // Drops what the reader has, and returns the next entries while `room` lasts.
  ExportedPart Read(const ExportedPart& wanted, int64_t& room, base::BudgetRef memory) {
    constexpr size_t kCopies = 3;  // The reply, its encoding and its frame.
    const std::lock_guard lock(mutex_);
    const raft::Index has = wanted.feed == ExportedPart::Feed::kNew ? dropped_ : wanted.index;
    while (!entries_.empty() && dropped_ < has) DropFirst();
    ExportedPart part{.partition = wanted.partition, .index = has, .feed = state_};
    if (has != dropped_) return part;
    if (wanted.feed == ExportedPart::Feed::kNew) part.term = start_term_;
    if (!entries_.empty()) part.feed = ExportedPart::Feed::kRunning;  // They precede the gap.
    for (const raft::Entry& entry : entries_) {
      if (room <= 0 && !part.entries.empty()) break;
      if (!base::MayAllocate(memory, base::MemoryUse::kUpkeep, kCopies * entry.payload_bytes())) {
        if (part.entries.empty()) part.feed = ExportedPart::Feed::kEnded;
        break;
      }
      room -= static_cast<int64_t>(sizeof entry + entry.payload_bytes());
      part.entries.push_back({entry.kind, entry.payload ? *entry.payload : std::string()});
      part.term = entry.term;
    }
    return part;
  }

 private:
  void DropFirst() {
    *bytes_ -= sizeof(raft::Entry) + entries_.front().payload_bytes();
    entries_.pop_front();
    ++dropped_;
  }

  const std::shared_ptr<std::atomic<size_t>> bytes_;
  const size_t bytes_max_;
  std::mutex mutex_;
  ExportedPart::Feed state_ = ExportedPart::Feed::kNew;
  raft::Index dropped_ = 0;  // The entries follow this one.
  raft::Term start_term_ = 0;
  std::deque<raft::Entry> entries_;
};

ExportReply FeedSource::Serve(const ExportRequest& request) {
  constexpr int64_t kReplyBytes = 4 << 20;
  ExportReply reply;
  for (const ExportedPart& wanted : request.parts) {
    const auto [feed, is_new] = feeds_.try_emplace({request.reader, wanted.partition});
    if (is_new) feed->second.buffer = Start(request.reader, wanted);
    feed->second.named_ms = loop_.state().time.slow_ms();
    int64_t room = kReplyBytes / std::ssize(request.parts);
    reply.parts.push_back(feed->second.buffer->Read(wanted, room, loop_.state().memory));
    if (reply.parts.back().feed == ExportedPart::Feed::kEnded) Stop(feed);
  }
  return reply;
}

void FeedSource::Tick() {
  const uint64_t now_ms = loop_.state().time.slow_ms();
  for (auto feed = feeds_.begin(); feed != feeds_.end();)
    feed = now_ms - feed->second.named_ms > kExportKeptMs ? Stop(feed) : std::next(feed);
}

std::shared_ptr<FeedSource::Buffer> FeedSource::Start(uint64_t reader, const ExportedPart& wanted) {
  auto bytes = std::make_shared<std::atomic<size_t>>(0);
  for (const auto& [key, feed] : feeds_) {
    if (key.first == reader && feed.buffer) bytes = feed.buffer->bytes();
  }
  auto buffer =
      std::make_shared<Buffer>(bytes, static_cast<size_t>(UnsentBytesMax(loop_.settings())));
  loop_.group().On(loop_.group().IndexOf(wanted.partition), [reader, wanted, buffer](Shard& shard) {
    PartitionHost* host = shard.hosts().FindStarted(wanted.partition);
    if (host == nullptr || !HasSlots(*host)) return buffer->OnGap();
    const std::optional<raft::Index> index =
        wanted.feed == ExportedPart::Feed::kNew ? StartOfFeed(*host, wanted.epoch, wanted.has_slots)
                                                : wanted.index;
    if (!index) return buffer->OnGap();
    // A partition that has restarted without its majority has other entries at the same indexes.
    const raft::Term term = host->state().TermAt(*index).value_or(0);
    if (wanted.term != 0 && wanted.term != term) return buffer->OnGap();
    buffer->OnStarted({term, *index});
    host->partition().feed().Start(reader, *index, buffer);
    host->partition().feed().OnCommitted(host->core().log(), host->partition().commit());
  });
  return buffer;
}

FeedSource::Feeds::iterator FeedSource::Stop(Feeds::iterator feed) {
  loop_.group().On(loop_.group().IndexOf(feed->first.second), [key = feed->first](Shard& shard) {
    if (PartitionHost* host = shard.hosts().Find(key.second))
      host->partition().feed().Stop(key.first);
  });
  return feeds_.erase(feed);
}

}  // namespace server
