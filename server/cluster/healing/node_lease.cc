#include "server/cluster/healing/node_lease.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "base/field_codec.h"
#include "server/partition/replica/node_limits.h"

namespace server {
namespace {

constexpr uint64_t kAskForLeaseEveryMs = 250;
constexpr uint64_t kAttentiveStepMsMax = 250;
constexpr uint64_t kEchoMsMin = 750;

// A voter waits for 9/8 of a lease, because the holder's clock may run slower. It waits longer
// where the operator expects long delays.
uint64_t LapseMs(const Settings& settings) {
  return std::max(kNodeLeaseMs, 4 * static_cast<uint64_t>(settings.election_timeout_ms)) * 9 / 8;
}

}  // namespace

bool NodeLease::IsVoter() const {
  return registry_->control.ReplicaOn(nodes_.self().id) != raft::kNobody;
}

void NodeLease::Tick(uint64_t now_ms) {
  if (now_ms_ != 0) attentive_ms_ += std::min(now_ms - now_ms_, kAttentiveStepMsMax);
  now_ms_ = now_ms;
  // A grant is dated here, because the time of the previous tick may be long past.
  for (const raft::NodeId node : contacts_) last_contact_ms_ = contact_ms_[node] = attentive_ms_;
  contacts_.clear();
  if (!required() || !IsVoter()) voter_since_ms_ = attentive_ms_;
  if (!required()) return;
  // A node that runs a long command cannot ask, but its stand-in shows that it is alive.
  if (events_.busy && events_.busy()) {
    for (const auto& [name, entry] : nodes_.entries()) {
      if (entry.node.connected && !entry.node.suspected) contact_ms_[entry.node.id] = attentive_ms_;
    }
  }
  if (now_ms_ - asked_ms_ >= kAskForLeaseEveryMs) AskAll();
}

void NodeLease::OnRegistryChanged() {
  if (required()) AskAll();
  Publish();
}

void NodeLease::AskAll() {
  if (now_ms_ == 0) return;
  asked_ms_ = now_ms_;
  for (const raft::NodeId replica : registry_->control.replicas) {
    const raft::NodeId voter = NodeOf(replica);
    voters_[voter].asked_again = false;
    if (voter == nodes_.self().id) {
      voters_[voter].granted_ms = now_ms_;
    } else {
      Ask(voter);
    }
  }
  Publish();
}

void NodeLease::Ask(raft::NodeId voter) {
  Send(voter, {Kind::kAsk, now_ms_, voters_[voter].answered_ms, registry_->revision});
}

// PeerFrame::kLease, little-endian:
//   kind u8 | asked u64 | answered u64 | revision u64
void NodeLease::Send(raft::NodeId to, const Message& message) {
  events_.send(to, PeerFrame::kLease, base::EncodeFields(message));
}

void NodeLease::OnFrame(raft::NodeId from, std::string_view payload) {
  base::Reader in(payload);
  Message message;
  base::TakeFields(in, message);
  if (!in.ok() || now_ms_ == 0) return;
  if (message.kind == Kind::kAsk) return Answer(from, message);
  if (message.asked_ms > now_ms_) return;  // It answers a process from before a reboot.
  Voter& voter = voters_[from];
  voter.answered_ms = message.answered_ms;
  if (message.kind == Kind::kAskAgain && !std::exchange(voter.asked_again, true)) Ask(from);
  if (message.kind != Kind::kGrant) return;
  voter.granted_ms = std::max(voter.granted_ms, message.asked_ms);
  Publish();
}

void NodeLease::Answer(raft::NodeId holder, const Message& request) {
  const HealingRecord& record = registry_->healing;
  const uint64_t echo_ms =
      std::max(kEchoMsMin, static_cast<uint64_t>(settings_.election_timeout_ms));
  Kind kind = Kind::kRefusal;
  if (request.answered_ms > now_ms_ || now_ms_ - request.answered_ms > echo_ms) {
    // A node that can send but not receive has no lease, and must lose its partitions.
    kind = Kind::kAskAgain;
  } else if (request.revision >= std::max(record.lease_floor, registry_->control.since)) {
    contacts_.push_back(holder);
    if (!record.fenced.contains(holder)) kind = Kind::kGrant;
  }
  Send(holder, {kind, request.asked_ms, now_ms_, registry_->revision});
}

void NodeLease::Publish() {
  uint64_t until_ms = UINT64_MAX;
  if (required()) {
    std::vector<uint64_t> granted_ms;
    for (const raft::NodeId replica : registry_->control.replicas)
      granted_ms.push_back(voters_[NodeOf(replica)].granted_ms);
    std::ranges::sort(granted_ms, std::greater<>());
    const uint64_t majority_ms = granted_ms[granted_ms.size() / 2];
    const bool holds = majority_ms != 0 && !registry_->healing.fenced.contains(nodes_.self().id);
    until_ms = holds ? majority_ms + kNodeLeaseMs : 0;
  }
  if (std::exchange(published_ms_, until_ms) != until_ms && events_.lease) events_.lease(until_ms);
}

std::optional<std::vector<raft::NodeId>> NodeLease::Lapsed() const {
  if (!required()) return std::nullopt;
  const uint64_t lapse_ms = LapseMs(settings_);
  // The grants of a former voter, or of this node's previous process, may still be valid.
  if (!IsVoter() && attentive_ms_ - last_contact_ms_ >= lapse_ms) return std::nullopt;
  std::vector<raft::NodeId> lapsed;
  for (const auto& [name, entry] : nodes_.entries()) {
    const auto contact = contact_ms_.find(entry.node.id);
    const uint64_t contact_ms = contact == contact_ms_.end() ? 0 : contact->second;
    if (attentive_ms_ - std::max(contact_ms, voter_since_ms_) < lapse_ms) continue;
    if (entry.node.id != nodes_.self().id && registry_->IsMember(name))
      lapsed.push_back(entry.node.id);
  }
  std::ranges::sort(lapsed);
  return lapsed;
}

}  // namespace server
