#include "server/node/shared_settings.h"

#include <set>
#include <vector>

#include "server/commands/setting_definitions.h"
#include "server/node/live_config.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

// Every node keeps all definitions in memory, and writes them out at each change.
constexpr size_t kValueBytesMax = 64 << 10;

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
  if (!definitions_) start_revision_ = all->revision;
  definitions_ = all;
  Apply(*all);
}

// Only values that have changed are applied, so a value from CONFIG SETLOCAL stays until then.
void SharedSettings::Apply(const DefinitionSet& definitions) {
  const commands::SharedValues values = commands::SharedValuesIn(definitions);
  LiveConfig::SharedChanges changes;
  for (const auto& [name, revision] : seen_) {
    if (!values.contains(name)) changes[name] = std::nullopt;
  }
  std::erase_if(seen_, [&](const auto& each) { return changes.contains(each.first); });
  const SettingValues configured = config_.Configured();
  for (const auto& [name, shared] : values) {
    if (std::exchange(seen_[name], shared.revision) == shared.revision) continue;
    const bool applies =
        shared.revision > start_revision_ || commands::Overrides(shared, name, configured);
    changes[name] = applies ? std::optional(shared.value) : std::nullopt;
    const auto own = configured.find(name);
    if (own == configured.end() || own->second == shared.value) continue;
    logging::Warn("setting {} uses the {} value: shared='{}' configured='{}'", name,
                  applies ? "shared" : "newer, configured", shared.value, own->second);
  }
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
  if (settings.forwards() || !seen_.empty())
    changes = commands::RecordConfigured(present, node, config_.Configured(), members.all);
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
void SharedSettings::Set(const ConfigApi::Pairs& pairs, const Done& done) {
  ConfigApi::Pairs shared;
  ConfigApi::Pairs local;
  for (const auto& pair : pairs) (IsSharedSetting(pair.first) ? shared : local).push_back(pair);
  if (shared.empty()) {
    const auto set = config_.Set(local);
    return done(set ? "" : set.error());
  }
  if (const auto tried = config_.Try(pairs); !tried) return done(tried.error());
  change_(
      [this, shared](const DefinitionSet& present) -> DefinitionChanges {
        // A value may build on the one before, as that of client-output-buffer-limit does.
        const auto values = config_.Try(shared);
        if (!values) return tl::unexpected(values.error());
        for (const auto& [name, value] : *values) {
          if (value.size() > kValueBytesMax)
            return tl::unexpected(ConfigSetError(name, "the value is too long to be shared"));
        }
        return commands::ShareValues(present, *values, config_.Configured());
      },
      [this, local, done](const std::string& error) {
        if (!error.empty() || local.empty()) return done(error);
        const auto set = config_.Set(local);
        done(set ? "" : set.error() + " The shared settings have been changed.");
      });
}

}  // namespace server
