#include "server/partition/execution/entry_feed.h"

#include <algorithm>

namespace server {

void EntryFeed::Stop(uint64_t reader) {
  std::erase_if(readers_, [reader](const Reader& each) { return each.id == reader; });
}

bool EntryFeed::Serves(uint64_t reader) const {
  return std::ranges::find(readers_, reader, &Reader::id) != readers_.end();
}

void EntryFeed::OnCommitted(const raft::Log& log, raft::Index commit) {
  constexpr size_t kReadBytes = 256 << 10;
  const auto is_behind = [commit](const Reader& each) { return each.fed < commit; };
  while (true) {
    const auto reader = std::ranges::find_if(readers_, is_behind);
    if (reader == readers_.end()) return;
    const std::shared_ptr<FeedSink> sink = reader->sink;
    std::vector<raft::Entry> entries;
    if (!log.Read(reader->fed + 1, kReadBytes, entries) || entries.empty()) {
      readers_.erase(reader);
      sink->OnGap();
      continue;
    }
    entries.resize(std::min<size_t>(entries.size(), commit - reader->fed));
    reader->fed = entries.back().index;
    sink->OnEntries(std::move(entries));
  }
}

void EntryFeed::OnGap() {
  for (const Reader& reader : std::exchange(readers_, {})) reader.sink->OnGap();
}

// Only a single server counts Redis replicas, and its feed has one reader.
int64_t EntryFeed::ReplicasWith(raft::Index index) const {
  if (readers_.empty()) return 0;
  const std::shared_ptr<FeedSink> sink = readers_.front().sink;
  return sink->ReplicasWith(index);
}

}  // namespace server
