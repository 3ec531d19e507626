// Connects Definitions to the control group, the copy on disk, the users, the shared settings and
// the function libraries.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/cluster/asker.h"
#include "server/cluster/definitions.h"
#include "server/cluster/membership/registry.h"
#include "server/node/node_file.h"
#include "server/node/node_storage.h"
#include "server/node/node_users.h"
#include "server/node/shared_settings.h"

namespace server {

class NodeDefinitions {
 public:
  struct Events {
    std::function<void()> on_known;
    std::function<void()> on_changed;
    std::function<void()> on_functions_changed;
  };

  NodeDefinitions(const Settings& settings, ShardGroup& shards, NodeStorage& storage,
                  NodeUsers& users, LiveConfig& config, Events events)
      : settings_(settings),
        shards_(shards),
        storage_(storage),
        users_(users),
        config_(config),
        shared_settings_(config, users, std::bind_front(&NodeDefinitions::Change, this)),
        events_(std::move(events)) {}

  void Start();  // Call it once the shards exist, before any other function.
  // `registry` is null until the cluster has formed, and on a single server.
  void Tick(uint64_t now_ms, const Registry* registry);
  // `done` waits up to a second until all reachable nodes have the change.
  void Change(DefinitionEdit edit, Definitions::Done done);
  // A command has written or loaded the configuration. The next start must not take it for an edit.
  void RecordFile(Definitions::Done done);
  void OnAnnounced(raft::NodeId node, uint64_t revision);

  SharedSettings& shared_settings() { return shared_settings_; }
  bool known() const { return definitions_->known(); }
  const DefinitionsPtr& all() const { return definitions_->all(); }
  uint64_t revision() const { return definitions_->revision(); }
  bool idle() const { return known() && changes_pending_ == 0; }

 private:
  void StartFile();
  FileEntries ConfiguredEntries() const;
  void StoreFile();
  void AwaitPeers(const std::function<void()>& done);
  void OnNewEpoch(const Registry& registry);
  void LoadFunctions(const DefinitionsPtr& all);
  std::string ReadCopy() const;
  void SaveCopy(const std::string& copy);

  const Settings& settings_;
  ShardGroup& shards_;
  NodeStorage& storage_;
  NodeUsers& users_;
  LiveConfig& config_;
  SharedSettings shared_settings_;
  const Events events_;
  std::unique_ptr<Definitions> definitions_;
  std::optional<NodeFile> file_;  // Only in a cluster.
  bool storing_file_ = false;
  std::optional<Asker<>> confirmations_;
  std::map<raft::NodeId, uint64_t> announced_;  // The latest, by member.
  uint64_t epoch_ = 0;                          // Of the registry.
  size_t changes_pending_ = 0;
};

}  // namespace server
