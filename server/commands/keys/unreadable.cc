#include "server/commands/keys/unreadable.h"

#include <memory>
#include <string>
#include <vector>

#include "base/parse_number.h"
#include "server/api/scatter.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/call.h"
#include "server/call/peer_commands.h"
#include "server/commands/session/session_call.h"
#include "server/platform/acl/user.h"

namespace server::commands {
namespace {

struct UnreadableKey {
  int database = 0;
  std::string name;
  static auto Fields(auto& self) { return std::tie(self.database, self.name); }
};

// Omits the keys that a peer may still supply.
std::vector<UnreadableKey> FindUnreadable(Call& call) {
  constexpr size_t kBytesMax = 1 << 20;
  const size_t count_max = base::ParseNumber<size_t>(call.args[1]).value_or(0);
  call.ReadsWholeKeyspace();
  std::vector<UnreadableKey> keys;
  size_t bytes = 0;
  for (const int index : call.keyspace().databases_in_use()) {
    const storage::Database& database = call.keyspace().database(index);
    for (const std::string& name : database.unreadable_keys()) {
      if (keys.size() == count_max || bytes > kBytesMax) return keys;
      if (call.keyspace().IsForeign(name) ||
          !database.Find(call.Hash(name))->location().is_unreadable)
        continue;
      keys.push_back({index, name});
      bytes += name.size();
    }
  }
  return keys;
}

class UnreadableWalk final : public Scatter<std::vector<UnreadableKey>> {
 public:
  UnreadableWalk(SessionCall& call, const Command& step)
      : Scatter(call.node, {.tries_max = 3, .pause_ms = 1}), step_(step) {}

 private:
  static constexpr size_t kListedMax = 10'000;
  static constexpr size_t kDeletedAtOnce = 512;

  std::vector<uint32_t> Begin() override {
    listed_.clear();
    return AllPartitions();
  }

  Deferred Ask(const Step& step) override {
    PartitionCall call =
        PeerCallOf(step_, std::to_string(step_.Has(kWrite) ? kDeletedAtOnce : kListedMax));
    SetCaller(call, {.forwards = true}, /*may_span=*/false);
    return Wrap(step, std::move(call));
  }

  Next Take(const Step& /*step*/, std::vector<UnreadableKey> keys) override {
    if (step_.Has(kWrite) && !keys.empty()) {
      deleted_ += std::ssize(keys);
      RenewDeadline();
      return std::monostate();
    }
    keys.resize(std::min(keys.size(), kListedMax - listed_.size()));
    listed_.insert(listed_.end(), keys.begin(), keys.end());
    return std::nullopt;
  }

  void EndRound() override {
    std::string reply;
    resp::Writer writer(reply, 2);
    if (step_.Has(kWrite)) {
      writer.Integer(deleted_);
    } else {
      writer.Array(listed_.size());
    }
    for (const UnreadableKey& key : listed_) {
      writer.Array(2);
      writer.Integer(key.database);
      writer.Bulk(key.name);
    }
    Answer(Outcome::Replied(std::move(reply)));
  }

  const Command& step_;
  std::vector<UnreadableKey> listed_;
  int64_t deleted_ = 0;
};

void StartWalk(SessionCall& call, const Command& step) {
  const auto& user = call.session.login.rights;
  if (user && !user->all_keys())
    return call.reply.Error("NOPERM This command needs access to all keys");
  std::make_shared<UnreadableWalk>(call, step)->Run(call.session.DeferOutcome());
}

}  // namespace

void ListUnreadable(Call& call) { call.reply.Bulk(base::EncodeFields(FindUnreadable(call))); }

void DeleteUnreadable(Call& call) {
  const std::vector<UnreadableKey> keys = FindUnreadable(call);
  for (const UnreadableKey& key : keys) {
    call.db(key.database).Delete(call.Hash(key.name));
    const std::string_view effect[] = {"del", key.name};
    call.LogEffectIn(key.database, effect);
    call.Notify(KeyEvent::kGeneric, "del", key.name, key.database);
  }
  call.reply.Bulk(base::EncodeFields(keys));
}

void UnreadableKeys(SessionCall& call) { StartWalk(call, kListUnreadable); }

void UnreadableDelete(SessionCall& call) { StartWalk(call, kDeleteUnreadable); }

}  // namespace server::commands
