#include "server/cluster/membership/registry.h"

#include <algorithm>
#include <cassert>
#include <set>

#include "base/parse_number.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/membership/old_features.h"
#include "server/cluster/membership/registry_slots.h"
#include "server/cluster/membership/text_lines.h"

namespace server {
namespace {

// A program that finds an unknown format reports it and stops. Formats 2 to 4 list features instead
// of a protocol version, and each has only added lines.
constexpr uint32_t kFirstFormat = 2;
constexpr uint32_t kFormatOf040 = 4;
constexpr uint32_t kFormat = 5;
constexpr size_t kTextMax = 255;  // Limits a stable name or a zone.

struct RegistryVersions {
  uint32_t format = 0;
  uint32_t protocol = 0;

  void Read(std::string_view key, std::string_view value) {
    if (key == "version") format = base::ParseNumber<uint32_t>(value).value_or(0);
    if (key == "protocol-version") protocol = base::ParseNumber<uint32_t>(value).value_or(0);
  }
  bool AreKnown() const {
    if (format == kFormat) return protocol > kProtocolOf040 && protocol <= kProtocolVersion;
    return format >= kFirstFormat && format <= kFormatOf040;
  }
};

bool IsPlain(char c) { return c > ' ' && c < 0x7f && c != '%' && c != '=' && c != ','; }

constexpr char kDigits[] = "0123456789abcdef";

// Free text from settings and peers must not end a field or a line.
std::string Escaped(std::string_view text) {
  std::string out;
  for (const char c : text.substr(0, kTextMax)) {
    if (IsPlain(c)) {
      out += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      out += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return out;
}

std::optional<std::string> Unescaped(std::string_view text) {
  std::string out;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      if (!IsPlain(text[at])) return std::nullopt;
      out += text[at];
      continue;
    }
    const auto byte = text.size() - at < 3
                          ? std::nullopt
                          : base::ParseNumber<unsigned char>(text.substr(at + 1, 2), 16);
    if (!byte) return std::nullopt;
    out += static_cast<char>(*byte);
    at += 2;
  }
  if (out.size() > kTextMax) return std::nullopt;
  return out;
}

std::string Hex(raft::NodeId id) {
  std::string out(16, '0');
  for (size_t i = 16; i-- > 0; id >>= 4) out[i] = kDigits[id & 15];
  return out;
}

std::optional<raft::NodeId> ParseId(std::string_view text) {
  return base::ParseNumber<raft::NodeId>(text, 16);
}

std::string_view NameOf(RegistryNode::State state) {
  switch (state) {
    case RegistryNode::State::kActive:
    case RegistryNode::State::kDead:
      return "active";
    case RegistryNode::State::kDraining:
      return "draining";
    case RegistryNode::State::kLeaving:
      return "leaving";
    case RegistryNode::State::kRemoved:
      return "removed";
  }
  return "";
}

std::optional<RegistryNode::State> ParseState(std::string_view text) {
  for (const auto state : {RegistryNode::State::kActive, RegistryNode::State::kDraining,
                           RegistryNode::State::kLeaving, RegistryNode::State::kRemoved}) {
    if (text == NameOf(state)) return state;
  }
  return std::nullopt;
}

std::vector<std::string_view> Fields(std::string_view text) {
  std::vector<std::string_view> fields;
  ForEachPart(text, ' ', [&](std::string_view part) { fields.push_back(part); });
  return fields;
}

std::string Encode(const std::vector<raft::NodeId>& ids) {
  std::string text;
  for (const raft::NodeId id : ids) text += (text.empty() ? "" : ",") + Hex(id);
  return text;
}

std::optional<std::vector<raft::NodeId>> ParseIds(std::string_view text) {
  std::vector<raft::NodeId> ids;
  bool valid = true;
  ForEachPart(text, ',', [&](std::string_view part) {
    const auto id = ParseId(part);
    valid = valid && id && NodeOf(*id) != raft::kNobody && ids.size() < kRegistryNodesMax;
    if (valid) ids.push_back(*id);
  });
  if (!valid) return std::nullopt;
  return ids;
}

// <since> <replicas> <past> <recreated>
std::string Encode(const GroupPlacement& placement) {
  return std::to_string(placement.since) + " " + Encode(placement.replicas) + " " +
         Encode(placement.past) + " " +
         (placement.recreated == raft::kNobody ? "" : Hex(placement.recreated));
}

std::optional<GroupPlacement> ParsePlacement(std::string_view text) {
  const std::vector<std::string_view> fields = Fields(text);
  if (fields.size() < 2 || fields.size() > 4) return std::nullopt;
  GroupPlacement placement;
  const auto since = base::ParseNumber<uint64_t>(fields[0]);
  auto replicas = ParseIds(fields[1]);
  auto past = ParseIds(fields.size() > 2 ? fields[2] : std::string_view());
  if (!since || !replicas || !past) return std::nullopt;
  placement.since = *since;
  placement.replicas = std::move(*replicas);
  placement.past = std::move(*past);
  if (fields.size() == 4) {
    const auto recreated = ParseId(fields[3]);
    if (!recreated) return std::nullopt;
    placement.recreated = *recreated;
  }
  return placement;
}

// <name> <state> <seat> <stable name> <zone>
std::optional<RegistryNode> ParseNode(std::string_view text) {
  const std::vector<std::string_view> fields = Fields(text);
  if (fields.size() < 3 || fields.size() > 5 || !NodeIdOf(fields[0])) return std::nullopt;
  const auto state = ParseState(fields[1]);
  const auto seat = ParseId(fields[2]);
  const auto stable = Unescaped(fields.size() > 3 ? fields[3] : std::string_view());
  const auto zone = Unescaped(fields.size() > 4 ? fields[4] : std::string_view());
  if (!state || !seat || *seat == raft::kNobody || !stable || !zone) return std::nullopt;
  return RegistryNode{std::string(fields[0]), *stable, *zone, *state, *seat};
}

bool IsValid(const Registry& registry, const std::set<raft::NodeId>& ids,
             const GroupPlacement& placement) {
  if (placement.since < 1 || placement.since > registry.revision) return false;
  if (placement.replicas.empty() || placement.replicas.size() > kReplicasMax) return false;
  std::set<raft::NodeId> nodes;
  for (const raft::NodeId replica : placement.replicas) {
    // A node must not have two votes.
    if (!ids.contains(NodeOf(replica)) || !nodes.insert(NodeOf(replica)).second) {
      return false;
    }
  }
  std::set<raft::NodeId> past;
  for (const raft::NodeId replica : placement.past) {
    const raft::NodeId present = placement.ReplicaOn(NodeOf(replica));
    if (present != raft::kNobody && present <= replica) return false;
    if (!past.insert(NodeOf(replica)).second) return false;
  }
  return placement.recreated == raft::kNobody ||
         placement.ReplicaOn(NodeOf(placement.recreated)) == placement.recreated;
}

bool IsValid(const Registry& registry) {
  if (!NodeIdOf(registry.cluster_id) || registry.revision < 1) return false;
  if (registry.replication_factor < 1 || registry.replication_factor > kReplicasMax) return false;
  if (registry.nodes.empty() || registry.nodes.size() > kRegistryNodesMax) return false;
  if (registry.placements.empty() || registry.placements.size() > kControlGroup) return false;
  std::set<raft::NodeId> ids;
  std::set<raft::NodeId> seats;
  for (const RegistryNode& node : registry.nodes) {
    if (!ids.insert(node.id()).second) return false;
    if (node.state != RegistryNode::State::kRemoved && !seats.insert(node.seat).second)
      return false;
  }
  return IsValid(registry, ids, registry.control) &&
         std::all_of(
             registry.placements.begin(), registry.placements.end(),
             [&](const GroupPlacement& placement) { return IsValid(registry, ids, placement); });
}

}  // namespace

raft::NodeId RegistryNode::id() const { return NodeIdOf(name).value_or(raft::kNobody); }

raft::NodeId GroupPlacement::ReplicaOn(raft::NodeId node) const {
  for (const raft::NodeId replica : replicas) {
    if (NodeOf(replica) == NodeOf(node)) return replica;
  }
  return raft::kNobody;
}

std::optional<raft::NodeId> GroupPlacement::NextReplicaOn(raft::NodeId node) const {
  auto last = static_cast<Generation>(std::max<Generation>(founding.generation, 1) - 1);
  for (const auto* list : {&replicas, &past}) {
    for (const raft::NodeId replica : *list) {
      if (NodeOf(replica) == NodeOf(node)) last = std::max(last, GenerationOf(replica));
    }
  }
  if (last == kGenerationMask) return std::nullopt;
  return ReplicaIdOf(node, static_cast<Generation>(last + 1));
}

void GroupPlacement::Replace(raft::NodeId from, raft::NodeId to) {
  assert(from != raft::kNobody || to != raft::kNobody);
  const auto found = std::find(replicas.begin(), replicas.end(), from);
  if (from != raft::kNobody) {
    assert(found != replicas.end());
    std::erase_if(past, [&](raft::NodeId id) { return NodeOf(id) == NodeOf(from); });
    past.push_back(from);
    if (recreated == from) recreated = raft::kNobody;
  }
  if (to == raft::kNobody) {
    replicas.erase(found);
  } else if (from == raft::kNobody) {
    replicas.push_back(to);
  } else {
    *found = to;
  }
}

void Registry::RaiseProtocolVersion(uint32_t version) {
  assert(version >= kProtocolOf040);
  protocol_version = std::max(protocol_version, version);
  missing_features.clear();
}

const RegistryNode* Registry::Find(std::string_view name) const {
  for (const RegistryNode& node : nodes) {
    if (node.name == name) return &node;
  }
  return nullptr;
}

const RegistryNode* Registry::Find(raft::NodeId node) const {
  const std::string digits = Hex(node).substr(0, 12);  // A name begins with its node's id.
  for (const RegistryNode& listed : nodes) {
    if (listed.name.starts_with(digits)) return &listed;
  }
  return nullptr;
}

RegistryNode* Registry::Find(raft::NodeId node) {
  return const_cast<RegistryNode*>(static_cast<const Registry*>(this)->Find(node));
}

bool Registry::IsMember(std::string_view name) const {
  const RegistryNode* node = Find(name);
  return node != nullptr && node->state != RegistryNode::State::kRemoved;
}

bool Registry::IsRemoved(raft::NodeId node) const {
  const RegistryNode* listed = Find(node);
  return listed != nullptr && listed->state == RegistryNode::State::kRemoved;
}

std::set<raft::NodeId> Registry::RemovedNodes() const {
  std::set<raft::NodeId> removed;
  for (const RegistryNode& node : nodes) {
    if (node.state == RegistryNode::State::kRemoved) removed.insert(node.id());
  }
  return removed;
}

const GroupPlacement* Registry::PlacementOf(uint32_t partition) const {
  if (partition == kControlGroup) return &control;
  return partition < placements.size() ? &placements[partition] : nullptr;
}

GroupPlacement* Registry::PlacementOf(uint32_t partition) {
  return const_cast<GroupPlacement*>(static_cast<const Registry*>(this)->PlacementOf(partition));
}

bool Registry::IsKnownAt(uint32_t partition, uint64_t known) const {
  const GroupPlacement* placement = PlacementOf(partition);
  return placement != nullptr && placement->founding.revision <= known;
}

std::vector<raft::NodeId> Registry::NodesOf(uint32_t partition) const {
  std::vector<raft::NodeId> ids;
  for (const raft::NodeId replica : PlacementOf(partition)->replicas)
    ids.push_back(NodeOf(replica));
  return ids;
}

uint32_t StayingNodes(const Registry& registry) {
  return static_cast<uint32_t>(std::ranges::count_if(registry.nodes, [](const RegistryNode& node) {
    return node.state == RegistryNode::State::kActive || node.state == RegistryNode::State::kDead ||
           node.state == RegistryNode::State::kDraining;
  }));
}

void MakeAutomatic(Registry& registry) {
  registry.sizing = {
      .partitions = registry.map.groups(), .automatic = true, .nodes = StayingNodes(registry)};
}

// Lines of key=value, ids in hexadecimal, free text with %XX:
//   version=5  cluster=<40 hex>  revision=<n>  replication-factor=<n>
//   protocol-version=<n>                           version 4 has EncodeFeaturesWithout instead
//   node=<name> <state> <seat> <stable name> <zone>
//   dead=<name>                                    follows the line of such a node
//   the lines of Encode(HealingRecord)
//   control=<since> <replicas> <past> <recreated>
//   place=<since> <replicas> <past> <recreated>      one a partition, in order
//   the lines of registry_slots.h
std::string Encode(const Registry& registry) {
  const bool is_for_040 = registry.protocol_version <= kProtocolOf040;
  std::string text = "version=" + std::to_string(is_for_040 ? kFormatOf040 : kFormat) +
                     "\ncluster=" + registry.cluster_id +
                     "\nrevision=" + std::to_string(registry.revision) +
                     "\nreplication-factor=" + std::to_string(registry.replication_factor) + "\n";
  text += is_for_040 ? EncodeFeaturesWithout(registry.missing_features)
                     : "protocol-version=" + std::to_string(registry.protocol_version) + "\n";
  for (const RegistryNode& node : registry.nodes) {
    text += "node=" + node.name + " " + std::string(NameOf(node.state)) + " " + Hex(node.seat) +
            " " + Escaped(node.stable_name) + " " + Escaped(node.zone) + "\n";
    if (node.state == RegistryNode::State::kDead) text += "dead=" + node.name + "\n";
  }
  text += Encode(registry.healing) + "control=" + Encode(registry.control) + "\n";
  for (const GroupPlacement& placement : registry.placements)
    text += "place=" + Encode(placement) + "\n";
  return text + EncodeSlotLines(registry);
}

std::optional<Registry> DecodeRegistry(std::string_view text) {
  Registry registry;
  RegistryVersions versions;
  bool controlled = false;
  bool valid = true;
  ForEachLine(text, [&](std::string_view key, std::string_view value) {
    versions.Read(key, value);
    if (key == "cluster") registry.cluster_id = value;
    if (key == "revision") registry.revision = base::ParseNumber<uint64_t>(value).value_or(0);
    if (key == "replication-factor") {
      registry.replication_factor = base::ParseNumber<uint32_t>(value).value_or(0);
    }
    if (key == "node" && valid) {
      auto node = ParseNode(value);
      valid = node.has_value() && registry.nodes.size() < kRegistryNodesMax;
      if (valid) registry.nodes.push_back(std::move(*node));
    }
    if (key == "dead" && valid) {
      valid = !registry.nodes.empty() && registry.nodes.back().name == value;
      if (valid) registry.nodes.back().state = RegistryNode::State::kDead;
    }
    valid = valid && ReadLine(key, value, registry.healing);
    if ((key == "place" || key == "control") && valid) {
      auto placement = ParsePlacement(value);
      valid = placement.has_value() && registry.placements.size() < kControlGroup;
      if (!valid) return;
      controlled = controlled || key == "control";
      if (key == "control") registry.control = std::move(*placement);
      if (key == "place") registry.placements.push_back(std::move(*placement));
    }
  });
  // A missing final newline means that the text was truncated.
  if (!versions.AreKnown() || !controlled || !valid || !text.ends_with('\n')) return std::nullopt;
  registry.protocol_version = versions.protocol;
  if (versions.format <= kFormatOf040) {
    registry.missing_features = FeaturesMissingIn(text);
    const bool has_all =
        HasAllUsefulFeatures(registry.missing_features, registry.placements.size());
    registry.protocol_version = has_all ? kProtocolOf040 : 0;
  }
  if (!IsValid(registry)) return std::nullopt;
  if (!DecodeSlotLines(text, registry)) return std::nullopt;
  return registry;
}

std::string WhyNotARegistry(std::string_view text) {
  RegistryVersions versions;
  ForEachLine(text,
              [&](std::string_view key, std::string_view value) { versions.Read(key, value); });
  if (versions.protocol > kProtocolVersion) {
    return "its cluster speaks protocol version " + std::to_string(versions.protocol) +
           ", and this program " + std::to_string(kProtocolVersion) +
           ": a node cannot go back to an older release once all have run the newer one";
  }
  if (versions.format != 0 && (versions.format < kFirstFormat || versions.format > kFormat)) {
    return "its cluster document is of version " + std::to_string(versions.format) +
           ", this program reads versions " + std::to_string(kFirstFormat) + " to " +
           std::to_string(kFormat);
  }
  return "its cluster document is damaged";
}

uint64_t RevisionOf(std::string_view text) {
  const auto registry = DecodeRegistry(text);
  return registry ? registry->revision : 0;
}

}  // namespace server
