#include "server/transaction/workspace/page_fetcher.h"

#include <algorithm>
#include <optional>

#include "resp/reply_size.h"
#include "resp/reply_type.h"
#include "server/commands/keys/scan_cursor.h"
#include "server/transaction/coordinator/rewrites.h"

namespace server {
namespace {

// Listing this many names takes about as long as a round, or as copying a key.
constexpr uint64_t kNamesPerRound = 100;
constexpr uint64_t kNamesPerCopy = 4;
constexpr uint64_t kValueBytesPerName = 32;
// Counting involves every partition, which a script of a few pages should not pay for.
constexpr uint64_t kCostBeforeCounting = 4 * kNamesPerRound;

// The partition also returns the keys of its other ranges, which are dropped.
StoredCommand ProbeForPage(const PageName& page, const commands::RangeScan& range,
                           size_t slots_of_partition) {
  constexpr size_t kFactorMax = 16;
  const size_t factor = slots_of_partition / static_cast<size_t>(range.slots().size());
  const size_t count = std::min<size_t>(page.count, INT32_MAX) * std::min(factor, kFactorMax);
  StoredCommand probe{page.database,
                      {"scan", std::to_string(range.partitions_cursor()), "match", page.pattern,
                       "count", std::to_string(count)}};
  if (!page.type.empty()) probe.args.insert(probe.args.end(), {"type", page.type});
  return probe;
}

bool IsGone(const std::optional<KeyCopy>& copy, int64_t now_ms) {
  return !copy || (copy->expire_at_ms != storage::kNoExpiry && copy->expire_at_ms <= now_ms);
}

std::vector<std::string> StringsOf(std::string_view array) {
  std::vector<std::string> strings;
  std::string_view rest = array.substr(array.find('\n') + 1);
  for (; !rest.empty(); rest.remove_prefix(resp::ReplySize(rest)))
    strings.emplace_back(FirstBulkOf(rest));
  return strings;
}

std::optional<ScanPage> PageOfScan(const discovery::PartitionMap& map, uint64_t cursor,
                                   std::string_view reply) {
  const auto range = commands::RangeScan::At(map, cursor);
  commands::CountedBulks keys(2);
  const std::optional<uint64_t> position = range.Accept(reply, keys);
  if (!position) return std::nullopt;
  std::string array;
  resp::Writer writer(array, 2);
  keys.SendTo(writer);
  ScanPage page{.keys = StringsOf(array), .ends_range = *position == 0};
  const uint32_t slot = page.ends_range ? range.slots().last + 1U : range.slots().first;
  if (slot < discovery::kSlots)
    page.next_cursor = range.CursorOf(static_cast<uint16_t>(slot), *position);
  return page;
}

std::optional<ScanPage> PageOf(const discovery::PartitionMap& map, const PageName& name,
                               std::string_view reply) {
  if (name.kind == PageName::Kind::kScan) return PageOfScan(map, name.cursor, reply);
  if (resp::IsError(reply)) return std::nullopt;
  if (name.kind == PageName::Kind::kKeys)
    return ScanPage{.keys = StringsOf(reply), .is_unbounded = true};
  return ScanPage{.keys = {}, .size = resp::IntegerOf<uint64_t>(reply).value_or(0)};
}

}  // namespace

void PageFetcher::Extend(CopyNeeds& needs) {
  if (copies_.pages.empty()) return;
  cost_ += kNamesPerRound;
  AddKeysOfPages(needs);
  // Only an iteration that begins in this transaction can change to the list of names.
  for (const PageName& page : needs.pages) {
    if (!begun_.contains(page.database) || copies_.listed.contains(page.database)) continue;
    const auto count = copies_.key_counts.find(page.database);
    if (count == copies_.key_counts.end()) {
      if (cost_ >= kCostBeforeCounting) needs.counted.insert(page.database);
    } else if (cost_ >= count->second) {
      needs.listed.insert(page.database);
    }
  }
  is_outdated_ = is_outdated_ || !needs.listed.empty();
}

// A script that uses one key of a page mostly uses all. A wrong guess may end it at the first.
// A long page comes in parts that double.
void PageFetcher::AddKeysOfPages(CopyNeeds& needs) {
  constexpr size_t kFirstPartKeys = 1024;
  std::set<PageInDatabase> pages;
  for (const auto& [name, whole] : needs.keys) {
    const auto found = page_of_key_.find({name.first, name.second});
    if (found != page_of_key_.end() && !copies_.keys.contains(name))
      pages.emplace(name.first, found->second);
  }
  for (const auto& [database, page] : pages) {
    const size_t keys_max =
        needs.keys.size() + std::max(kFirstPartKeys, copies_.keys.size() / pages.size());
    for (const std::string& key : page->keys) {
      KeyName name(database, key);
      if (copies_.keys.contains(name) ||
          (needs.keys.size() >= keys_max && !needs.keys.contains(name)))
        continue;
      needs.keys.try_emplace(name, false);
      asked_keys_.push_back(std::move(name));
    }
  }
}

void PageFetcher::Request(const CopyNeeds& needs, ByPartition<LockRequest>& requests) {
  for (const PageName& page : needs.pages) {
    if (page.kind != PageName::Kind::kScan) {  // PagedScan has asked for all locks.
      const auto partition = static_cast<uint32_t>(page.cursor);
      has_sizes_ = has_sizes_ || page.kind == PageName::Kind::kSize;
      requests[partition].probes.push_back(
          page.kind == PageName::Kind::kKeys ? StoredCommand{page.database, {"keys", page.pattern}}
                                             : StoredCommand{page.database, {"dbsize"}});
      probes_[partition].push_back({page});
      continue;
    }
    const auto range = commands::RangeScan::At(map_, page.cursor);
    const uint32_t partition = map_.PartitionOf(range.slots().first);
    LockRequest& lock = requests[partition];
    lock.claim.all = true;
    lock.probes.push_back(
        ProbeForPage(page, range, static_cast<size_t>(map_.SlotsOf(partition).size())));
    probes_[partition].push_back({page});
    if (page.cursor == 0) begun_.insert(page.database);
  }
  if (has_sizes_) {
    for (const auto& [name, whole] : needs.keys) keys_after_sizes_.push_back(name);
  }
  // A count only chooses between two correct ways, so it needs no lock.
  for (const int database : needs.counted) {
    copies_.key_counts[database] = 0;
    for (uint32_t partition = 0; partition < map_.partitions(); ++partition) {
      requests[partition].probes.push_back({database, {"dbsize"}});
      probes_[partition].push_back({{.database = database}, /*counts=*/true});
    }
  }
}

size_t PageFetcher::Accept(uint32_t partition, const std::vector<std::string>& replies) {
  const auto asked = probes_.extract(partition);
  if (!asked || asked.mapped().size() > replies.size()) return 0;
  size_t bytes = 0;
  size_t index = replies.size() - asked.mapped().size();
  for (const Probe& probe : asked.mapped()) {
    const std::string_view reply = replies[index++];
    if (!probe.counts) {
      bytes += AcceptPage(probe.page, reply);
    } else {
      copies_.key_counts[probe.page.database] += resp::IntegerOf<uint64_t>(reply).value_or(0);
    }
  }
  return bytes;
}

size_t PageFetcher::AcceptPage(const PageName& name, std::string_view reply) {
  constexpr size_t kBytesPerKey = 128;
  constexpr size_t kReplyCopies = 3;  // Each run copies the names into its reply.
  std::optional<ScanPage> read = PageOf(map_, name, reply);
  if (!read) return 0;
  const ScanPage& page = copies_.pages[name] = std::move(*read);
  for (const std::string& key : page.keys) page_of_key_[{name.database, key}] = &page;
  new_pages_.emplace_back(name.database, &page);
  return kReplyCopies * reply.size() + kBytesPerKey * (1 + page.keys.size());
}

// A script must find the keys that SCAN has given it. If one has expired since, the run starts
// again. So that this happens only once, no later run gets a page without its keys.
CopyNeeds PageFetcher::TakeDueKeys(int64_t now_ms) {
  for (const KeyName& name : std::exchange(asked_keys_, {})) {
    const std::optional<KeyCopy>& copy = copies_.keys.at(name);
    cost_ += kNamesPerCopy + (copy ? copy->value.size() / kValueBytesPerName : 0);
    if (!IsGone(copy, now_ms) || fetches_all_keys_) continue;
    is_outdated_ = true;
    // The keys of KEYS may be far more than a script uses, and come in few parts.
    fetches_all_keys_ = !page_of_key_.at({name.first, name.second})->is_unbounded;
  }
  CopyNeeds needs;
  // Fetching deletes or hides an expired key, which its partition has counted.
  for (const KeyName& name : std::exchange(keys_after_sizes_, {})) {
    PageName size{
        .database = name.first, .cursor = map_.OwnerOf(name.second), .kind = PageName::Kind::kSize};
    if (IsGone(copies_.keys.at(name), now_ms) && copies_.pages.contains(size))
      needs.pages.insert(std::move(size));
  }
  if (!fetches_all_keys_) return needs;
  for (const auto& [database, page] : std::exchange(new_pages_, {})) {
    for (const std::string& key : page->keys) {
      if (!copies_.keys.contains({database, key})) needs.keys[{database, key}] = false;
    }
  }
  return needs;
}

}  // namespace server
