// Keeps this node's settings in step with the shared values in the control group
// (server/commands/setting_definitions.h). It runs on the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/api/definition_set.h"
#include "server/api/node_apis.h"
#include "server/cluster/membership/registry.h"

namespace server {

class LiveConfig;
class NodeUsers;
struct Settings;

// A few digits of the hash of the first cluster-secret, which reveal little. Empty without one.
std::string DigitsOfSecret(const Settings& settings);

class SharedSettings {
 public:
  using Done = std::function<void(std::string error)>;
  using ChangeDefinitions = std::function<void(DefinitionEdit edit, Done done)>;

  SharedSettings(LiveConfig& config, NodeUsers& users, ChangeDefinitions change)
      : config_(config), users_(users), change_(std::move(change)) {}

  // Applies the copy in the data directory, so that replicas do not evict or expire keys by other
  // rules until the control group answers.
  void Start(const DefinitionSet& copy) { Apply(copy); }
  void OnDefinitions(const DefinitionsPtr& all);
  // Casts this node's votes. Call it on every tick. It does nothing while its inputs stay the same.
  void Record(const std::string& node, const Registry& registry);

  // CONFIG SET. The password always changes on all nodes, and the shared settings do with
  // `whole_cluster`. The other settings change only here.
  void Set(const ConfigApi::Pairs& pairs, bool whole_cluster, const Done& done);

 private:
  struct Inputs {
    uint64_t definitions_revision = 0;
    uint64_t registry_revision = 0;
    uint64_t config_changes = 0;
    bool operator==(const Inputs&) const = default;
  };

  struct Members {
    explicit Members(const Registry& registry);
    std::set<std::string> all;
    std::set<std::string> alive;
  };

  void Apply(const DefinitionSet& definitions);
  void FollowProfile(const DefinitionSet& definitions);
  std::vector<DefinitionChange> Records(const DefinitionSet& present, const std::string& node,
                                        const Members& members) const;

  LiveConfig& config_;
  NodeUsers& users_;
  const ChangeDefinitions change_;
  DefinitionsPtr definitions_;  // Null until they are known.
  // The shared values in force, with their revisions.
  std::map<std::string, std::pair<std::string, uint64_t>> adopted_;
  bool has_other_profile_ = false;     // Than the cluster.
  bool recording_ = false;             // A change of the definitions is in progress.
  std::optional<Inputs> recorded_at_;  // With these, Record found nothing to do.
};

}  // namespace server
