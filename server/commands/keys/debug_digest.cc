#include "server/commands/keys/debug_digest.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/little_endian.h"
#include "base/text.h"
#include "discovery/partition_map.h"
#include "server/api/scatter.h"
#include "server/call/call.h"
#include "server/call/cold_values.h"
#include "server/call/numbers.h"
#include "server/call/peer_commands.h"
#include "server/call/sha1.h"
#include "server/partition/execution/partition.h"
#include "server/partition/execution/partition_call.h"
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/types/family_value.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

// Redis 7.0, debug.c: xorDigest for unordered data, and mixDigest for ordered data.
void Xor(Sha1Digest& digest, const Sha1Digest& other) {
  for (size_t i = 0; i < digest.size(); ++i) digest[i] ^= other[i];
}
void XorIn(Sha1Digest& digest, std::string_view bytes) { Xor(digest, Sha1(bytes)); }
std::string_view BytesOf(const Sha1Digest& digest) {
  return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}
void MixIn(Sha1Digest& digest, std::string_view bytes) {
  XorIn(digest, bytes);
  digest = Sha1(BytesOf(digest));
}
void MixIn(Sha1Digest& digest, uint32_t number) {
  const char bytes[] = {static_cast<char>(number >> 24), static_cast<char>(number >> 16),
                        static_cast<char>(number >> 8), static_cast<char>(number)};
  MixIn(digest, {bytes, sizeof bytes});
}

// FamilyValue::Digest would hold the whole text of a JSON document.
void MixIn(Sha1Digest& digest, const storage::FamilyValue& value) {
  const auto view = value.Freeze(storage::FamilyView::Kind::kDigest);
  const auto produce = [&view](AddPiece add) {
    while (!view->Next(add)) continue;
  };
  if (!view->is_one_piece()) return produce([&](std::string_view piece) { MixIn(digest, piece); });
  Xor(digest, Sha1OfPieces(produce));
  digest = Sha1(BytesOf(digest));
}

// xorObjectDigest.
void AddValue(Sha1Digest& digest, const storage::Item& item) {
  MixIn(digest, static_cast<uint32_t>(item.type()));
  const auto pair = [&](std::string_view first, std::string_view second) {
    Sha1Digest own = {};
    MixIn(own, first);
    MixIn(own, second);
    XorIn(digest, BytesOf(own));
  };
  switch (item.type()) {
    case storage::Type::kString:
      MixIn(digest, item.string());
      break;
    case storage::Type::kList:
      item.list().ForRange(0, item.value_size() - 1,
                           [&](std::string_view element) { MixIn(digest, element); });
      break;
    case storage::Type::kSet:
      item.set().ForEach([&](std::string_view member) { XorIn(digest, member); });
      break;
    case storage::Type::kSortedSet:
      item.sorted_set().ForRange(0, item.value_size() - 1, /*reverse=*/false,
                                 [&](std::string_view member, double score) {
                                   pair(member, FormatScore(score));
                                   return true;
                                 });
      break;
    case storage::Type::kHash:
      item.hash().ForEach(pair);
      break;
    case storage::Type::kFamily:
      MixIn(digest, item.family());
      break;
    case storage::Type::kStream:
      item.stream().ForEach([&](const storage::StreamEntry& entry) {
        MixIn(digest, std::to_string(entry.id.ms) + "." + std::to_string(entry.id.seq));
        entry.ForEach([&](std::string_view field, std::string_view value) {
          MixIn(digest, field);
          MixIn(digest, value);
        });
        return true;
      });
      break;
  }
  if (item.expires()) XorIn(digest, "!!expire!!");
}

// Digests one partition. For each non-empty database, the reply has its index (2 bytes) and the
// combined digest of its keys (20 bytes).
void DigestKeys(Call& call) {
  call.ReadsWholeKeyspace();
  if (!call.MayUse(call.keyspace().record_memory().to_encode)) return;
  std::string all;
  storage::Status status;
  for (const int index : call.keyspace().databases_in_use()) {
    if (call.db(index).Visible().keys == 0) continue;
    Sha1Digest sum = {};
    call.db(index).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      if (item.hidden() || call.keyspace().IsForeign(item.key())) return;
      Sha1Digest digest = {};
      MixIn(digest, item.key());
      const auto read = call.keyspace().tier().Read(item, {call.memory(), base::MemoryUse::kWork});
      if (read) AddValue(digest, *read->item);
      if (!read) status = std::unexpected(read.error());
      Xor(sum, Sha1(BytesOf(digest)));
    });
    base::PutInteger(static_cast<uint16_t>(index), all);
    all.append(BytesOf(sum));
  }
  status ? call.reply.Bulk(all) : call.reply.Error(LoadError(status.error()));
}

constexpr Command kDigestKeys = {
    "debug|digest", 1, kRead, {}, DigestKeys, nullptr, "server", "", "Digest of all keys"};

