#include "server/families/search/broadcast.h"

#include "base/field_codec.h"
#include "server/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/catalog.h"
#include "server/platform/acl/sha256.h"

namespace server::search {
namespace {

constexpr int64_t kBroadcastMs = 10'000;

struct BroadcastNote {
  std::string digest;
  uint64_t node = 0;  // It refuses a repetition, so that a second broadcast fails as in Redis.
  int64_t time_ms = 0;
  uint64_t revision = 0;  // See RevisionOfName.

  static auto Fields(auto& self) {
    return std::tie(self.digest, self.node, self.time_ms, self.revision);
  }
};

bool MayBroadcast(const SessionCall& call) {
  return call.sees_cluster() && call.session.info.library_name.starts_with("jedis");
}

std::string DigestOfCall(const SessionCall& call) {
  std::string digest = acl::Sha256(call.session.login.user);
  for (const std::string_view word : call.args) digest = acl::Sha256(digest + acl::Sha256(word));
  return digest;
}

std::string NoteEntry(const std::string& digest) { return "broadcast/" + digest.substr(0, 2); }

// It changes with the index or alias, and is 0 without one.
uint64_t RevisionOfName(const DefinitionSet& all, std::string_view name) {
  const Definition* alias = all.Find(AliasEntry(name));
  const std::optional<IndexDefinition> index = FindIndex(all, name);
  return std::max(alias != nullptr ? alias->revision : 0, index ? index->revision : 0);
}

}  // namespace

bool IsRepeatedBroadcast(const SessionCall& call) {
  if (!MayBroadcast(call)) return false;
  const ShardState& state = call.node.state;
  const DefinitionsPtr all = state.counters.definitions.Get();
  const std::string digest = DigestOfCall(call);
  const Definition* entry = all->Find(NoteEntry(digest));
  if (entry == nullptr) return false;
  const auto note = base::DecodeKnownFields<BroadcastNote>(entry->bytes);
  return note && note->digest == digest && note->node != state.topology->self &&
         state.time.wall_ms - kBroadcastMs < note->time_ms &&
         note->revision == RevisionOfName(*all, call.args[1]);
}

std::function<void(std::string reply)> DeferBroadcast(SessionCall& call) {
  if (!MayBroadcast(call)) return call.session.Defer();
  return [&node = call.node, digest = DigestOfCall(call), name = std::string(call.args[1]),
          answer = call.session.Defer()](const std::string& reply) {
    if (Outcome::Replied(reply).is_error()) return answer(reply);
    const auto edit = [=, self = node.state.topology->self, now_ms = node.state.time.wall_ms](
                          const DefinitionSet& present) -> DefinitionChanges {
      const BroadcastNote note{digest, self, now_ms, RevisionOfName(present, name)};
      return std::vector<DefinitionChange>{{NoteEntry(digest), base::EncodeFields(note)}};
    };
    node.config.ChangeDefinitions(edit, [=](const std::string& /*error*/) { answer(reply); });
  };
}

}  // namespace server::search
