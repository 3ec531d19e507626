#include "server/node/growth.h"

#include <algorithm>
#include <utility>

#include "base/system_random.h"
#include "server/cluster/placement/controller.h"
#include "server/node/instance_directory.h"
#include "server/node/join_request.h"
#include "server/platform/config/growth_mode.h"
#include "server/platform/logging/logging.h"
#include "storage/disk/file.h"
#include "storage/disk/small_file.h"

namespace server {
namespace {

std::string TermsPath(const std::string& directory) { return directory + "/joined"; }

// Returns why the start would ignore or lose data, or an empty string. `meta` is null for a new
// directory.
std::string WhyNotGrow(const Settings& settings, const std::string& directory,
                       const storage::NodeMeta* meta) {
  const bool is_first = IsFirstNode(settings);
  const std::vector<std::string> files = FilesOfRedis(settings);
  if ((meta == nullptr && !files.empty()) ||
      storage::SystemDisk().Exists(directory + "/importing")) {
    return "Redis's data in " + settings.dir +
           " is not loaded yet, and only a single server loads it: " +
           (is_first ? "start once without 'cluster-allow-join'" : "join with an empty 'dir'");
  }
  if (meta == nullptr) return {};
  // Only nodes of clusters record a timeout. Membership::Start finds the data that this test
  // misses.
  if (!is_first && meta->clean_shutdown && meta->election_timeout_ms == 0)
    return WhyNotJoinWithData(directory);
  if (is_first && !settings.appendonly && meta->keeps != storage::Keeps::kNothing) {
    return directory +
           " was last used with 'appendonly yes': change that in a start of its own, "
           "or the log's data would be lost";
  }
  return {};
}

bool ConfiguresDefaultUser(const Settings& settings) {
  return !settings.requirepass.empty() || !settings.aclfile.empty() ||
         std::ranges::any_of(settings.users, [](const auto& line) { return line[0] == "default"; });
}

}  // namespace

SettingValues Growth::Recall(const Settings& given) {
  Settings single = given;
  single.cluster_enabled = false;
  const std::string directory = InstanceDirectory(single);
  const auto meta = storage::DecodeNodeMeta(storage::ReadSmallFile(directory + "/node.meta"));
  if (!meta || meta->cluster.empty()) return {};
  terms_ = DecodeJoinTerms(storage::ReadSmallFile(TermsPath(directory)));
  return terms_.settings;
}

std::expected<SettingValues, std::string> Growth::Prepare(const Settings& settings) {
  if (!GrowsFromOne(settings)) return {};
  const std::string directory = InstanceDirectory(settings);
  const std::string text = storage::ReadSmallFile(directory + "/node.meta");
  const auto meta = storage::DecodeNodeMeta(text);
  if (meta ? !meta->cluster.empty() : !text.empty()) return {};  // NodeStorage reports damage.
  if (std::string why = WhyNotGrow(settings, directory, meta ? &*meta : nullptr); !why.empty())
    return std::unexpected(std::move(why));

  if (settings.cluster_join.empty()) {
    terms_.settings["cluster-view"] = FormatValue(*FindSetting("cluster-view"), settings);
    // Pods find each other through DNS, and prove the password instead of asking for a key.
    if (settings.discovery == DiscoveryKind::kDns) return {};
    terms_.key = RandomName();
    terms_.has_grown = true;
    return {};
  }
  auto terms = AskToJoin(settings);
  if (!terms) return std::unexpected(terms.error());
  if (terms->has_password && !ConfiguresDefaultUser(settings)) {
    return std::unexpected<std::string>(
        "the cluster has a password, and this node would serve its data without one: set "
        "'requirepass'");
  }
  if (terms->profile != FormatValue(*FindSetting("profile"), settings))
    return std::unexpected("the cluster has 'profile " + terms->profile + "': set the same here");
  terms_ = std::move(*terms);
  return terms_.settings;
}

bool Growth::Save(const std::string& directory) const {
  JoinTerms lasting;
  lasting.settings = terms_.settings;
  lasting.key = terms_.key;
  lasting.has_grown = terms_.has_grown;
  lasting.first_key = terms_.first_key;
  storage::SystemDisk().MakePrivate(TermsPath(directory), storage::Disk::IfAbsent::kCreate);
  const storage::Status status = storage::WriteSmallFile(TermsPath(directory), Encode(lasting));
  if (!status) logging::Error("{}", status.error().what);
  return status.has_value();
}

std::string WhyNotJoinWithData(const std::string& directory) {
  return directory +
         " belongs to a single server, whose keys cannot be merged into a cluster: join with an "
         "empty 'dir', or let this server grow with only 'cluster-allow-join yes'";
}

std::string RandomName() {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string name;
  for (int i = 0; i < 5; ++i) {
    uint64_t bits = base::RandomBits();
    for (int digit = 0; digit < 8; ++digit, bits >>= 4) name += kDigits[bits & 15];
  }
  return name;
}

storage::NodeMeta AsFirstNode(storage::NodeMeta meta, const Settings& settings) {
  const raft::NodeId self = *NodeIdOf(meta.node_id);
  const RegistryNode node{meta.node_id, "", settings.node_zone, RegistryNode::State::kActive, self};
  Registry registry =
      FirstRegistry(RandomName(), {node}, 1, static_cast<uint32_t>(settings.replication_factor));
  if (settings.partitions_auto) {
    MakeAutomatic(registry);
  } else {
    registry.sizing.partitions = static_cast<uint32_t>(settings.partitions);
  }
  meta.cluster_id = registry.cluster_id;
  meta.cluster = Encode(registry);
  meta.replicas = {{.partition = 0, .founders = {self}},
                   {.partition = kControlGroup, .founders = {self}}};
  return meta;
}

}  // namespace server
