#include "server/tiering/host/value_rescue.h"

#include <algorithm>
#include <utility>

#include "storage/tier/keyspace/value_reference.h"

namespace server {
namespace {

constexpr size_t kValuesAtOnce = 256;
constexpr size_t kBytesAtOnce = 1 << 20;
constexpr uint64_t kAnswerWithinMs = 1000;

// Returns the value as storage::ValueRead has it.
std::string BareValueOf(const storage::Item& item) {
  std::string head;
  storage::EncodeValueHead(item, head);
  std::string value;
  storage::EncodeValue(item, value);
  return value.replace(0, head.size(), 1, static_cast<char>(item.type()));
}

}  // namespace

void ValueRescue::Begin() {
  Stop();
  running_ = true;
}

void ValueRescue::Stop() {
  running_ = has_failed_ = false;
  walk_ = {};
  suspects_.clear();
}

storage::ItemHead* ValueRescue::Find(int database, std::string_view key) const {
  storage::Keyspace& keyspace = partition_.keyspace();
  if (!std::ranges::binary_search(keyspace.databases_in_use(), database)) return nullptr;
  return keyspace.database(database).Find(keyspace.Hash(key));
}

bool ValueRescue::IsInDamagedFile(const storage::ItemHead& item) const {
  return item.is_placed() &&
         partition_.keyspace().tier().files().at(item.location().file)->is_damaged();
}

void ValueRescue::Tick(bool may_load) {
  if (idle() || partition_.keyspace().has_undo_log()) return;
  std::erase_if(requests_, [this](Request& request) { return Answer(request); });
  if (!running_) return;
  std::erase_if(suspects_, [this](Suspect& suspect) { return Settle(suspect); });
  if (!suspects_.empty()) return;
  running_ = !walk_.done();
  if (running_ && may_load) FindSuspects();
}

void ValueRescue::FindSuspects() {
  constexpr size_t kKeysPerScan = 32;
  constexpr size_t kScansMax = 128;
  storage::Keyspace& keyspace = partition_.keyspace();
  size_t bytes = 0;
  for (size_t scans = 0; scans < kScansMax && !walk_.done(); ++scans) {
    if (bytes >= kBytesAtOnce || suspects_.size() >= kValuesAtOnce) return;
    walk_.Next(keyspace, kKeysPerScan, [&](int database, const storage::ItemHead& item) {
      if (!IsInDamagedFile(item)) return;
      bytes += item.full_bytes();
      suspects_.push_back(
          {database, std::string(item.key()),
           item.is_cold() ? keyspace.tier().Fetch(item, storage::Urgency::kScan) : nullptr});
    });
  }
}

// Returns false while it waits for the disk or for the peers.
bool ValueRescue::Settle(Suspect& suspect) {
  storage::ValueTier& tier = partition_.keyspace().tier();
  storage::ItemHead* item = Find(suspect.database, suspect.key);
  if (item == nullptr || !IsInDamagedFile(*item)) return true;
  if (!tier.IsAtHand(*item)) {
    suspect.ticket = tier.Fetch(*item, storage::Urgency::kScan);
    return false;
  }
  const uint64_t now_ms = partition_.state().slow_ms();
  if (suspect.asked_ms == 0) {
    if (tier.Load(suspect.database, *item, storage::kGrantedLoad, storage::Urgency::kScan)) {
      tier.Unplace(suspect.database, *item);
      return true;
    }
    suspect.asked_ms = now_ms;
    if (AskPeers(suspect)) return false;
  } else if (now_ms < suspect.asked_ms + kAnswerWithinMs) {
    return false;
  }
  has_failed_ = true;
  return true;
}

// Returns false if there are none.
bool ValueRescue::AskPeers(const Suspect& suspect) {
  const TierMessage request{TierMessage::kValueWanted, static_cast<uint16_t>(suspect.database),
                            suspect.key};
  const raft::Core& core = partition_.state().core();
  bool has_asked = false;
  for (const raft::NodeId voter : core.configuration().voters) {
    if (voter == core.id()) continue;
    send_(voter, request);
    has_asked = true;
  }
  return has_asked;
}

bool ValueRescue::OnValue(const TierMessage& answer) {
  storage::Keyspace& keyspace = partition_.keyspace();
  storage::ItemHead* item = Find(answer.database, answer.key);
  return item != nullptr && !keyspace.has_undo_log() && IsInDamagedFile(*item) &&
         keyspace.tier().Restore(answer.database, *item, answer.value);
}

void ValueRescue::OnWanted(raft::NodeId node, const TierMessage& request) {
  if (requests_.size() >= 4 * kValuesAtOnce) return;
  Request pending{node, request, nullptr};
  if (!Answer(pending)) requests_.push_back(std::move(pending));
}

// Returns false while it waits for the disk. A request for a value that is not here gets no answer.
bool ValueRescue::Answer(Request& request) {
  storage::ValueTier& tier = partition_.keyspace().tier();
  TierMessage& message = request.message;
  const storage::ItemHead* item = Find(message.database, message.key);
  if (item == nullptr || !storage::IsMovable(*item, /*even_small=*/true)) return true;
  if (item->is_cold()) {
    if (!tier.IsAtHand(*item) && tier.fetched_bytes() > 4 * kBytesAtOnce) return false;
    request.ticket = tier.Fetch(*item, storage::Urgency::kScan);
    if (!request.ticket->has_arrived) return false;
    if (!request.ticket->value) return true;
  }
  message.kind = TierMessage::kValue;
  message.value = item->is_cold() ? *request.ticket->value : BareValueOf(item->loaded());
  send_(request.node, message);
  return true;
}

}  // namespace server
