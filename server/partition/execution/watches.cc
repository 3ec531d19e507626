#include "server/partition/execution/watches.h"

#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "base/field_codec.h"
#include "server/partition/execution/receipts.h"

namespace server {
namespace {

constexpr std::string_view kWatchHandoverKey = "watches-handover";
static_assert(kWatchHandoverKey.size() == sizeof(ReceiptKey));

struct WatchHandover {
  raft::NodeId successor = raft::kNobody;
  std::vector<WatchToken> owned = {};
  std::vector<WatchToken> unowned = {};

  static auto Fields(auto& self) { return std::tie(self.successor, self.owned, self.unowned); }
};

}  // namespace

void Watches::Watch(int database, std::string_view key, std::shared_ptr<WatchState> watcher) {
  execution_.ExpireIfDue(database, key);
  list_.Add(database, key, std::move(watcher));
}

uint64_t Watches::WatchRemotely(int database, std::string_view key, bool owned) {
  auto state = std::make_shared<WatchState>();
  Watch(database, key, state);
  return remote_.Add(std::move(state), owned);
}

bool Watches::IsUnchanged(int database, std::string_view key, uint64_t token) {
  const bool has_expired = execution_.ExpireIfDue(database, key);
  return remote_.IsUnchanged(token) && !has_expired;
}

std::vector<WatchToken> Watches::ListUnchanged(const discovery::KeySet& keys) const {
  constexpr size_t kBytesMax = 1 << 20;
  std::vector<WatchToken> watches;
  size_t bytes = 0;
  // Any broken link disowns all watches, so the unowned ones may have clients too.
  for (const bool owned : {true, false}) {
    list_.ForEach([&](int database, std::string_view key, const WatchState& state) {
      if (state.token == 0 || remote_.IsOwned(state.token) != owned) return;
      if (!keys.ContainsKey(key)) return;
      bytes += key.size() + sizeof(WatchToken);
      if (bytes <= kBytesMax) watches.push_back({database, std::string(key), state.token});
    });
  }
  return watches;
}

void Watches::Adopt(const discovery::KeySet& keys, const std::vector<WatchToken>& watches) {
  list_.ChangedIf([&keys](std::string_view key) { return keys.ContainsKey(key); });
  Continue(watches, /*owned=*/true);
}

void Watches::Continue(const std::vector<WatchToken>& watches, bool owned) {
  for (const WatchToken& watch : watches) {
    auto state = std::make_shared<WatchState>();
    state->token = watch.token;
    list_.Add(watch.database, watch.key, state);
    remote_.Adopt(std::move(state), owned);
  }
}

// The effect is
//   exists | kWatchHandoverKey | WatchHandover
// It has the shape of a receipt, so it changes no key, and other readers of the log skip it.
void Watches::LogHandover(raft::NodeId successor, OpenEntry& entry) const {
  constexpr size_t kBytesMax = 4 << 20;
  WatchHandover handover{.successor = successor};
  size_t bytes = 0;
  list_.ForEach([&](int database, std::string_view key, const WatchState& state) {
    if (state.token == 0) return;
    // Until their last chunk, the keys of arriving slots change without notice to watches.
    if (state_.keyspace().IsForeign(key) && !state_.slot_record().complete) return;
    bytes += key.size() + sizeof(WatchToken);
    auto& watches = remote_.IsOwned(state.token) ? handover.owned : handover.unowned;
    if (bytes <= kBytesMax) watches.push_back({database, std::string(key), state.token});
  });
  if (bytes == 0) return;
  const std::string encoded = base::EncodeFields(handover);
  const std::string_view effect[] = {"exists", kWatchHandoverKey, encoded};
  entry.Add(/*database=*/0, effect);
}

// The keys were unchanged up to this entry, and the successor applies every later one. So it misses
// no change, even if the transfer fails and the old leader goes on writing.
bool Watches::ApplyHandover(std::span<const std::string_view> effect, raft::Term term) {
  if (!IsReceipt(effect) || effect[1] != kWatchHandoverKey) return false;
  const std::optional<WatchHandover> handover = base::DecodeFields<WatchHandover>(effect[2]);
  if (!handover || handover->successor != state_.core().id()) return true;
  handover_term_ = term;
  if (!IsTakingOver()) return true;
  list_.AllChanged();  // Drops the watches of a failed transfer.
  Continue(handover->owned, /*owned=*/true);
  Continue(handover->unowned, /*owned=*/false);
  return true;
}

bool Watches::IsTakingOver() const {
  const bool follows = state_.core().role() == raft::Role::kFollower;
  return handover_term_ != 0 && state_.term() == handover_term_ + (follows ? 0 : 1);
}

void Watches::OnNotServing() {
  if (!IsTakingOver()) list_.AllChanged();
}

}  // namespace server