Deferred OnPartition(const Command& command, std::vector<std::string> args, int database) {
  Deferred deferred;
  deferred.command = &command;
  deferred.run = [&command, args = std::move(args), database](Partition& partition,
                                                              std::string& out) {
    const std::vector<std::string_view> views(args.begin(), args.end());
    resp::Writer writer(out, 2);
    return partition.Execute(
        {.command = &command, .args = views, .raw = {}, .database = database, .first_key = {}},
        writer);
  };
  return deferred;
}

class DigestOfAllKeys final : public Scatter<> {
 public:
  DigestOfAllKeys(Services& node, bool one_redis)
      : Scatter(node, {.pause_ms = 20}), state_(node.state), one_redis_(one_redis) {}

 private:
  std::vector<uint32_t> Begin() override {
    sums_.clear();
    if (!state_.clustered()) return {0};
    const Topology& topology = *state_.topology;
    std::vector<uint32_t> partitions;
    for (uint32_t id = 0; id < topology.partitions.size(); ++id) {
      const bool follows = std::ranges::count(topology.partitions[id].replicas, topology.self) != 0;
      if (map().SlotsOf(id).empty()) continue;
      if (state_.Leads(id) || (follows && one_redis_)) partitions.push_back(id);
    }
    return partitions;
  }

  Deferred Ask(const Step&) override {
    Deferred deferred = OnPartition(kDigestKeys, {"debug"}, 0);
    deferred.caller.stale = one_redis_;  // As on a replica of Redis.
    return deferred;
  }

  Next Take(const Step&, std::string reply) override {
    constexpr size_t kRowBytes = sizeof(uint16_t) + sizeof(Sha1Digest);
    std::string_view rest = resp::BulkOf(reply).value_or("");
    for (; rest.size() >= kRowBytes; rest.remove_prefix(kRowBytes)) {
      const auto index = base::GetInteger<uint16_t>(rest.data());
      Sha1Digest sum;
      std::copy_n(rest.begin() + sizeof index, sum.size(), sum.begin());
      Xor(sums_[index], sum);
    }
    return std::nullopt;
  }

  // A follower serves no reads while it catches up with a move or rebuilds its keys.
  void OnFailure(Outcome error) override {
    if (restarts()) return;
    const bool waits = one_redis_ && error.status == Outcome::Status::kNotLeader;
    waits&& restarts_left_-- > 0 ? Restart() : Answer(std::move(error));
  }

  // computeDatasetDigest.
  void EndRound() override {
    Sha1Digest whole = {};
    for (const auto& [index, sum] : sums_) {
      MixIn(whole, index);
      Xor(whole, sum);
    }
    Answer(Outcome::Replied("+" + base::ToHex(whole) + "\r\n"));
  }

  const ShardState& state_;
  const bool one_redis_;
  int restarts_left_ = 250;
  std::map<uint32_t, Sha1Digest> sums_;  // By database.
};

}  // namespace

// An expired key counts until it is deleted.
void DigestValue(Call& call) {
  call.ReadsWholeKeyspace();
  Sha1Digest digest = {};
  const storage::Item* item = call.db().FindLoaded(call.Hash(call.args[1]));
  if (item != nullptr && !call.MayUse(storage::RecordMemoryOf(*item).to_encode)) return;
  if (item != nullptr && !item->hidden()) AddValue(digest, *item);
  call.reply.Simple(base::ToHex(digest));
}

void DebugDigest(SessionCall& call) {
  std::make_shared<DigestOfAllKeys>(call.node, call.sees_one_redis())
      ->Run(call.session.DeferOutcome());
}

void DebugDigestValue(SessionCall& call) {
  const Topology& topology = *call.node.topology();
  const auto keys = call.args.subspan(2);
  if (keys.empty()) return call.reply.Array(0);
  if (topology.cluster_enabled && !topology.formed) {
    return call.reply.Error("CLUSTERDOWN Hash slot not served");
  }
  const auto replies = std::make_shared<std::map<size_t, std::string>>();
  const auto answer = call.session.Defer();
  for (size_t i = 0; i < keys.size(); ++i) {
    AskKey(call, kDigestValue, keys[i], [=, count = keys.size()](Outcome outcome) {
      replies->emplace(i, std::move(outcome.reply));
      if (replies->size() < count) return;
      std::string all = "*" + std::to_string(count) + "\r\n";
      for (const auto& [position, reply] : *replies) all += reply;
      answer(std::move(all));
    });
  }
}

void AskKey(SessionCall& call, const Command& command, std::string_view key, OnOutcome answer) {
  Deferred deferred = OnPartition(command, {"debug", std::string(key)}, call.session.database);
  if (call.covers_cluster()) {
    const std::string_view args[] = {command.name, key};
    deferred = DeferredOf(CallOf(command, args, call.session.database, 2), /*slot=*/0);
  }
  deferred.answer = std::move(answer);
  server::SubmitToKey(call.node, std::string(key), deferred);
}

}  // namespace server::commands
