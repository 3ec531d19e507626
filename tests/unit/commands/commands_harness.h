// Runs handlers as a partition does: against a keyspace, with the effects recorded, and the effects
// applied to another keyspace as a follower does.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/call.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "storage/keyspace/keyspace.h"

namespace server {

using Words = std::vector<std::string>;

struct Effect {
  int database;
  Words words;
  bool operator==(const Effect&) const = default;
};

class RecordedEffects : public EffectLog {
 public:
  void Begin(const Words& running) {
    running_ = &running;
    before_ = effects_.size();
  }
  bool has_more() const { return effects_.size() > before_; }  // Since Begin.
  void LogAsIs(int database) override { effects_.push_back({database, *running_}); }
  void Log(int database, std::span<const std::string_view> command) override {
    effects_.push_back({database, Words(command.begin(), command.end())});
  }
  std::vector<Effect> Take() { return std::exchange(effects_, {}); }

 private:
  const Words* running_ = nullptr;
  size_t before_ = 0;
  std::vector<Effect> effects_;
};

class RecordedReads : public ReadGate {
 public:
  void OnRead(int, const storage::HashedKey& key) override { hashes.push_back(key.hash); }
  void OnReadAll() override { ++whole; }
  std::vector<uint64_t> hashes;
  int whole = 0;
};

class ChangesSeen : public storage::ChangeObserver {
 public:
  void OnChange(int, const storage::HashedKey&) override { any = true; }
  void OnClear(int) override { any = true; }
  bool any = false;
};

// One replica's keys. Two of them have different hash seeds, as replicas may.
class Replica {
 public:
  explicit Replica(uint64_t seed) : keyspace(seed), random(seed) {
    keyspace.set_observer(&changes);
  }

  // Runs a client's command as the leader. Returns the reply and leaves the effects in `log`.
  std::string Lead(const Words& words, int version = 2, int database = 0) {
    return Run(words, version, database, /*applying=*/false, /*may_expire=*/true);
  }
  // As a follower answers a READONLY client.
  std::string ReadStale(const Words& words) {
    return Run(words, 2, 0, /*applying=*/false, /*may_expire=*/false);
  }
  // Runs a command from a Redis master, which is applied and also logged.
  std::string Follow(const Words& words) {
    return Run(words, 2, 0, /*applying=*/true, /*may_expire=*/true);
  }
  void Apply(const std::vector<Effect>& effects) {
    for (const Effect& effect : effects) {
      std::string text;
      for (const std::string& word : effect.words) text += word + " ";
      CAPTURE(text);
      const std::string reply =
          Run(effect.words, 2, effect.database, /*applying=*/true, /*may_expire=*/false);
      CHECK_MESSAGE(!reply.starts_with("-"), reply);  // A logged effect must succeed.
      // A replica of Redis 7.0 skips what it does not know. That may cost it only field deadlines,
      // producers and the release of deleted entries.
      const Command& row = *FindCommand(effect.words[0]);
      CHECK((row.since <= "7.0.0" || row.Has(kOwnEffect) ||
             (row.Has(kNewerEffect) && row.name != "hsetex")));
    }
  }

  ChangesSeen changes;
  storage::Keyspace keyspace;
  uint64_t random;
  int64_t now_ms = 1'700'000'000'000;
  RecordedEffects log;
  RecordedReads gate;
  base::BudgetRef memory = base::kUnlimitedMemory;

 private:
  std::string Run(const Words& words, int version, int database, bool applying, bool may_expire) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    const Command* row = FindCommand(args[0]);
    if (row == nullptr) row = commands::FindPeerCommand(args[0]);
    const bool known = row != nullptr;
    REQUIRE(known);
    if (!row->subcommands.empty()) row = FindSubcommand(*row, args[1]);
    const bool runs_here = row->handler != nullptr;
    REQUIRE(runs_here);
    REQUIRE(ArityFits(*row, args.size()));

    std::string out;
    resp::Writer writer(out, version);
    log.Begin(words);
    const bool logs = !applying || may_expire;
    const Call::Environment environment = {.applying = applying,
                                           .log = logs ? &log : nullptr,
                                           .gate = applying ? nullptr : &gate,
                                           .random = logs ? &random : nullptr,
                                           .memory = memory};
    // A time of 0 exposes handlers that read the clock while applying.
    Call call(args, writer, environment,
              {.keyspace = keyspace,
               .now_ms = logs ? now_ms : 0,
               .database = database,
               .may_expire = may_expire,
               .reads = row->Has(kRead)});
    if (row->keys.first > 0) {
      call.set_first_key(keyspace.Hash(args[static_cast<size_t>(row->keys.first)]));
    }
    changes.any = false;
    row->handler(call);
    // Every change must be logged, because readers wait for its entry.
    if (logs) CHECK_MESSAGE((log.has_more() || !changes.any), words[0]);
    return out;
  }
};

// All contents of all databases, in one order whatever the hash seed.
std::vector<std::string> Dump(storage::Keyspace& keyspace);

}  // namespace server
