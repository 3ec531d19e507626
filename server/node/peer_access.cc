#include "server/node/peer_access.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "server/call/access.h"
#include "server/call/protocol_version.h"
#include "server/cluster/peer/link_proof.h"
#include "server/commands/setting_definitions.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"
#include "storage/disk/file.h"

namespace server {
namespace {

constexpr char kPeerKeyDefinition[] = "peers/key";
constexpr char kProtectedDefinition[] = "peers/protected";
constexpr uint64_t kShutOutMs = 5000;  // A refused link is dialled again well within this time.

bool MayChangeUsers(const acl::User& user) {
  const std::string_view args[] = {"acl", "setuser", "name"};
  return user.enabled() && CheckAccess(user, *CommandOf(args), args).denied == acl::Denied::kNo;
}

using Hashes = std::set<std::string>;

// Those of `default` if it is an administrator, and otherwise those of all administrators.
Hashes AdministratorHashes(const acl::Users& users) {
  const acl::UserPtr& usual = users.default_user();
  const auto candidates =
      MayChangeUsers(*usual) ? acl::Users::ByName{{usual->name(), usual}} : users.all();
  Hashes hashes;
  for (const auto& [name, user] : candidates) {
    if (!MayChangeUsers(*user)) continue;
    for (std::string& hash : user->PasswordHashes()) hashes.insert(std::move(hash));
  }
  return hashes;
}

// A new node cannot know which of its passwords the cluster accepts, so it offers all of them.
Hashes OfferedHashes(const acl::Users& users) {
  Hashes hashes = AdministratorHashes(users);
  if (!users.default_user()->enabled()) return hashes;
  for (std::string& hash : users.default_user()->PasswordHashes()) hashes.insert(std::move(hash));
  return hashes;
}

// A node gets all data, so the password of a restricted user admits none. Without any
// administrator, the password of `default` is the strongest that the cluster has.
Hashes AdmittingHashes(const acl::Users& users) {
  Hashes administrators = AdministratorHashes(users);
  return administrators.empty() ? OfferedHashes(users) : administrators;
}

bool MayConfigureDefaultUser(const Settings& settings) {
  return !settings.aclfile.empty() || std::ranges::any_of(settings.users, [](const auto& line) {
    return line[0] == acl::kDefaultUser;
  });
}

}  // namespace

void PeerAccess::Start(const JoinTerms& terms, bool has_cluster, const std::string& directory) {
  // The control group's log and checkpoints hold the definitions too.
  for (const char* name : {"/joined", "/documents", "/wal", "/checkpoints"})
    storage::SystemDisk().MakePrivate(directory + name, storage::Disk::IfAbsent::kSkip);
  // Pods that find each other through DNS prove the password, however their cluster began.
  if (settings_.discovery != DiscoveryKind::kDns) terms_ = terms;
  key_ = terms.key;
  // If an earlier release has grown the cluster, its other members may know only the first key.
  const bool all_know_key = !key_.empty() && (!has_cluster || terms_.first_key.empty());
  starts_protected_ = all_know_key || (!has_cluster && !terms_.has_grown);
  Refresh();
  for (const auto& shard : shards_) shard->peers().SetCredentials(credentials_);
}

void PeerAccess::Tick(const Registry* registry) {
  if (registry != nullptr && !credentials_.required) starts_protected_ = false;
  const bool was_required = credentials_.required;
  if (Refresh()) {
    shards_.OnAll([all = credentials_](Shard& shard) { shard.peers().SetCredentials(all); });
    if (credentials_.required != was_required)
      logging::Info("the cluster port requires {} proof from now on", was_required ? "no" : "a");
  }
  if (registry == nullptr || !definitions_.known() || changing_) return;
  if (registry->IsRemoved(shards_[0].state().topology->self)) return;
  std::vector<DefinitionChange> step = NextStep(*registry);
  if (step.empty()) return;
  changing_ = true;
  definitions_.Change(
      [changes = std::move(step),
       revision = definitions_.revision()](const DefinitionSet& present) -> DefinitionChanges {
        return present.revision == revision ? changes : std::vector<DefinitionChange>();
      },
      [this](const std::string& /*error*/) { changing_ = false; });  // A later tick tries again.
}

bool PeerAccess::Refresh() {
  Inputs inputs{shards_[0].state().users, definitions_.all(),        starts_protected_,
                definitions_.known(),     settings_.cluster_secrets, settings_.requirepass};
  if (inputs == inputs_) return false;
  inputs_ = std::move(inputs);
  if (const Definition* key = inputs_.definitions->Find(kPeerKeyDefinition)) {
    key_ = key->bytes;
    protected_ = inputs_.definitions->Find(kProtectedDefinition) != nullptr;
    starts_protected_ = false;
  }
  PeerCredentials next;
  for (const std::string& secret : settings_.cluster_secrets)
    next.secrets.push_back(Stretched(secret));
  const bool has_only_secrets =
      !next.secrets.empty() &&
      commands::OutcomeOfVotes(*inputs_.definitions, commands::kHasSecretTopic).value_or(false);
  if (has_only_secrets && !has_only_secrets_)
    logging::Info("only cluster-secret opens a link from now on");
  has_only_secrets_ = has_only_secrets;
  // In a cluster that has grown from one server, no password lets a node in.
  if (!terms_.has_grown && !has_only_secrets)
    std::ranges::move(PasswordSecrets(), std::back_inserter(next.secrets));
  guarded_ = terms_.has_grown || !next.secrets.empty() ||
             (!settings_.requirepass.empty() && NeedsPassword(*inputs_.users));
  if (!key_.empty() && !has_only_secrets) next.secrets.insert(next.secrets.begin(), key_);
  if (AcceptsFirstKey() && !has_only_secrets) next.secrets.push_back(terms_.first_key);
  if (next.secrets.size() > kPeerSecretsMax) next.secrets.resize(kPeerSecretsMax);
  // A node that has just started does not apply the users in its definitions yet.
  const bool may_be_guarded = guarded_ || !definitions_.known();
  next.required = terms_.has_grown ||
                  (may_be_guarded && !next.secrets.empty() && (protected_ || starts_protected_));
  next.may_join_unprotected = key_.empty() && !terms_.has_grown;
  return std::exchange(credentials_, next) != next;
}

// Earlier releases have sent the first key in the clear, so it serves only to agree on a new one. A
// node that has the new one must first see in the definitions that the others may lack it.
bool PeerAccess::AcceptsFirstKey() const {
  if (terms_.first_key.empty() || starts_protected_ || protected_) return false;
  return terms_.key.empty() || inputs_.knows_definitions || inputs_.definitions->revision != 0;
}

// ACL LIST and backups show the hashes. So a member accepts a hash only for a password that it does
// not have itself. A new node cannot know which those are, and offers both forms.
std::vector<std::string> PeerAccess::PasswordSecrets() {
  // Until then, the users of a member are those of its copy, which may be outdated.
  if (!key_.empty() && !definitions_.known()) return {};
  const std::string own = acl::Sha256(settings_.requirepass);
  Hashes hashes = key_.empty() ? OfferedHashes(*inputs_.users) : AdmittingHashes(*inputs_.users);
  // Where no user's password admits a node, a requirepass beside the users is only for the links.
  const bool is_for_links = hashes.empty() && MayConfigureDefaultUser(settings_);
  if (!settings_.requirepass.empty() && (key_.empty() || is_for_links)) hashes.insert(own);
  std::vector<std::string> secrets;
  if (!settings_.requirepass.empty() && hashes.contains(own)) {
    secrets.push_back(Stretched(settings_.requirepass));
    if (!key_.empty()) hashes.erase(own);
  }
  secrets.insert(secrets.end(), hashes.begin(), hashes.end());
  return secrets;
}

// Stretching is slow on purpose, so the results are kept.
std::string PeerAccess::Stretched(const std::string& password) {
  if (stretched_.size() > kPeerSecretsMax) stretched_.clear();
  std::string& stretched = stretched_[password];
  if (stretched.empty()) stretched = acl::StretchPassword(password, "loomcache peer links");
  return stretched;
}

// A running cluster requires the key only once every member has stored it. Otherwise a member could
// be shut out. The members of a new cluster have already proved a secret to each other.
std::vector<DefinitionChange> PeerAccess::NextStep(const Registry& registry) const {
  std::vector<DefinitionChange> step;
  if (protected_ || !guarded_) return step;
  const Definition* key = inputs_.definitions->Find(kPeerKeyDefinition);
  if (!starts_protected_ && !AllHaveKey(registry, key != nullptr ? key->revision : 0)) return step;
  if (key == nullptr) step.push_back({kPeerKeyDefinition, key_.empty() ? NewNonce() : key_});
  if (key != nullptr || starts_protected_) step.push_back({kProtectedDefinition, "1"});
  return step;
}

bool PeerAccess::AllHaveKey(const Registry& registry, uint64_t revision) const {
  Shard& home = shards_[0];
  // A member of 0.4.0 takes these steps itself, or is set to undo them.
  if (home.state().topology->protocol_version <= kProtocolOf040) return false;
  return std::ranges::all_of(registry.nodes, [&](const RegistryNode& node) {
    if (node.state == RegistryNode::State::kRemoved || node.id() == home.state().topology->self)
      return true;
    const auto announced = revisions_.find(node.id());
    return announced != revisions_.end() && home.peers().connected(node.id()) &&
           announced->second >= revision;
  });
}

void PeerAccess::OnAccepted(const Announcement& peer, bool is_member) {
  if (!peer.cluster.empty() && !peer.requires_proof) starts_protected_ = false;
  if (is_member) revisions_[*NodeIdOf(peer.node)] = peer.definitions;
}

void PeerAccess::OnIncompatible(const Announcement& peer, const std::string& host,
                                const std::string& why) {
  const uint64_t now_ms = shards_[0].monotonic_ms();
  if (!peer.cluster.empty()) shut_out_until_ms_ = now_ms + kShutOutMs;
  if (warnings_.IsNew(peer.node + why, now_ms))
    logging::Warn("node {} at {}:{} is refused: {}", peer.node, host,
                  peer.port != 0 ? peer.port : peer.tls_port, why);
}

void PeerAccess::OnUnproven(Unproven what, const std::string& host) {
  const uint64_t now_ms = shards_[0].monotonic_ms();
  if (what == Unproven::kThisNodeToMember) shut_out_until_ms_ = now_ms + kShutOutMs;
  std::string text = "a node at " + host;
  if (what != Unproven::kPeer) {
    text +=
        " refuses this node: set the cluster's 'requirepass' or 'cluster-secret' here, or use "
        "'cluster-join'";
  } else if (!settings_.cluster_secrets.empty()) {
    text += " is refused: it does not know the cluster-secret";
  } else if (!terms_.has_grown) {
    text += " is refused: it does not know the cluster's password";
  } else {
    text += " is refused: it has not asked with cluster-join";
  }
  if (warnings_.IsNew(text, now_ms)) logging::Warn("{}", text);
}

JoinTerms PeerAccess::KeysForNewNode() const {
  JoinTerms terms;
  terms.has_grown = terms_.has_grown;
  terms.first_key = terms_.first_key;
  const bool may_be_only_mine =
      AcceptsFirstKey() && inputs_.definitions->Find(kPeerKeyDefinition) == nullptr;
  if (credentials_.required && !may_be_only_mine) terms.key = key_;
  return terms;
}

bool PeerAccess::IsShutOut() const { return shards_[0].monotonic_ms() < shut_out_until_ms_; }

bool PeerAccess::IsUnprotected() const {
  if (!inputs_.users || credentials_.required || settings_.tls_cluster) return false;
  return guarded_ || NeedsPassword(*inputs_.users);
}

}  // namespace server
