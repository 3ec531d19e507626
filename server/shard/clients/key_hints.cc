#include "server/shard/clients/key_hints.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "server/call/key_positions.h"
#include "server/partition/host/partition_host.h"
#include "storage/keyspace/key_hash.h"

namespace server {
namespace {

// By how many keys each load runs ahead. It needs the result of the one before.
constexpr ptrdiff_t kDirectoryLead = 24;
constexpr ptrdiff_t kBucketLead = 16;
constexpr ptrdiff_t kItemLead = 6;
constexpr ptrdiff_t kValueLead = 1;
// The later keys of a command would leave the CPU's cache again before they are used.
constexpr size_t kArgumentsMax = 32;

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
  std::array<std::string_view, kArgumentsMax> args;
  while (!input.empty()) {
    size_t size = 0;
    for (size_t left = TakeLength(input, '*'); left > 0 && !input.empty(); --left) {
      const size_t length = TakeLength(input, '$');
      if (size < args.size()) args[size++] = input.substr(0, length);
      input.remove_prefix(std::min(input.size(), std::min(length, input.size()) + 2));
    }
    const Command* command = size > 1 ? FindCommand(args[0]) : nullptr;
    if (command == nullptr || !ArityFits(*command, size)) continue;
    ForEachKey(*command, std::span(args).first(size),
               [&](std::string_view key) { hints.push_back(storage::KeyHash(key, seed)); });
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
    with_hint(kItemLead, [&](uint64_t hash) { host->partition().PrefetchItem(database, hash); });
    with_hint(kValueLead, [&](uint64_t hash) { database.PrefetchValue(hash); });
  }
}

}  // namespace server
