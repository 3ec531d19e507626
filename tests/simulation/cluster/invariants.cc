#include "tests/simulation/cluster/invariants.h"

#include <algorithm>

#include "tests/simulation/cluster/peeked_digest.h"

namespace sim {
namespace {

// The term of an entry that an only voter without a log has released at once.
constexpr raft::Term kUnseen = 0;

uint64_t HashOf(std::string_view bytes) {  // FNV-1a.
  uint64_t hash = 0xcbf29ce484222325u;
  for (const char byte : bytes) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3u;
  return hash;
}

uint64_t HashOf(const raft::Entry& entry) {
  const std::string_view payload = entry.payload ? std::string_view(*entry.payload) : "";
  return HashOf(payload) * 31 + static_cast<uint64_t>(entry.kind);
}

std::string PositionText(raft::Term term, raft::Index index) {
  return std::to_string(term) + "/" + std::to_string(index);
}

}  // namespace

std::string Invariants::AfterFlush(NodeMachine& node, WatchedReplica& replica) {
  if (replica.host->isolated_mark) return "";  // Its commits count only in a restarted group.
  const raft::Core& core = replica.host->core();
  const bool leads_anew = core.role() == raft::Role::kLeader && replica.led_term != core.term();
  if (!leads_anew && core.commit() == replica.checked_commit &&
      core.last() == replica.checked_last) {
    return "";
  }
  replica.checked_last = core.last();
  Group& group = groups_[replica.group];
  std::string fault = CheckMemory(group, node, replica);
  if (fault.empty()) fault = CheckLog(group, replica);
  if (fault.empty()) fault = CheckLeader(group, node, replica);
  if (fault.empty()) fault = CheckCommit(group, replica);
  if (fault.empty()) return fault;
  return "partition " + std::to_string(replica.host->id()) + ": " + fault;
}

// After a restart, a voter must either have all the state that it stored or stay out of the group.
std::string Invariants::CheckMemory(Group& group, NodeMachine& node, WatchedReplica& replica) {
  const raft::Core& core = replica.host->core();
  const raft::Log& log = core.log();
  Stored& stored = group.stored[core.id()];
  const bool restarted = stored.incarnation != 0 && stored.incarnation != node.incarnation();
  if (restarted && std::max(replica.recovered_last, log.base().index) < stored.last) {
    return "takes part with a log up to " + std::to_string(replica.recovered_last) +
           " though it had stored it up to " + std::to_string(stored.last);
  }
  stored = {node.incarnation(), log.stored()};
  return "";
}

// Election safety (§5.2) and leader completeness (§5.4).
std::string Invariants::CheckLeader(Group& group, NodeMachine& node, WatchedReplica& replica) {
  const raft::Core& core = replica.host->core();
  if (core.role() != raft::Role::kLeader || replica.led_term == core.term()) return "";
  replica.led_term = core.term();
  world_.Count("raft: elections");
  const auto [found, first] =
      group.leaders.try_emplace(core.term(), Leader{node.seat(), node.incarnation()});
  const Leader& known = found->second;
  // An only voter leads before its term is stored, so a crash may repeat a term that has committed
  // nothing. CheckEntry still requires the same entries of it.
  const bool repeats_alone =
      core.configuration().voters.size() == 1 && !core.configuration().joint() &&
      (group.committed.empty() || group.committed.back().committed_in < core.term());
  if (!first &&
      (known.node != node.seat() || (known.incarnation != node.incarnation() && !repeats_alone))) {
    return "two leaders in term " + std::to_string(core.term()) + ": node " +
           std::to_string(known.node) + " and node " + std::to_string(node.seat());
  }
  for (raft::Index index = group.committed.size(); index > 0; --index) {
    const Committed& entry = group.committed[index - 1];
    if (entry.committed_in >= core.term() || entry.term == kUnseen) continue;
    const std::optional<raft::Term> own = core.log().TermAt(index);
    // This entry and all earlier ones are compacted.
    if (!own && index <= core.last().index) break;
    if (own && *own == entry.term) continue;
    return "the leader of term " + std::to_string(core.term()) + " lacks the committed entry " +
           PositionText(entry.term, index) + " and has " +
           (own ? PositionText(*own, index) : "nothing");
  }
  return "";
}

// Without a log on disk, a replica may release an entry in the flush that commits it.
std::optional<raft::Term> Invariants::TermAt(const Group& group, const WatchedReplica& replica,
                                             raft::Index index) {
  const raft::Log& log = replica.host->core().log();
  const std::optional<raft::Term> term = log.TermAt(index);
  if (term || replica.host->logged()) return term;
  if (index <= group.committed.size()) return group.committed[index - 1].term;
  const raft::Index offset = index - replica.terms_after - 1;
  return offset < replica.terms.size() ? replica.terms[offset] : kUnseen;
}

// Log matching (§5.3): an index and a term identify one entry and its predecessor.
std::string Invariants::CheckLog(Group& group, WatchedReplica& replica) {
  const raft::Core& core = replica.host->core();
  const raft::Log& log = core.log();
  const raft::Index last = log.last().index;
  const raft::Index base = log.base().index;
  std::vector<raft::Term>& terms = replica.terms;
  if (replica.terms_after + terms.size() < base || replica.terms_after > base) {
    terms.clear();
    replica.terms_after = base;
  }
  // Find the prefix of the log that is unchanged since the last check.
  raft::Index same = std::min<raft::Index>(replica.terms_after + terms.size(), last);
  while (same > base && TermAt(group, replica, same) != terms[same - replica.terms_after - 1])
    --same;
  if (same < replica.terms_after) same = replica.terms_after;
  terms.resize(same - replica.terms_after);
  for (raft::Index index = same + 1; index <= last; ++index) {
    const std::optional<raft::Term> term = TermAt(group, replica, index);
    if (!term) return "its log has a hole at " + std::to_string(index);
    terms.push_back(*term);
    if (std::string fault = CheckEntry(group, core, index); !fault.empty()) return fault;
  }
  return "";
}

std::string Invariants::CheckEntry(Group& group, const raft::Core& core, raft::Index index) {
  const raft::Entry* entry = core.log().Find(index);
  const std::optional<raft::Term> before = core.log().TermAt(index - 1);
  if (entry == nullptr || !before) return "";  // It was checked while it was in memory.
  if (group.proposed.size() <= index) group.proposed.resize(index + 1);
  const Proposed own{entry->term, *before, HashOf(*entry)};
  for (const Proposed& known : group.proposed[index]) {
    if (known.term != own.term) continue;
    if (known.hash == own.hash && known.term_before == own.term_before) return "";
    return "two entries are both " + PositionText(own.term, index);
  }
  group.proposed[index].push_back(own);
  return "";
}

// A follower that commits a snapshot does so before its leader, and has not seen the entries.
void Invariants::CommitBefore(Group& group, raft::Position last, raft::Term committed_in) {
  std::vector<Committed> entries;
  for (; last.index > group.committed.size() + 1; --last.index) {
    if (last.index >= group.proposed.size()) return;
    const std::vector<Proposed>& proposed = group.proposed[last.index];
    const auto entry = std::ranges::find(proposed, last.term, &Proposed::term);
    if (entry == proposed.end()) return;
    last.term = entry->term_before;
    entries.push_back({last.term, committed_in});
  }
  group.committed.insert(group.committed.end(), entries.rbegin(), entries.rend());
}

// State machine safety (§5.4.3): one entry is committed at each index, for ever.
std::string Invariants::CheckCommit(Group& group, WatchedReplica& replica) {
  const raft::Core& core = replica.host->core();
  const raft::Index commit = core.commit();
  if (commit < replica.checked_commit) return "its commit index went back";
  for (raft::Index index = replica.checked_commit + 1; index <= commit; ++index) {
    const std::optional<raft::Term> term = TermAt(group, replica, index);
    if (!term) continue;  // Below a snapshot.
    if (index > group.committed.size()) {
      if (index == core.log().base().index) CommitBefore(group, {*term, index}, core.term());
      if (index != group.committed.size() + 1) return "a commit left out an entry";
      group.committed.push_back({*term, core.term()});
      world_.Count("raft: entries committed");
    } else if (const raft::Term known = group.committed[index - 1].term;
               known != *term && known != kUnseen) {
      return "two entries were committed at " + std::to_string(index) + ": of term " +
             std::to_string(known) + " and of term " + std::to_string(*term);
    }
  }
  replica.checked_commit = commit;
  return "";
}

std::string Invariants::CheckState(NodeMachine& node, const WatchedReplica& replica) {
  server::Partition& partition = replica.host->partition();
  if (!partition.started() || partition.state().replica().rebuilding()) return "";
  // In the middle of an iteration, only the core may know of a truncation.
  if (partition.state().core().HasOutput()) return "";
  partition.Seal();  // Include the commands of the current iteration.
  const raft::Index executed = partition.state().executed();
  if (executed > partition.state().core().commit()) return "";  // A leader may be ahead.
  if (!replica.host->core().log().TermAt(executed)) return "";
  Group& group = groups_[replica.group];
  if (replica.host->lost() || replica.host->isolated_mark) return "";
  const std::optional<storage::KeyspaceDigest> peeked =
      PeekDigest(node.disk(), partition.keyspace());
  if (!peeked) return node.disk_damaged ? "" : "a sound disk has lost a cold value";
  const storage::KeyspaceDigest digest = *peeked;
  const auto [found, first] = group.states.try_emplace(executed, State{digest, node.seat()});
  if (first && group.states.size() > 64) group.states.erase(group.states.begin());
  if (first) return "";
  world_.Count("raft: states compared");
  if (found->second.digest == digest) return "";
  return "partition " + std::to_string(replica.host->id()) + ": nodes " +
         std::to_string(found->second.node) + " and " + std::to_string(node.seat()) +
         " hold different keys at index " + std::to_string(executed);
}

}  // namespace sim
