#include "server/node/shared_settings.h"

#include <set>
#include <vector>

#include "server/commands/file_records.h"
#include "server/commands/setting_definitions.h"
#include "server/node/live_config.h"
#include "server/node/node_users.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/config/machine_settings.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

// Every node keeps all definitions in memory, and writes them out at each change.
constexpr size_t kValueBytesMax = 64 << 10;

// When a file last stated what this node's configuration says about the setting.
uint64_t StatedRevision(const DefinitionSet& definitions, const std::string& name,
                        const SettingValues& configured) {
  const auto own = configured.find(name);
  const std::string digest = own != configured.end() ? commands::DigestOfEntry(own->second)
                                                     : std::string(commands::kAbsentDigest);
  return commands::RevisionOfVersion(definitions, std::string(commands::kSettingDefinitions) + name,
                                     digest);
}

}  // namespace

std::string DigitsOfSecret(const Settings& settings) {
  if (settings.cluster_secrets.empty()) return {};
  return acl::Sha256(settings.cluster_secrets[0]).substr(0, 4);
}

SharedSettings::Members::Members(const Registry& registry) {
  for (const RegistryNode& node : registry.nodes) {
    if (node.state == RegistryNode::State::kRemoved) continue;
    all.insert(node.name);
    if (node.state != RegistryNode::State::kDead) alive.insert(node.name);
  }
}

void SharedSettings::OnDefinitions(const DefinitionsPtr& all) {
  definitions_ = all;
  Apply(*all);
}

// Only values that have changed are applied, so a value from CONFIG SETLOCAL stays until then.
void SharedSettings::Apply(const DefinitionSet& definitions) {
  const SettingValues configured = config_.Configured();
  LiveConfig::SharedChanges changes;
  auto before = std::exchange(adopted_, {});
  for (const auto& [name, shared] : commands::SharedValuesIn(definitions)) {
    if (DescribesMachine(name) && StatedRevision(definitions, name, configured) > shared.revision)
      continue;
    adopted_[name] = {shared.value, shared.revision};
    const auto earlier = before.extract(name);
    if (earlier && earlier.mapped() == adopted_[name]) continue;
    changes[name] = shared.value;
    const auto own = configured.find(name);
    if (own == configured.end() || own->second == shared.value) continue;
    logging::Warn("setting {} uses the shared value: shared='{}' configured='{}'", name,
                  shared.value, own->second);
  }
  for (const auto& [name, value] : before) changes[name] = std::nullopt;
  if (!changes.empty()) config_.Adopt(changes);
  FollowProfile(definitions);
}

// A leader evicts for all replicas, so one node with `profile cache` would empty a store.
void SharedSettings::FollowProfile(const DefinitionSet& definitions) {
  const bool is_cache = config_.settings().profile == Profile::kCache;
  const bool in_cache =
      commands::OutcomeOfVotes(definitions, commands::kIsCacheTopic).value_or(is_cache);
  if (has_other_profile_ == (in_cache != is_cache)) return;
  has_other_profile_ = in_cache != is_cache;
  config_.FollowProfile(in_cache ? Profile::kCache : Profile::kStore);
  if (has_other_profile_)
    logging::Warn("the cluster stays a {} until all its nodes have this node's profile",
                  in_cache ? "cache" : "store");
}

std::vector<DefinitionChange> SharedSettings::Records(const DefinitionSet& present,
                                                      const std::string& node,
                                                      const Members& members) const {
  const Settings& settings = config_.settings();
  std::vector<DefinitionChange> changes;
  const auto record = [&](const commands::Vote& vote, const std::set<std::string>& voters) {
    if (voters.contains(node))
      std::ranges::move(commands::RecordVote(present, vote, voters), std::back_inserter(changes));
  };
  record({commands::kIsCacheTopic, node, settings.profile == Profile::kCache}, members.alive);
  // The digits keep a mistyped secret from replacing the key.
  record({commands::kHasSecretTopic, node, !settings.cluster_secrets.empty(),
          DigitsOfSecret(settings)},
         members.all);
  return changes;
}

void SharedSettings::Record(const std::string& node, const Registry& registry) {
  if (!definitions_ || recording_) return;
  const Inputs inputs{definitions_->revision, registry.revision, config_.changes()};
  if (recorded_at_ == inputs) return;
  const auto edit = [this, node, members = Members(registry)](const DefinitionSet& present) {
    return Records(present, node, members);
  };
  if (!registry.IsMember(node) || edit(*definitions_).empty()) {
    recorded_at_ = inputs;
    return;
  }
  recording_ = true;
  change_(edit, [this](const std::string& error) {
    recording_ = false;
    if (!error.empty()) logging::Debug("other nodes do not know the settings yet: {}", error);
  });
}

// The local pairs are tried first and applied last, because a committed change cannot be undone.
void SharedSettings::Set(const ConfigApi::Pairs& pairs, bool whole_cluster, const Done& done) {
  ConfigApi::Pairs shared;
  ConfigApi::Pairs local;
  for (const auto& pair : pairs)
    (whole_cluster && IsSharedSetting(pair.first) ? shared : local).push_back(pair);
  const std::optional<std::string> password = commands::PasswordIn(pairs);
  const auto set_password = [password](acl::Users& users) {
    if (password) users.SetDefaultPassword(*password);
    return std::string();
  };
  if (shared.empty() && !(password && config_.settings().cluster_enabled)) {
    const auto set = config_.Set(local);
    if (set && password) return users_.Change(set_password, done);
    return done(set ? "" : set.error());
  }
  if (const auto tried = config_.Try(pairs); !tried) return done(tried.error());
  change_(
      [this, shared, set_password](const DefinitionSet& present) -> DefinitionChanges {
        DefinitionChanges changes = users_.Edited(present, set_password);
        if (shared.empty() || !changes) return changes;
        // A value may build on the one before, as that of client-output-buffer-limit does.
        const auto values = config_.Try(shared);
        if (!values) return std::unexpected(values.error());
        for (const auto& [name, value] : *values) {
          if (value.size() > kValueBytesMax)
            return std::unexpected(ConfigSetError(name, "the value is too long to be shared"));
          changes->push_back(commands::ShareValue(name, value));
        }
        return changes;
      },
      [this, local, done](const std::string& error) {
        if (!error.empty() || local.empty()) return done(error);
        const auto set = config_.Set(local);
        done(set ? "" : set.error() + " The shared settings have been changed.");
      });
}

}  // namespace server
