#include "server/scripting/library.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"

namespace server::scripting {

namespace {

constexpr size_t kScriptOverheadBytes = 512;

}  // namespace

Library::EntryPtr Library::Add(std::string_view digest, Source source, Origin origin) {
  const std::lock_guard lock(mutex_);
  const size_t bytes = source->size();
  const auto [at, is_new] = entries_.try_emplace(std::string(digest));
  if (is_new) {
    at->second = std::make_shared<Entry>();
    at->second->digest = digest;
    at->second->source = std::move(source);
  }
  EntryPtr entry = at->second;
  entry->used_at = clock_.fetch_add(2) + 1;  // Between the earlier and the later uses.
  if (origin == Origin::kLoad && !entry->loaded.exchange(true)) {
    loaded_bytes_ += bytes + kScriptOverheadBytes;
    evictable_bytes_ -= std::erase(evictable_, entry) * bytes;
  } else if (is_new && bytes > kEvictableBytesMax) {
    MarkEvicted(*entry);
  } else if (is_new) {
    evictable_bytes_ += bytes;
    while (evictable_.size() >= kEvictableMax || evictable_bytes_ > kEvictableBytesMax) EvictOne();
    evictable_.push_back(entry);
  }
  return entry;
}

void Library::EvictOne() {
  for (const EntryPtr& entry : evictable_) {
    if (entry->pin.use_count() > 1) Use(*entry);
  }
  const auto oldest = std::ranges::min_element(
      evictable_, {}, [](const EntryPtr& entry) { return entry->used_at.load(); });
  evictable_bytes_ -= (*oldest)->source->size();
  MarkEvicted(**oldest);
  evictable_.erase(oldest);
}

void Library::MarkEvicted(Entry& entry) {
  entry.evicted = true;
  ++evictions_;
  evicted_bytes_ += entry.source->size() + kScriptOverheadBytes;
  entries_.erase(entry.digest);
}

bool Library::Use(Entry& entry) const {
  if (const uint64_t now = clock_; entry.used_at != now) entry.used_at = now;
  return !entry.evicted;
}

Library::EntryPtr Library::FindEntry(std::string_view digest) const {
  if (digest.size() != Digest::kSize) return nullptr;
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(base::ToLower(digest));
  return found != entries_.end() && Use(*found->second) ? found->second : nullptr;
}

Library::Source Library::Find(std::string_view digest) const {
  const EntryPtr entry = FindEntry(digest);
  return entry ? entry->source : nullptr;
}

size_t Library::loaded_bytes() const {
  const std::lock_guard lock(mutex_);
  return loaded_bytes_;
}

size_t Library::source_bytes() const {
  const std::lock_guard lock(mutex_);
  size_t bytes = 0;
  for (const auto& [digest, entry] : entries_) bytes += digest.size() + entry->source->size();
  return bytes;
}

void Library::Forget() {
  const std::lock_guard lock(mutex_);
  entries_.clear();
  evictable_.clear();
  evictable_bytes_ = loaded_bytes_ = 0;
  generation_.fetch_add(1, std::memory_order_release);
}

}  // namespace server::scripting
