#include "server/node/peer_access.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "server/call/access.h"
#include "server/cluster/peer/link_proof.h"
#include "server/node/shared_passwords.h"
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

// The hashes of the passwords that admit a new node.
std::set<std::string> AdmittingHashes(const acl::Users& users, const DefinitionSet& definitions,
                                      const std::string& requirepass) {
  std::set<std::string> hashes = SharedPasswords(definitions);
  if (!requirepass.empty()) hashes.insert(acl::Sha256(requirepass));
  const bool needs_others = hashes.empty() && !MayChangeUsers(*users.default_user());
  for (const auto& [name, user] : users.all()) {
    if (name == acl::kDefaultUser ? user->enabled() : needs_others && MayChangeUsers(*user))
      for (std::string& hash : user->PasswordHashes()) hashes.insert(std::move(hash));
  }
  return hashes;
}

}  // namespace

void PeerAccess::Start(const JoinTerms& terms, bool has_cluster, const std::string& directory) {
  // The control group's log and checkpoints hold the definitions too.
  for (const char* name : {"/joined", "/documents", "/wal", "/checkpoints"})
    storage::SystemDisk().MakePrivate(directory + name, storage::Disk::IfAbsent::kSkip);
  if (settings_.discovery != DiscoveryKind::kDns) plain_key_ = terms.plain_key;
  key_ = terms.key;
  starts_protected_ = !has_cluster || !key_.empty();
  Refresh();
  for (const auto& shard : shards_) shard->peers().SetCredentials(credentials_);
}

void PeerAccess::Tick(const Registry* registry) {
  if (registry != nullptr && !credentials_.required()) starts_protected_ = false;
  const bool was_required = credentials_.required();
  if (Refresh()) {
    shards_.OnAll([all = credentials_](Shard& shard) { shard.peers().SetCredentials(all); });
    if (credentials_.required() != was_required)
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
  Inputs inputs{shards_[0].state().users, definitions_.all(), settings_.cluster_require_proof,
                starts_protected_};
  if (inputs == inputs_) return false;  // A new requirepass replaces the users.
  inputs_ = std::move(inputs);
  if (const Definition* key = inputs_.definitions->Find(kPeerKeyDefinition)) {
    key_ = key->bytes;
    protected_ = inputs_.definitions->Find(kProtectedDefinition) != nullptr;
    starts_protected_ = false;
  }
  PeerCredentials next;
  // In a cluster that has grown from one server, only CLUSTER ADMIT lets a node in.
  if (plain_key_.empty()) next.secrets = PasswordSecrets();
  guarded_ = !plain_key_.empty() || !next.secrets.empty();
  if (!key_.empty()) next.secrets.insert(next.secrets.begin(), key_);
  if (next.secrets.size() > kPeerSecretsMax) next.secrets.resize(kPeerSecretsMax);
  if (settings_.cluster_require_proof) {
    // A node that has just started does not apply the users in its definitions yet.
    const bool may_be_guarded = guarded_ || !definitions_.known();
    const bool required =
        may_be_guarded && !next.secrets.empty() && (protected_ || starts_protected_);
    next.proofs = required ? PeerProofs::kRequired : PeerProofs::kOffered;
  }
  if (!next.required()) next.plain_key = plain_key_;
  next.may_join_unprotected = key_.empty();
  return std::exchange(credentials_, next) != next;
}

// ACL LIST and backups show the hashes. So a member accepts a hash only for a password that it does
// not have itself. A new node cannot know which those are, and offers both forms.
std::vector<std::string> PeerAccess::PasswordSecrets() {
  std::set<std::string> hashes =
      AdmittingHashes(*inputs_.users, *inputs_.definitions, settings_.requirepass);
  std::vector<std::string> secrets;
  if (!settings_.requirepass.empty()) {
    if (std::exchange(password_, settings_.requirepass) != settings_.requirepass)
      stretched_password_ = acl::StretchPassword(password_, "loomcache peer links");
    secrets.push_back(stretched_password_);
    if (!key_.empty()) hashes.erase(acl::Sha256(password_));
  }
  secrets.insert(secrets.end(), hashes.begin(), hashes.end());
  return secrets;
}

// A running cluster requires the key only once every member has stored it. Otherwise a member could
// be shut out. The members of a new cluster have already proved a secret to each other.
std::vector<DefinitionChange> PeerAccess::NextStep(const Registry& registry) const {
  std::vector<DefinitionChange> step;
  if (!settings_.cluster_require_proof) {
    if (protected_) step.push_back({kProtectedDefinition, std::nullopt});
    return step;
  }
  if (protected_ || !guarded_) return step;
  const Definition* key = inputs_.definitions->Find(kPeerKeyDefinition);
  if (!starts_protected_ && !AllCanProve(registry, key != nullptr ? key->revision : 0)) return step;
  if (key == nullptr) step.push_back({kPeerKeyDefinition, key_.empty() ? NewNonce() : key_});
  if (key != nullptr || starts_protected_) step.push_back({kProtectedDefinition, "1"});
  return step;
}

bool PeerAccess::AllCanProve(const Registry& registry, uint64_t revision) const {
  Shard& home = shards_[0];
  return std::ranges::all_of(registry.nodes, [&](const RegistryNode& node) {
    if (node.state == RegistryNode::State::kRemoved || node.id() == home.state().topology->self)
      return true;
    const auto member = members_.find(node.id());
    return member != members_.end() && home.peers().connected(node.id()) &&
           member->second.proofs != PeerProofs::kNone && member->second.definitions >= revision;
  });
}

void PeerAccess::OnAccepted(const Announcement& peer, bool is_member) {
  if (!peer.cluster.empty() && peer.proofs != PeerProofs::kRequired) starts_protected_ = false;
  if (is_member) members_[*NodeIdOf(peer.node)] = {peer.proofs, peer.definitions};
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
  if (what == Unproven::kPeerWithoutProofs) {
    text +=
        " is refused: it gives no proof: it runs version 0.2.0 or older, or has "
        "'cluster-require-proof no'";
  } else if (what != Unproven::kPeer) {
    text += " refuses this node: set the cluster's 'requirepass' here, or use 'cluster-join'";
  } else if (plain_key_.empty()) {
    text += " is refused: it does not know the cluster's password";
  } else {
    text += " is refused: it has not asked with cluster-join";
  }
  if (warnings_.IsNew(text, now_ms)) logging::Warn("{}", text);
}

JoinTerms PeerAccess::KeysForNewNode() const {
  JoinTerms terms;
  terms.plain_key = plain_key_;
  if (credentials_.required()) terms.key = key_;
  return terms;
}

bool PeerAccess::IsShutOut() const { return shards_[0].monotonic_ms() < shut_out_until_ms_; }

bool PeerAccess::IsUnprotected() const {
  if (!inputs_.users || credentials_.required() || settings_.tls_cluster) return false;
  return guarded_ || NeedsPassword(*inputs_.users);
}

}  // namespace server
