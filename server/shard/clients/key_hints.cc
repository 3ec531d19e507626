#include "server/shard/clients/key_hints.h"

#include <algorithm>
#include <charconv>

#include "server/partition/host/partition_host.h"
#include "storage/keyspace/key_hash.h"

namespace server {
namespace {

// By how many commands each load runs ahead. It needs the result of the one before.
constexpr ptrdiff_t kDirectoryLead = 24;
constexpr ptrdiff_t kBucketLead = 16;
constexpr ptrdiff_t kItemLead = 4;

// Removes a line such as "$3\r\n", and returns its number. Returns 0 and empties `rest` if the line
// is another one.
size_t TakeLength(std::string_view& rest, char sigil) {
  size_t length = 0;
  const char* const end = rest.data() + rest.size();
  const char* const after =
      rest.starts_with(sigil) ? std::from_chars(rest.data() + 1, end, length).ptr : end;
  rest = {after + std::min<ptrdiff_t>(2, end - after), end};
  return rest.empty() ? 0 : length;
}

}  // namespace

void KeyHints::Guess(std::string_view input, std::vector<uint64_t>& hints) const {
  const uint64_t seed = seed_.load(std::memory_order_relaxed);
  while (!input.empty()) {
    const size_t count = TakeLength(input, '*');
    for (size_t i = 0; i < count && !input.empty(); ++i) {
      const size_t length = TakeLength(input, '$');
      const std::string_view argument = input.substr(0, length);
      if (i == 1) hints.push_back(storage::KeyHash(argument, seed));
      input.remove_prefix(std::min(input.size(), argument.size() + 2));
    }
  }
}

void KeyHints::Begin(std::span<const uint64_t> hints) {
  hints_ = {};
  next_ = -kDirectoryLead;
  const auto& all = hosts_.all();
  const auto leader = std::ranges::find_if(
      all, [](const auto& host) { return HasSlots(*host) && host->partition().serving(); });
  if (leader == all.end()) return;
  partition_ = (*leader)->id();
  const uint64_t seed = (*leader)->keyspace().database(0).hash_seed();
  if (seed_.load(std::memory_order_relaxed) == seed) {
    hints_ = hints;
  } else {
    seed_.store(seed, std::memory_order_relaxed);
  }
}

void KeyHints::Advance(size_t end) {
  PartitionHost* const host = hints_.empty() ? nullptr : hosts_.Find(partition_);
  if (host == nullptr) return;
  const storage::Database& database = host->keyspace().database(0);
  const auto with_hint = [this](ptrdiff_t lead, const auto& use) {
    const auto index = static_cast<size_t>(next_ + lead);
    if (index < hints_.size()) use(hints_[index]);
  };
  for (; std::cmp_less(next_, end); ++next_) {
    with_hint(kDirectoryLead, [&](uint64_t hash) { database.PrefetchDirectory(hash); });
    with_hint(kBucketLead, [&](uint64_t hash) { database.Prefetch(hash); });
    with_hint(kItemLead, [&](uint64_t hash) {
      database.PrefetchItem(hash, /*lines=*/3);
      host->partition().gates().hazards().Prefetch(hash);
    });
  }
}

}  // namespace server
