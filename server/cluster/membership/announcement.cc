#include "server/cluster/membership/announcement.h"

#include <algorithm>
#include <array>

#include "base/parse_number.h"
#include "base/text.h"
#include "discovery/static_seeds.h"
#include "raft/core/configuration.h"
#include "server/cluster/membership/old_features.h"
#include "server/cluster/membership/text_lines.h"
#include "server/partition/replica/replica_id.h"

namespace server {
namespace {

constexpr size_t kNameDigits = 40;
constexpr size_t kListMax = kControlGroup + 1;  // All partitions and the control group.
constexpr size_t kNamesMax = 1000;
constexpr size_t kKnowsMax = 64;
constexpr uint64_t kReplicaBytesMax = uint64_t{1} << 44;  // Sums must not overflow.

bool IsName(std::string_view text) {
  return text.size() == kNameDigits && std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

bool IsPort(int port) { return port > 0 && port < 65536; }

// Calls `take(numbers)` for each row of "1:2:3,4:5:6" that has `count` numbers.
template <size_t count, typename Take>
void ForEachRow(std::string_view text, const Take& take) {
  size_t rows = 0;
  ForEachPart(text, ',', [&](std::string_view row) {
    std::array<uint64_t, count> numbers{};
    size_t found = 0;
    bool valid = ++rows <= kListMax;
    ForEachPart(row, ':', [&](std::string_view part) {
      const auto number = base::ParseNumber<uint64_t>(part);
      valid = valid && number && found < count;
      if (valid) numbers[found++] = *number;
    });
    if (valid && found == count && numbers[0] <= kControlGroup) take(numbers);
  });
}

void DecodeLeads(std::string_view text, std::vector<Leadership>& leads) {
  ForEachRow<3>(text, [&](const auto& row) {
    leads.push_back({static_cast<uint32_t>(row[0]), row[1], row[2]});
  });
}

// The line follows those of the lost replicas.
void DecodeUnloadable(std::string_view text, std::vector<LostReplica>& lost) {
  ForEachRow<3>(text, [&](const auto& row) {
    const auto found = std::ranges::find(lost, row[0], &LostReplica::partition);
    if (found == lost.end()) return;
    found->is_unloadable = true;
    found->last = {.term = row[1], .index = row[2]};
  });
}

void DecodeLost(std::string_view text, bool is_warm, std::vector<LostReplica>& lost) {
  ForEachRow<4>(text, [&](const auto& row) {
    if (row[1] > kGenerationMask) return;
    lost.push_back({static_cast<uint32_t>(row[0]),
                    static_cast<Generation>(row[1]),
                    {.term = row[2], .index = row[3]},
                    is_warm});
  });
}

// A warmth is written as an unsigned number, with its sign in the lowest bit.
void DecodeMemory(std::string_view text, std::vector<ReplicaMemory>& replicas) {
  replicas.clear();
  ForEachRow<3 + 2 * storage::MemoryLayers().size()>(text, [&](const auto& row) {
    ReplicaMemory replica{static_cast<uint32_t>(row[0]), row[1] != 0,
                          std::min(row[2], kReplicaBytesMax)};
    for (size_t i = 0; i < replica.layers.size(); ++i) {
      const uint64_t warmth = row[3 + 2 * i];
      replica.layers[i] = {static_cast<int64_t>(warmth % 2 == 0 ? warmth / 2 : ~(warmth / 2)),
                           std::min(row[4 + 2 * i], kReplicaBytesMax)};
    }
    replicas.push_back(replica);
  });
}

std::string MemoryText(const MemoryShares& memory) {
  if (memory == MemoryShares()) return "";
  std::string text;
  if (memory.capacity != 0) text = "memory-capacity=" + std::to_string(memory.capacity) + "\n";
  if (memory.work_bytes != 0) text += "memory-work=" + std::to_string(memory.work_bytes) + "\n";
  if (memory.disk_room != 0) text += "disk-room=" + std::to_string(memory.disk_room) + "\n";
  if (memory.compresses) text += "compresses=1\n";
  if (memory.feeds_redis) text += "feeds-redis=1\n";
  text += "memory-budget=" + std::to_string(memory.budget) + "\nmemory=";
  for (const ReplicaMemory& replica : memory.replicas) {
    text += std::to_string(replica.partition) + (replica.leads ? ":1:" : ":0:") +
            std::to_string(replica.bytes);
    for (const storage::MemoryLayer& layer : replica.layers) {
      const uint64_t doubled = static_cast<uint64_t>(layer.warmth) * 2;
      text += ":" + std::to_string(layer.warmth < 0 ? ~doubled : doubled) + ":" +
              std::to_string(layer.bytes);
    }
    text += ',';
  }
  return text + "\n";
}

// Warm replicas have a line of their own, because earlier versions would trust their data. So do
// the positions of unloadable ones:  unloadable=<partition>:<last term>:<last index>,...
std::string LostText(const std::vector<LostReplica>& lost) {
  std::string plain;
  std::string warm;
  std::string unloadable;
  const auto text_of = [](const raft::Position& last) {
    return ":" + std::to_string(last.term) + ":" + std::to_string(last.index) + ",";
  };
  for (const LostReplica& each : lost) {
    if (each.is_unloadable) unloadable += std::to_string(each.partition) + text_of(each.last);
    (each.is_warm ? warm : plain) += std::to_string(each.partition) + ":" +
                                     std::to_string(each.generation) +
                                     text_of(each.is_unloadable ? kUnknownPosition : each.last);
  }
  return "lost=" + plain + (warm.empty() ? "" : "\nwarm=" + warm) +
         (unloadable.empty() ? "" : "\nunloadable=" + unloadable);
}

// These lines follow the measures that they add to:
//   lacks-census=<partition>,...  heavy-slots=<partition>:<slot>:<bytes>,...
//   overloaded=<partition>  underused=<partition>  full-bytes=<partition>:<bytes>
//   pattern=<pattern in hexadecimal> <partition>:<bytes>:<largest>
// Each partition with heavy slots has a line of its own.
std::string CensusText(const NodeMeasures& node) {
  constexpr size_t kPatternTextBytesMax = 512 << 10;  // Half of the largest announcement.
  std::string text;
  std::string lacking;
  for (const PartitionMeasure& each : node.partitions) {
    const std::string id = std::to_string(each.partition);
    if (each.lacks_census) lacking += id + ",";
    if (each.overloaded) text += "overloaded=" + id + "\n";
    if (each.underused) text += "underused=" + id + "\n";
    if (each.full_bytes != 0)
      text += "full-bytes=" + id + ":" + std::to_string(each.full_bytes) + "\n";
    for (const auto& [pattern, bytes, largest] : each.patterns) {
      if (text.size() > kPatternTextBytesMax) break;
      text += "pattern=" + base::ToHex(pattern) + " " + id + ":" + std::to_string(bytes) + ":" +
              std::to_string(largest) + "\n";
    }
    if (each.heavy.empty()) continue;
    text += "heavy-slots=";
    for (const HeavySlot& heavy : each.heavy)
      text += id + ":" + std::to_string(heavy.slot) + ":" + std::to_string(heavy.bytes) + ",";
    text += '\n';
  }
  return lacking.empty() ? text : text + "lacks-census=" + lacking + "\n";
}

void DecodeCensusLine(std::string_view key, std::string_view value, NodeMeasures& node) {
  const auto find = [&node](uint64_t id) {
    const auto found = std::ranges::find(node.partitions, id, &PartitionMeasure::partition);
    return found == node.partitions.end() ? nullptr : &*found;
  };
  if (key == "lacks-census") {
    ForEachRow<1>(value, [&](const auto& row) {
      if (PartitionMeasure* measure = find(row[0])) measure->lacks_census = true;
    });
  }
  if (key == "overloaded" || key == "underused") {
    ForEachRow<1>(value, [&](const auto& row) {
      if (PartitionMeasure* measure = find(row[0]))
        (key == "overloaded" ? measure->overloaded : measure->underused) = true;
    });
  }
  if (key == "full-bytes") {
    ForEachRow<2>(value, [&](const auto& row) {
      if (PartitionMeasure* measure = find(row[0]))
        measure->full_bytes = std::min(row[1], kReplicaBytesMax);
    });
  }
  if (key == "pattern") {
    const std::optional<std::string> pattern = discovery::ParsePattern(base::TakePart(value, ' '));
    ForEachRow<3>(value, [&](const auto& row) {
      PartitionMeasure* measure = find(row[0]);
      if (pattern && measure != nullptr && measure->patterns.size() < kWeighedPatternsMax)
        measure->patterns.push_back({*pattern, std::min(row[1], kReplicaBytesMax), row[2]});
    });
  }
  if (key == "heavy-slots") {
    ForEachRow<3>(value, [&](const auto& row) {
      PartitionMeasure* measure = find(row[0]);
      if (measure != nullptr && row[1] < discovery::kSlots &&
          measure->heavy.size() < kHeavySlotsMax)
        measure->heavy.push_back(
            {static_cast<uint16_t>(row[1]), std::min(row[2], kReplicaBytesMax)});
    });
  }
}

// A partition's state is 0 while slots move, 1 when it is idle, and 2 when it is also vacant.
std::string SlotsText(const Announcement& announcement) {
  std::string text;
  if (const NodeMeasures& node = announcement.measures; node != NodeMeasures()) {
    text += "threads=" + std::to_string(node.threads) + "\nroom=" + std::to_string(node.room) +
            "\nmeasures=";
    for (const PartitionMeasure& each : node.partitions) {
      const int state = (each.idle ? 1 : 0) + (each.vacant ? 1 : 0);
      text += std::to_string(each.partition) + ":" + std::to_string(each.epoch) + ":" +
              std::to_string(state) + ":" + std::to_string(each.bytes) + ":" +
              std::to_string(each.load) + ",";
    }
    text += '\n' + CensusText(node);
    for (const std::string& pattern : node.joined) text += "joined=" + base::ToHex(pattern) + "\n";
    if (node.client_rate != 0) text += "client-rate=" + std::to_string(node.client_rate) + "\n";
  }
  if (!announcement.moved.empty()) {
    text += "moved=";
    for (const discovery::SlotEpoch epoch : announcement.moved) text += std::to_string(epoch) + ",";
    text += '\n';
  }
  if (const std::optional<ResizeRequest>& resize = announcement.resize) {
    text += "resize=" + std::to_string(static_cast<int>(resize->kind)) + ":" +
            std::to_string(resize->value) + ":" + std::to_string(resize->serial) + "\n";
  }
  return text;
}

void DecodeSlotsLine(std::string_view key, std::string_view value, Announcement& announcement) {
  NodeMeasures& node = announcement.measures;
  if (key == "threads") node.threads = base::ParseNumber<uint16_t>(value).value_or(0);
  if (key == "room") node.room = base::ParseNumber<uint64_t>(value).value_or(0);
  if (key == "client-rate") node.client_rate = base::ParseNumber<uint32_t>(value).value_or(0);
  if (key == "joined" && node.joined.size() < kJoinedPatternsMax) {
    if (auto pattern = discovery::ParsePattern(value)) node.joined.push_back(std::move(*pattern));
  }
  if (key == "measures") {
    node.partitions.clear();
    ForEachRow<5>(value, [&](const auto& row) {
      node.partitions.push_back({static_cast<uint32_t>(row[0]), static_cast<uint32_t>(row[1]),
                                 row[2] >= 1, row[2] == 2, std::min(row[3], kReplicaBytesMax),
                                 std::min(row[4], kReplicaBytesMax)});
    });
  }
  DecodeCensusLine(key, value, node);
  if (key == "moved") {
    ForEachPart(value, ',', [&](std::string_view part) {
      const auto epoch = base::ParseNumber<discovery::SlotEpoch>(part);
      if (epoch && announcement.moved.size() < kListMax) announcement.moved.push_back(*epoch);
    });
  }
  if (key == "resize") {
    ForEachRow<3>(value, [&](const auto& row) {
      constexpr auto kLastKind = static_cast<uint64_t>(ResizeRequest::Kind::kReplicationFactor);
      if (row[0] > kLastKind || row[1] > UINT32_MAX) return;
      announcement.resize = {static_cast<ResizeRequest::Kind>(row[0]),
                             static_cast<uint32_t>(row[1]), row[2]};
    });
  }
}

// Returns nullopt if the list is malformed or too long.
std::optional<std::vector<raft::NodeId>> DecodeVoters(std::string_view text) {
  std::vector<raft::NodeId> voters;
  bool valid = true;
  ForEachPart(text, '+', [&](std::string_view part) {
    const auto voter = base::ParseNumber<raft::NodeId>(part);
    valid = valid && voter && voters.size() < raft::kVotersMax;
    if (valid) voters.push_back(*voter);
  });
  if (!valid) return std::nullopt;
  return voters;
}

void DecodeStranded(std::string_view text, std::vector<StrandedReplica>& stranded) {
  ForEachPart(text, ',', [&](std::string_view row) {
    std::vector<std::string_view> fields;
    while (fields.size() < 6) {
      fields.push_back(base::TakePart(row, ':'));
    }
    const auto partition = base::ParseNumber<uint32_t>(fields[0]);
    const auto generation = base::ParseNumber<Generation>(fields[1]);
    const auto term = base::ParseNumber<uint64_t>(fields[2]);
    const auto index = base::ParseNumber<uint64_t>(fields[3]);
    auto voters = DecodeVoters(fields[4]);
    auto outgoing = DecodeVoters(fields[5]);
    const bool valid = partition && *partition <= kControlGroup && generation && term && index &&
                       voters && outgoing && row.empty() && stranded.size() < kListMax;
    if (!valid) return;
    stranded.push_back({*partition,
                        *generation,
                        {{.term = *term, .index = *index},
                         {std::move(*voters), std::move(*outgoing), /*learners=*/{}}}});
  });
}

std::string VotersText(const std::vector<raft::NodeId>& voters) {
  std::string text;
  for (const raft::NodeId voter : voters) text += (text.empty() ? "" : "+") + std::to_string(voter);
  return text;
}

void DecodeNames(std::string_view text, std::vector<std::string>& names) {
  ForEachPart(text, ',', [&](std::string_view name) {
    if (IsName(name) && names.size() < kNamesMax) names.emplace_back(name);
  });
}

void DecodeKnows(std::string_view text, std::vector<PeerAddress>& knows) {
  ForEachPart(text, ',', [&](std::string_view entry) {
    const std::string_view name = entry.substr(0, kNameDigits);
    if (!NodeIdOf(name) || knows.size() == kKnowsMax) return;
    if (entry.size() <= kNameDigits || entry[kNameDigits] != '@') return;
    auto endpoint = discovery::ParseEndpoint(entry.substr(kNameDigits + 1));
    if (endpoint) knows.push_back({std::string(name), *std::move(endpoint)});
  });
}

}  // namespace

std::string Encode(const Announcement& announcement) {
  std::string text =
      EncodeLinesFor040(announcement) +
      "protocol-version=" + std::to_string(announcement.protocol_version) +
      "\ncluster=" + announcement.cluster + "\nnode=" + announcement.node +
      "\nport=" + std::to_string(announcement.port) +
      "\ntls-port=" + std::to_string(announcement.tls_port) +
      "\nbus-port=" + std::to_string(announcement.bus_port) + "\nip=" + announcement.ip +
      "\nhostname=" + announcement.hostname + "\nzone=" + announcement.zone +
      "\nelection-timeout-ms=" + std::to_string(announcement.election_timeout_ms) + "\nleads=";
  for (const Leadership& lead : announcement.leads) {
    text += std::to_string(lead.partition) + ":" + std::to_string(lead.term) + ":" +
            std::to_string(lead.settled) + ",";
  }
  text +=
      "\nregistry=" + std::to_string(announcement.registry) + "\n" + LostText(announcement.lost);
  text += "\nstranded=";
  for (const auto& [partition, generation, what] : announcement.stranded) {
    text += std::to_string(partition) + ":" + std::to_string(generation) + ":" +
            std::to_string(what.last.term) + ":" + std::to_string(what.last.index) + ":" +
            VotersText(what.members.voters) + ":" + VotersText(what.members.outgoing) + ",";
  }
  text += "\nunfit=" + std::string(WordOf(announcement.unfit)) +
          "\nmemory-level=" + std::to_string(announcement.memory_level) + "\n" +
          MemoryText(announcement.memory) + SlotsText(announcement);
  const auto names = [&text](std::string_view key, const std::vector<std::string>& list) {
    text.append(key).append("=");
    for (const std::string& name : list) text += name + ",";
    text += '\n';
  };
  text += announcement.requires_proof ? "proofs=2\n" : "proofs=1\n";
  if (announcement.allows_join) text += "allows-join=1\n";
  names("forget", announcement.forget);
  names("drain", announcement.drain);
  names("undrain", announcement.undrain);
  names("give-up", announcement.give_up);
  if (announcement.heals_with_misses) text += "heals-with-misses=1\n";
  names("absent", announcement.absent);
  text += Encode(announcement.healing);
  if (announcement.replica_port != 0)
    text += "replica-port=" + std::to_string(announcement.replica_port) + "\n";
  text += "replicas=" + std::to_string(announcement.replicas) +
          "\nsentinel-port=" + std::to_string(announcement.sentinel_port) +
          "\nredis-cluster-port=" + std::to_string(announcement.redis_cluster_port) +
          "\nforwards=" + (announcement.forwards ? "1" : "0") +
          "\ndocuments=" + std::to_string(announcement.definitions) + "\n";
  text += "knows=";
  for (size_t i = 0; i < announcement.knows.size() && i < kKnowsMax; ++i) {
    const PeerAddress& known = announcement.knows[i];
    text += known.node + "@" + discovery::ToString(known.endpoint) + ",";
  }
  return text + "\n";
}

std::optional<Announcement> DecodeAnnouncement(std::string_view text) {
  Announcement announcement;
  std::optional<uint32_t> version;
  ForEachLine(text, [&](std::string_view key, std::string_view value) {
    if (key == "protocol-version") version = base::ParseNumber<uint32_t>(value);
    if (key == "cluster") announcement.cluster = value;
    if (key == "node") announcement.node = value;
    if (key == "port") announcement.port = base::ParseNumber<int>(value).value_or(0);
    if (key == "tls-port") announcement.tls_port = base::ParseNumber<int>(value).value_or(0);
    if (key == "bus-port") announcement.bus_port = base::ParseNumber<int>(value).value_or(0);
    if (key == "sentinel-port")
      announcement.sentinel_port = base::ParseNumber<uint16_t>(value).value_or(0);
    if (key == "redis-cluster-port")
      announcement.redis_cluster_port = base::ParseNumber<uint16_t>(value).value_or(0);
    if (key == "replica-port")
      announcement.replica_port = base::ParseNumber<uint16_t>(value).value_or(0);
    if (key == "ip") announcement.ip = value;
    if (key == "hostname") announcement.hostname = value;
    if (key == "proofs") announcement.requires_proof = value == "2";
    if (key == "allows-join") announcement.allows_join = value == "1";
    if (key == "zone") announcement.zone = value;
    if (key == "election-timeout-ms") {
      announcement.election_timeout_ms = base::ParseNumber<uint64_t>(value).value_or(0);
    }
    if (key == "leads") DecodeLeads(value, announcement.leads);
    if (key == "registry") announcement.registry = base::ParseNumber<uint64_t>(value).value_or(0);
    if (key == "lost" || key == "warm") DecodeLost(value, key == "warm", announcement.lost);
    if (key == "unloadable") DecodeUnloadable(value, announcement.lost);
    if (key == "stranded") DecodeStranded(value, announcement.stranded);
    if (key == "unfit") announcement.unfit = UnfitFromWord(value);
    if (key == "memory-level") {
      announcement.memory_level = base::ParseNumber<uint64_t>(value).value_or(0);
    }
    if (key == "memory-budget")
      announcement.memory.budget = base::ParseNumber<uint64_t>(value).value_or(0);
    if (key == "memory-capacity")
      announcement.memory.capacity = base::ParseNumber<uint64_t>(value).value_or(0);
    if (key == "memory-work")
      announcement.memory.work_bytes = base::ParseNumber<uint64_t>(value).value_or(0);
    if (key == "disk-room")
      announcement.memory.disk_room = base::ParseNumber<uint64_t>(value).value_or(0);
    if (key == "compresses") announcement.memory.compresses = true;
    if (key == "feeds-redis") announcement.memory.feeds_redis = true;
    if (key == "memory") DecodeMemory(value, announcement.memory.replicas);
    if (key == "forget") DecodeNames(value, announcement.forget);
    if (key == "drain") DecodeNames(value, announcement.drain);
    if (key == "undrain") DecodeNames(value, announcement.undrain);
    if (key == "give-up") DecodeNames(value, announcement.give_up);
    if (key == "heals-with-misses") announcement.heals_with_misses = value == "1";
    if (key == "absent") DecodeNames(value, announcement.absent);
    ReadLine(key, value, announcement.healing);
    if (key == "replicas") announcement.replicas = base::ParseNumber<uint64_t>(value).value_or(0);
    if (key == "forwards") announcement.forwards = value == "1";
    if (key == "documents") {
      announcement.definitions = base::ParseNumber<uint64_t>(value).value_or(0);
    }
    if (key == "knows") DecodeKnows(value, announcement.knows);
    DecodeSlotsLine(key, value, announcement);
  });
  if (version) {
    announcement.protocol_version = *version;
  } else {
    DecodeLinesOf040(text, announcement);
  }
  const bool valid = NodeIdOf(announcement.node) &&
                     (announcement.cluster.empty() || IsName(announcement.cluster)) &&
                     (announcement.port == 0 || IsPort(announcement.port)) &&
                     (announcement.tls_port == 0 || IsPort(announcement.tls_port)) &&
                     (announcement.port != 0 || announcement.tls_port != 0) &&
                     IsPort(announcement.bus_port);
  if (!valid) return std::nullopt;
  return announcement;
}

std::optional<std::string> WhyIncompatible(const Announcement& peer, uint32_t cluster_version) {
  if (LacksFeatures(peer.protocol_version)) {
    return "it runs version 0.3.0 or older: upgrade all nodes to 0.4.0 first, or stop all nodes "
           "and start them with this version";
  }
  if (peer.protocol_version < cluster_version) {
    return "it speaks protocol version " + std::to_string(peer.protocol_version) +
           ", and the cluster " + std::to_string(cluster_version) +
           ": start it with the release that the members run";
  }
  return std::nullopt;
}

std::optional<raft::NodeId> NodeIdOf(std::string_view name) {
  if (!IsName(name)) return std::nullopt;
  const auto bits = base::ParseNumber<raft::NodeId>(name.substr(0, 16), 16);
  if (!bits || NodeOf(*bits) == raft::kNobody) return std::nullopt;
  return NodeOf(*bits);
}

}  // namespace server
