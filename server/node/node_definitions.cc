#include "server/node/node_definitions.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "server/commands/file_records.h"
#include "server/commands/functions.h"
#include "server/commands/setting_definitions.h"
#include "server/node/framed_file.h"
#include "server/node/live_config.h"
#include "server/partition/host/host_table.h"
#include "server/platform/logging/logging.h"
#include "server/scripting/engine.h"
#include "server/shard/shard.h"
#include "storage/disk/file.h"

namespace server {
namespace {

constexpr size_t kCopyBytesMax = 1 << 30;
constexpr uint64_t kConfirmTimeoutMs = 1000;

}  // namespace

void NodeDefinitions::Start() {
  Shard& home = shards_[0];
  confirmations_.emplace(home.loop(), home.state().time, /*seed=*/0, AskLimits{kConfirmTimeoutMs});
  Definitions::Events events;
  events.run = [&home](PartitionCall call, std::function<void(std::string reply)> answer) {
    Deferred deferred = DeferredOf(std::move(call), /*slot=*/0);
    deferred.caller.forwards = true;
    deferred.answer = ReplyTo(std::move(answer));
    home.services().partitions.Submit(kControlGroup, std::move(deferred));
  };
  // Clients get LOADING until the definitions are known, unless the node has yet to join a cluster.
  const bool loads = !settings_.cluster_enabled || !storage_.meta().cluster.empty();
  if (loads) ++shards_.shared().counters.partitions_loading;
  events.known = [this, loads] {
    if (loads) --shards_.shared().counters.partitions_loading;
    if (file_) users_.LogOutdatedEntries();
    events_.on_known();
  };
  if (settings_.cluster_enabled) events.save = [this](const std::string& copy) { SaveCopy(copy); };
  definitions_ = std::make_unique<Definitions>(std::move(events), ReadCopy());
  if (settings_.cluster_enabled) {
    StartFile();
    definitions_->Listen(std::string(commands::kSettingDefinitions) + "maxmemory",
                         [this](const DefinitionsPtr& all) {
                           shards_.shared().memory_board.OnSharedSettings(all->revision);
                         });
    definitions_->Listen("", [this](const DefinitionsPtr& all) {
      shared_settings_.OnDefinitions(file_->Ahead(all));
    });
  }
  definitions_->Listen("", [this](const DefinitionsPtr& all) {
    shards_.shared().counters.definitions.Set(all);
    events_.on_changed();
  });
  definitions_->Listen(std::string(commands::kFunctionDefinitions),
                       [this](const DefinitionsPtr& all) { LoadFunctions(all); });
}

// The copy in the data directory counts until the control group answers.
void NodeDefinitions::StartFile() {
  file_.emplace(FileOwner{.node = storage_.node_id(),
                          .has_directory = !storage_.meta().cluster.empty(),
                          .shares_settings = settings_.forwards()},
                ConfiguredEntries(), users_.Plain());
  const DefinitionsPtr copy = file_->Ahead(definitions_->all());
  users_.OnDefinitions(copy);
  shared_settings_.Start(*copy);
  definitions_->Listen(std::string(commands::kFileDefinitions),
                       [this](const DefinitionsPtr&) { file_->OnRecordsChanged(); });
  for (const std::string_view prefix : {kUserDefinitions, commands::kFileDefinitions}) {
    definitions_->Listen(std::string(prefix), [this](const DefinitionsPtr& all) {
      users_.OnDefinitions(file_->Ahead(all));
    });
  }
}

FileEntries NodeDefinitions::ConfiguredEntries() const {
  const SettingValues configured = config_.Configured();
  FileEntries entries = users_.Entries(configured);
  for (const auto& [name, value] : configured) {
    if (IsSharedSetting(name))
      entries.emplace(std::string(commands::kSettingDefinitions) + name,
                      FileEntry{value, commands::DigestOfEntry(value)});
  }
  return entries;
}

void NodeDefinitions::StoreFile() {
  if (storing_file_ || !file_->HasChanges(*all())) return;
  storing_file_ = true;
  Change([](const DefinitionSet&) { return DefinitionChanges(); },
         [this](const std::string& error) {
           storing_file_ = false;
           if (!error.empty()) logging::Debug("the configuration is not stored yet: {}", error);
         });
}

void NodeDefinitions::RecordFile(Definitions::Done done) {
  if (!file_) return done("");
  file_->OnWritten(ConfiguredEntries());
  if (!known() || !file_->HasChanges(*all())) return done("");
  Change([](const DefinitionSet&) { return DefinitionChanges(); },
         [done = std::move(done)](const std::string& error) {
           done(error.empty()
                    ? ""
                    : "UNCERTAIN The cluster may not have recorded the file, so a restart "
                      "may take it for an edit: send the command again");
         });
}

void NodeDefinitions::Tick(uint64_t now_ms, const Registry* registry) {
  definitions_->EndLateChanges(now_ms);
  if (settings_.cluster_enabled && registry == nullptr) return;
  if (registry != nullptr && EpochOf(registry->revision) != epoch_) OnNewEpoch(*registry);
  if (registry != nullptr) file_->OnRegistry(*registry);
  HostTable& hosts = shards_[0].hosts();
  definitions_->Tick(now_ms, settings_.cluster_enabled && LeadsControlGroup(hosts),
                     ControlIndex(hosts));
  if (registry == nullptr || !known()) return;
  StoreFile();
  shared_settings_.Record(storage_.node_id(), *registry);
}

void NodeDefinitions::OnNewEpoch(const Registry& registry) {
  epoch_ = EpochOf(registry.revision);
  std::erase_if(announced_, [&](const auto& node) { return registry.IsRemoved(node.first); });
  uint64_t newest = 0;
  for (const auto& [node, revision] : announced_) newest = std::max(newest, revision);
  definitions_->OnRecovery(newest);
}

void NodeDefinitions::Change(DefinitionEdit edit, Definitions::Done done) {
  ++changes_pending_;
  const auto finish = [this, done = std::move(done)](const std::string& error) {
    --changes_pending_;
    done(error);
  };
  const auto has_file = std::make_shared<bool>(false);
  auto behind_file = [this, edit = std::move(edit), has_file](const DefinitionSet& present) {
    *has_file = file_ && file_->is_member();
    return *has_file ? file_->Before(edit, present) : edit(present);
  };
  definitions_->Change(std::move(behind_file), [this, finish, has_file](const std::string& error) {
    if (!error.empty()) return finish(error);
    if (*has_file) file_->OnStored();
    AwaitPeers([finish] { finish(""); });
  });
}

void NodeDefinitions::AwaitPeers(const std::function<void()>& done) {
  Shard& home = shards_[0];
  std::vector<raft::NodeId> peers;
  for (const ClusterNode& node : home.state().topology->nodes) {
    if (node.id != storage_.self() && node.connected && !node.suspected) peers.push_back(node.id);
  }
  // Nothing is sent, because the peers announce their revisions anyway.
  const auto lags = [this, wanted = revision()](auto node) { return announced_[node] < wanted; };
  confirmations_->Ask({.nodes = peers, .awaits = lags, .done = [done](auto) { done(); }});
}

void NodeDefinitions::OnAnnounced(raft::NodeId node, uint64_t revision) {
  announced_[node] = revision;
  definitions_->OnAnnounced(revision);
  confirmations_->Recheck();
}

// Builds the set of libraries that all shards run. Unchanged libraries are reused.
void NodeDefinitions::LoadFunctions(const DefinitionsPtr& all) {
  const scripting::FunctionSetPtr known = shards_.shared().scripts.functions.Get();
  auto functions = std::make_shared<scripting::FunctionSet>();
  for (auto next = all->all.lower_bound(commands::kFunctionDefinitions);
       next != all->all.end() && next->first.starts_with(commands::kFunctionDefinitions); ++next) {
    const std::string name = next->first.substr(commands::kFunctionDefinitions.size());
    const std::string& code = next->second.bytes;
    const auto same = known->libraries.find(name);
    if (same != known->libraries.end() && same->second->code == code) {
      functions->libraries.emplace(name, same->second);
      continue;
    }
    auto library = shards_[0].scripts().engine().functions().Read(
        code, scripting::kStoredLoadingMax, base::kUnlimitedMemory);
    if (library) {
      functions->libraries.emplace(name, std::move(*library));
    } else {
      logging::Error("the functions of library {} cannot be used here: {}", name, library.error());
    }
  }
  shards_.shared().scripts.functions.Set(std::move(functions));
  events_.on_functions_changed();
}

// The copy lets a node start and serve with the last known users while the control group has no
// majority.
std::string NodeDefinitions::ReadCopy() const {
  return ReadFramedFile(storage_.disk(), storage_.path() + "/documents", kCopyBytesMax)
      .value_or("");
}

void NodeDefinitions::SaveCopy(const std::string& copy) {
  const storage::Status status =
      WriteFramedFile(storage_.disk(), storage_.path() + "/documents", copy);
  if (!status) {
    logging::Warn("no copy of the definitions is kept here: {}", status.error().what);
  }
}

}  // namespace server
