#include "server/api/audit_trail.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "resp/reply_type.h"

namespace server {
namespace {

auto IdentityOf(const AuditEntry& entry) {
  return std::tie(entry.time_ms, entry.node, entry.number);
}

// A client that reconnects has another port.
bool Repeats(const AuditEntry& entry, const AuditEntry& earlier) {
  const auto facts = [](const AuditEntry& each) {
    const std::string_view host = std::string_view(each.client).substr(0, each.client.rfind(':'));
    return std::tuple_cat(std::tie(each.user, each.database, each.command, each.outcome),
                          std::tuple(host));
  };
  return facts(entry) == facts(earlier) &&
         (entry.kind == AuditEntry::kRefusal || entry.client_name == earlier.client_name);
}

}  // namespace

std::string AuditOutcomeOf(std::string_view reply) {
  if (!resp::IsError(reply)) return std::string(AuditEntry::kOk);
  return std::string(reply.substr(1, reply.find_first_of(" \r") - 1));
}

void AuditTrail::Add(AuditEntry entry) {
  const std::lock_guard lock(mutex_);
  entry.number = ++numbers_;
  AddOwn(std::move(entry));
}

AuditEntry AuditTrail::Begin(AuditEntry entry) {
  const std::lock_guard lock(mutex_);
  entry.number = ++numbers_;
  running_.emplace(entry.number, entry);
  return entry;
}

void AuditTrail::End(AuditEntry entry) {
  const std::lock_guard lock(mutex_);
  if (running_.erase(entry.number) != 0) return AddOwn(std::move(entry));
  PutOwn(entry, Change::kMinor);
}

void AuditTrail::ListRunning(uint64_t before_ms) {
  const std::lock_guard lock(mutex_);
  while (!running_.empty() && running_.begin()->second.time_ms < before_ms)
    PutOwn(running_.extract(running_.begin()).mapped(), Change::kNewCommand);
}

AuditTrail::Entries& AuditTrail::EntriesLike(const AuditEntry& entry) {
  return entry.kind == AuditEntry::kRefusal ? refusals_ : commands_;
}

// The order of commands matters, so a command can repeat only this node's last one. The steps of a
// walk over keys are one act, whatever happens between them.
AuditEntry* AuditTrail::FindRepeated(const AuditEntry& entry) {
  if (entry.outcome == AuditEntry::kUnknown) return nullptr;  // End may yet change the other one.
  const bool has_order =
      entry.kind != AuditEntry::kRefusal && !entry.command.starts_with("KEYSPACE ");
  for (AuditEntry& earlier : EntriesLike(entry) | std::views::values | std::views::reverse) {
    if (earlier.time_ms + kRepeatsWithinMs <= entry.time_ms) break;
    if (earlier.node != entry.node) continue;
    if (earlier.time_ms <= entry.time_ms && Repeats(entry, earlier)) return &earlier;
    if (has_order) break;
  }
  return nullptr;
}

void AuditTrail::AddOwn(AuditEntry entry) {
  const AuditEntry* const earlier = FindRepeated(entry);
  if (earlier == nullptr)
    return PutOwn(entry, entry.kind == AuditEntry::kRefusal ? Change::kMinor : Change::kNewCommand);
  const uint64_t last_ms = entry.time_ms;
  entry = *earlier;
  entry.last_ms = last_ms;
  ++entry.count;
  PutOwn(entry, Change::kMinor);
}

void AuditTrail::PutOwn(const AuditEntry& entry, Change change) {
  if (!Put(entry)) return;
  changed_.emplace(IdentityOf(entry));
  change_ = std::max(change_, change);
}

// Returns false if the trail already has this state of the entry, or a later one.
bool AuditTrail::Put(const AuditEntry& entry) {
  const auto state = [](const AuditEntry& each) {
    return std::pair(each.outcome != AuditEntry::kUnknown, each.count);
  };
  Entries& entries = EntriesLike(entry);
  const auto [place, is_new] = entries.try_emplace(IdentityOf(entry), entry);
  if (!is_new && state(entry) <= state(place->second)) return false;
  place->second = entry;
  if (entries.size() <= kCommandsMax) return true;
  // An entry of this node's own always stays, even if its clock has been set back.
  const auto oldest = place == entries.begin() ? std::next(place) : entries.begin();
  // A command stays until TakeChanged has handed it to the log.
  constexpr size_t kUnloggedMax = 10 * kCommandsMax;
  if (&entries == &commands_ && changed_.contains(oldest->first) && entries.size() <= kUnloggedMax)
    return true;
  changed_.erase(oldest->first);
  entries.erase(oldest);
  return true;
}

void AuditTrail::Merge(std::span<const AuditEntry> entries) {
  const std::lock_guard lock(mutex_);
  for (const AuditEntry& entry : entries) {
    const Entries& known = EntriesLike(entry);
    if (known.size() >= kCommandsMax && IdentityOf(entry) < known.begin()->first) continue;
    if (Put(entry)) change_ = std::max(change_, Change::kMinor);
  }
}

std::vector<AuditEntry> AuditTrail::NewestFirst() const {
  const std::lock_guard lock(mutex_);
  std::vector<AuditEntry> all;
  std::ranges::merge(commands_ | std::views::values | std::views::reverse,
                     refusals_ | std::views::values | std::views::reverse, std::back_inserter(all),
                     std::ranges::greater(), IdentityOf, IdentityOf);
  return all;
}

AuditTrail::Change AuditTrail::change() const {
  const std::lock_guard lock(mutex_);
  return change_;
}

std::vector<AuditEntry> AuditTrail::TakeChanged() {
  const std::lock_guard lock(mutex_);
  change_ = Change::kNone;
  std::vector<AuditEntry> changed;
  for (const Key& key : std::exchange(changed_, {}))
    changed.push_back((commands_.contains(key) ? commands_ : refusals_).at(key));
  while (commands_.size() > kCommandsMax) commands_.erase(commands_.begin());
  return changed;
}

}  // namespace server
