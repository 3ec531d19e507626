#include "server/cluster/announcement.h"

#include <algorithm>
#include <array>

#include "discovery/static_seeds.h"
#include "raft/core/configuration.h"
#include "server/cluster/text_lines.h"
#include "server/partition/replica_id.h"

namespace server {
namespace {

constexpr size_t kNameDigits = 40;
constexpr size_t kListMax = kControlGroup + 1;  // All partitions and the control group.
constexpr size_t kForgetMax = 64;
constexpr size_t kKnowsMax = 64;

bool IsName(std::string_view text) {
  return text.size() == kNameDigits && std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

bool IsPort(int port) { return port > 0 && port < 65536; }

// Calls `take(numbers)` for each of "1:2:3,4:5:6" that has `count` numbers.
template <size_t count, typename Take>
void ForEachRow(std::string_view text, const Take& take) {
  size_t rows = 0;
  ForEachPart(text, ',', [&](std::string_view row) {
    std::array<uint64_t, count> numbers{};
    size_t found = 0;
    bool sound = ++rows <= kListMax;
    ForEachPart(row, ':', [&](std::string_view part) {
      const auto number = ParseNumber<uint64_t>(part);
      sound = sound && number && found < count;
      if (sound) numbers[found++] = *number;
    });
    if (sound && found == count && numbers[0] <= kControlGroup) take(numbers);
  });
}

void DecodeLeads(std::string_view text, std::vector<Leadership>& leads) {
  ForEachRow<3>(text, [&](const auto& row) {
    leads.push_back({static_cast<uint32_t>(row[0]), row[1], row[2]});
  });
}

void DecodeLost(std::string_view text, std::vector<LostReplica>& lost) {
  ForEachRow<4>(text, [&](const auto& row) {
    if (row[1] > kGenerationMask) return;
    lost.push_back({static_cast<uint32_t>(row[0]),
                    static_cast<Generation>(row[1]),
                    {.term = row[2], .index = row[3]}});
  });
}

// Nullopt for a list that is no list of voters.
std::optional<std::vector<raft::NodeId>> DecodeVoters(std::string_view text) {
  std::vector<raft::NodeId> voters;
  bool sound = true;
  ForEachPart(text, '+', [&](std::string_view part) {
    const auto voter = ParseNumber<raft::NodeId>(part);
    sound = sound && voter && voters.size() < raft::kVotersMax;
    if (sound) voters.push_back(*voter);
  });
  if (!sound) return std::nullopt;
  return voters;
}

void DecodeStranded(std::string_view text, std::vector<StrandedReplica>& stranded) {
  ForEachPart(text, ',', [&](std::string_view row) {
    std::vector<std::string_view> fields;
    while (fields.size() < 6) {
      const size_t end = std::min(row.find(':'), row.size());
      fields.push_back(row.substr(0, end));
      row.remove_prefix(std::min(end + 1, row.size()));
    }
    const auto partition = ParseNumber<uint32_t>(fields[0]);
    const auto generation = ParseNumber<Generation>(fields[1]);
    const auto term = ParseNumber<uint64_t>(fields[2]);
    const auto index = ParseNumber<uint64_t>(fields[3]);
    auto voters = DecodeVoters(fields[4]);
    auto outgoing = DecodeVoters(fields[5]);
    const bool sound = partition && *partition <= kControlGroup && generation && term && index &&
                       voters && outgoing && row.empty() && stranded.size() < kListMax;
    if (!sound) return;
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

void DecodeNames(std::string_view text, std::vector<std::string>& forget) {
  ForEachPart(text, ',', [&](std::string_view name) {
    if (IsName(name) && forget.size() < kForgetMax) forget.emplace_back(name);
  });
}

void DecodeKnows(std::string_view text, std::vector<Acquaintance>& knows) {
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
      "protocol=" + std::to_string(announcement.protocol) + "\ncluster=" + announcement.cluster +
      "\nnode=" + announcement.node + "\nport=" + std::to_string(announcement.port) +
      "\ntls-port=" + std::to_string(announcement.tls_port) +
      "\nbus-port=" + std::to_string(announcement.bus_port) + "\nip=" + announcement.ip +
      "\nhostname=" + announcement.hostname + "\nzone=" + announcement.zone +
      "\nelection-timeout-ms=" + std::to_string(announcement.election_timeout_ms) + "\nleads=";
  for (const Leadership& lead : announcement.leads) {
    text += std::to_string(lead.partition) + ":" + std::to_string(lead.term) + ":" +
            std::to_string(lead.settled) + ",";
  }
  text += "\nregistry=" + std::to_string(announcement.registry) + "\nlost=";
  for (const LostReplica& lost : announcement.lost) {
    text += std::to_string(lost.partition) + ":" + std::to_string(lost.generation) + ":" +
            std::to_string(lost.last.term) + ":" + std::to_string(lost.last.index) + ",";
  }
  text += "\nstranded=";
  for (const auto& [partition, generation, what] : announcement.stranded) {
    text += std::to_string(partition) + ":" + std::to_string(generation) + ":" +
            std::to_string(what.last.term) + ":" + std::to_string(what.last.index) + ":" +
            VotersText(what.members.voters) + ":" + VotersText(what.members.outgoing) + ",";
  }
  text += "\nunfit=" + std::string(WordOf(announcement.unfit)) +
          "\nmemory-level=" + std::to_string(announcement.memory_level) + "\n";
  const auto names = [&text](std::string_view key, const std::vector<std::string>& list) {
    text.append(key).append("=");
    for (const std::string& name : list) text += name + ",";
    text += '\n';
  };
  names("forget", announcement.forget);
  names("drain", announcement.drain);
  names("undrain", announcement.undrain);
  text += "replicas=" + std::to_string(announcement.replicas) +
          "\nprotocol-min=" + std::to_string(announcement.protocol_min) +
          "\nfeatures=" + std::to_string(announcement.features) +
          "\nsentinel-port=" + std::to_string(announcement.sentinel_port) +
          "\ncalls=" + std::to_string(announcement.call_format) +
          "\ndocuments=" + std::to_string(announcement.documents) + "\n";
  text += "knows=";
  for (size_t i = 0; i < announcement.knows.size() && i < kKnowsMax; ++i) {
    const Acquaintance& known = announcement.knows[i];
    text += known.node + "@" + discovery::ToString(known.endpoint) + ",";
  }
  return text + "\n";
}

std::optional<Announcement> DecodeAnnouncement(std::string_view text) {
  Announcement announcement;
  announcement.protocol = announcement.protocol_min = 0;
  ForEachLine(text, [&](std::string_view key, std::string_view value) {
    if (key == "protocol") announcement.protocol = ParseNumber<int>(value).value_or(0);
    if (key == "cluster") announcement.cluster = value;
    if (key == "node") announcement.node = value;
    if (key == "port") announcement.port = ParseNumber<int>(value).value_or(0);
    if (key == "tls-port") announcement.tls_port = ParseNumber<int>(value).value_or(0);
    if (key == "bus-port") announcement.bus_port = ParseNumber<int>(value).value_or(0);
    if (key == "sentinel-port")
      announcement.sentinel_port = ParseNumber<uint16_t>(value).value_or(0);
    if (key == "ip") announcement.ip = value;
    if (key == "hostname") announcement.hostname = value;
    if (key == "zone") announcement.zone = value;
    if (key == "election-timeout-ms") {
      announcement.election_timeout_ms = ParseNumber<uint64_t>(value).value_or(0);
    }
    if (key == "leads") DecodeLeads(value, announcement.leads);
    if (key == "registry") announcement.registry = ParseNumber<uint64_t>(value).value_or(0);
    if (key == "lost") DecodeLost(value, announcement.lost);
    if (key == "stranded") DecodeStranded(value, announcement.stranded);
    if (key == "unfit") announcement.unfit = UnfitFromWord(value);
    if (key == "memory-level") {
      announcement.memory_level = ParseNumber<uint64_t>(value).value_or(0);
    }
    if (key == "forget") DecodeNames(value, announcement.forget);
    if (key == "drain") DecodeNames(value, announcement.drain);
    if (key == "undrain") DecodeNames(value, announcement.undrain);
    if (key == "replicas") announcement.replicas = ParseNumber<uint64_t>(value).value_or(0);
    if (key == "protocol-min") announcement.protocol_min = ParseNumber<int>(value).value_or(0);
    if (key == "features") announcement.features = ParseNumber<uint32_t>(value).value_or(0);
    if (key == "calls") announcement.call_format = ParseNumber<uint32_t>(value).value_or(1);
    if (key == "documents") {
      announcement.documents = ParseNumber<uint64_t>(value).value_or(0);
    }
    if (key == "knows") DecodeKnows(value, announcement.knows);
  });
  // The first version did not say how far back it goes: not at all.
  if (announcement.protocol_min == 0) announcement.protocol_min = announcement.protocol;
  const bool sound = announcement.protocol > 0 && NodeIdOf(announcement.node) &&
                     (announcement.cluster.empty() || IsName(announcement.cluster)) &&
                     (announcement.port == 0 || IsPort(announcement.port)) &&
                     (announcement.tls_port == 0 || IsPort(announcement.tls_port)) &&
                     (announcement.port != 0 || announcement.tls_port != 0) &&
                     IsPort(announcement.bus_port);
  if (!sound) return std::nullopt;
  return announcement;
}

std::optional<raft::NodeId> NodeIdOf(std::string_view name) {
  if (!IsName(name)) return std::nullopt;
  const auto bits = ParseNumber<raft::NodeId>(name.substr(0, 16), 16);
  if (!bits || NodeOf(*bits) == raft::kNobody) return std::nullopt;
  return NodeOf(*bits);
}

}  // namespace server
