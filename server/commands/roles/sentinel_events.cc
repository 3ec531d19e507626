#include "server/commands/roles/sentinel_events.h"

namespace server {
namespace {

std::string HostAndPort(const ReplicaSet::Member& member) {
  return member.host + " " + std::to_string(member.port);
}

std::string NamedMaster(const ReplicaSet& set) {
  return set.name + " " + HostAndPort(*set.master());
}

// `known` is the member's previous state in the same role, or null.
void AddMemberEvents(const std::string& role, const std::string& details,
                     const ReplicaSet::Member* known, bool up, std::vector<SentinelEvent>& events) {
  const std::string message = role + " " + details;
  if (known == nullptr) events.push_back({"+" + role, message});
  const bool was_up = known == nullptr || known->up;
  if (up != was_up) events.push_back({up ? "-sdown" : "+sdown", message});
}

// An election shows that a majority considered the old master down, which is what +odown means.
void AddSwitchEvents(const ReplicaSet& before, const ReplicaSet& after,
                     std::vector<SentinelEvent>& events) {
  const std::string master = "master " + NamedMaster(before);
  if (const ReplicaSet::Member* old = after.Find(before.master_id); old != nullptr && !old->up) {
    const std::string quorum = std::to_string(after.quorum);
    events.push_back({"+odown", master + " #quorum " + quorum + "/" + quorum});
  }
  events.push_back({"+new-epoch", std::to_string(after.epoch)});
  events.push_back({"+failover-end", master});
  events.push_back({"+switch-master", NamedMaster(before) + " " + HostAndPort(*after.master())});
}

}  // namespace

std::vector<SentinelEvent> SentinelEventsBetween(const ReplicaSet& before,
                                                 const ReplicaSet& after) {
  std::vector<SentinelEvent> events;
  if (after.master() == nullptr) return events;
  if (before.master() == nullptr) {
    return {
        {"+monitor", "master " + NamedMaster(after) + " quorum " + std::to_string(after.quorum)}};
  }
  if (const ReplicaSet::Member* old = after.Find(before.master_id)) {
    AddMemberEvents("master", NamedMaster(before), before.master(), old->up, events);
  }
  const bool switched = before.master()->Address() != after.master()->Address();
  if (switched) AddSwitchEvents(before, after, events);

  const std::string of_master = " @ " + NamedMaster(after);
  for (const ReplicaSet::Member& replica : after.Replicas()) {
    const ReplicaSet::Member* known = before.Find(replica.id);
    if (switched || (known != nullptr && known->Address() != replica.Address())) known = nullptr;
    AddMemberEvents("slave", replica.Address() + " " + HostAndPort(replica) + of_master, known,
                    replica.up, events);
  }
  for (const ReplicaSet::Member& other : after.OtherSentinels()) {
    AddMemberEvents(
        "sentinel",
        other.name + " " + other.host + " " + std::to_string(other.sentinel_port) + of_master,
        before.Find(other.id), other.up, events);
  }
  return events;
}

}  // namespace server
