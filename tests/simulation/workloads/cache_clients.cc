#include "tests/simulation/workloads/cache_clients.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

std::string TagOfGroup(size_t group) { return "group" + std::to_string(group); }

}  // namespace

CacheClients::CacheClients(Stage& stage) : stage_(stage) {}

void CacheClients::Start() {
  stage_.queue.At(2 * kSecond, [this] {
    Repeat(&CacheClients::Read, 150 * kMillisecond);
    Repeat(&CacheClients::Invalidate, 1500 * kMillisecond);
    Repeat(&CacheClients::Rename, 2 * kSecond);
    Repeat(&CacheClients::StoreHash, 2 * kSecond);
    Repeat(&CacheClients::ReadHash, 500 * kMillisecond);
  });
}

void CacheClients::Repeat(Action action, Time pause_max) {
  if (stage_.calm()) return;
  (this->*action)();
  stage_.Within(pause_max, [this, action, pause_max] { Repeat(action, pause_max); });
}

void CacheClients::Read() {
  if (random_.Percent(20)) return ReadMany();
  const size_t group = random_.Below(kGroups);
  const std::string key = AnyKeyOf(group);
  const uint64_t least = invalidated_[group];
  if (random_.Percent(30)) {
    return Send({"GET", key}, [this, key, least](const Reply& reply) {
      if (reply.kind == Reply::Kind::kText) Check(key, reply.text, least);
    });
  }
  Send({"CACHE.GET", key, "LEASE", "1500", "WAIT", "300", "EARLY", "500"},
       [this, group, key, least](const Reply& reply) { OnLeased(group, key, reply, least); });
}

// Hits are reads and misses are writes, in one pipeline.
void CacheClients::ReadMany() {
  const std::shared_ptr<ClientLink> link = ClientLink::Connect(stage_, stage_.AnySeat());
  if (!link) return;
  const size_t group = random_.Below(kGroups);
  std::vector<Words> commands(random_.Between(1, 6));
  for (Words& each : commands)
    each = {"CACHE.GET", AnyKeyOf(group), "LEASE", "1500", "EARLY", "500"};
  link->Send(commands, [this, weak = std::weak_ptr(link), group, commands,
                        least = invalidated_[group]](const std::vector<std::string>& replies) {
    if (const auto own = weak.lock()) own->EndInput();
    size_t next = 0;
    for (const Reply& reply : RespValuesOf(replies))
      OnLeased(group, commands.at(next++)[1], reply, least);
  });
}

void CacheClients::Check(const std::string& key, const std::string& value, uint64_t least) {
  stage_.Count("tags: fresh reads");
  if (std::stoull(value) >= least) return;
  stage_.Violation("stale read: " + key + " has version " + value +
                   " after the invalidation for version " + std::to_string(least));
}

void CacheClients::OnLeased(size_t group, const std::string& key, const Reply& reply,
                            uint64_t least) {
  if (reply.kind != Reply::Kind::kArray) return;
  if (reply.elements[0].text == "fresh") Check(key, reply.elements[1].text, least);
  if (reply.elements[2].kind == Reply::Kind::kText) Store(group, key, reply.elements[2].text);
}

// Reads the database now, and takes its time. Some holders die.
void CacheClients::Store(size_t group, const std::string& key, const std::string& token) {
  if (random_.Percent(5)) return;
  const Words command = {
      "CACHE.SET", key, std::to_string(version_), "LEASE", token, "PX", "2000", "STALE", "1000",
      "TAGS",      "2", TagOfGroup(group),        "all"};
  stage_.Within(random_.Percent(70) ? 20 * kMillisecond : kSecond, [this, command] {
    Send(command, [this](const Reply& reply) {
      if (reply.kind == Reply::Kind::kNil) stage_.Count("tags: refused stores");
    });
  });
}

void CacheClients::Invalidate() {
  const size_t group = random_.Below(kGroups + 1);
  const std::string tag = group == kGroups ? "all" : TagOfGroup(group);
  if (random_.Percent(40)) Rename();
  Send({"CACHE.INVALIDATE", tag, "STALE", random_.Percent(50) ? "0" : "800"},
       [this, group, version = ++version_](const Reply& reply) {
         if (reply.kind != Reply::Kind::kText) return;
         stage_.Count("tags: invalidations");
         for (size_t each = 0; each < kGroups; ++each) {
           if (group == kGroups || group == each)
             invalidated_[each] = std::max(invalidated_[each], version);
         }
       });
}

void CacheClients::Rename() {
  const size_t group = random_.Below(kGroups);
  const std::string from = AnyKeyOf(group);
  const std::string to = AnyKeyOf(group);
  Send(random_.Percent(50) ? Words{"RENAME", from, to} : Words{"COPY", from, to, "REPLACE"},
       [](const Reply&) {});
}

// A hash has no lease, so only the invalidations that begin after its store must remove it.
void CacheClients::StoreHash() {
  constexpr const char* kScript =
      "redis.call('DEL', KEYS[1]) "
      "redis.call('HSETEX', KEYS[1], 'EX', 36000, 'FIELDS', 1, 'number', ARGV[1]) "
      "return redis.call('CACHE.TAG', KEYS[1], ARGV[2], 'all')";
  const size_t group = random_.Below(kGroups);
  const std::string key = AnyKeyOf(group) + ":hash";
  const size_t number = hashes_.size();
  hashes_.emplace_back();
  Send({"EVAL", kScript, "1", key, std::to_string(number), TagOfGroup(group)},
       [this, group, key, number](const Reply& reply) {
         if (IsError(reply)) return;
         hashes_[number] = version_;
         const std::string to = AnyKeyOf(group) + ":hash";
         const bool crosses = stage_.PartitionOf(key) != stage_.PartitionOf(to);
         Send(random_.Percent(70) ? Words{"RENAME", key, to} : Words{"COPY", key, to, "REPLACE"},
              [this, crosses](const Reply& moved) {
                if (crosses && !IsError(moved)) stage_.Count("tags: hashes across partitions");
              });
       });
}

void CacheClients::ReadHash() {
  const size_t group = random_.Below(kGroups);
  const std::string key = AnyKeyOf(group) + ":hash";
  Send({"HGET", key, "number"}, [this, key, least = invalidated_[group]](const Reply& reply) {
    if (reply.kind != Reply::Kind::kText) return;
    if (hashes_.at(std::stoull(reply.text)).value_or(least) >= least) return;
    stage_.Violation("stale read: " + key + " has escaped the invalidation for version " +
                     std::to_string(least));
  });
}

std::string CacheClients::AnyKeyOf(size_t group) {
  return "cached:" + std::to_string(group) + ":" + std::to_string(random_.Below(3));
}

void CacheClients::Send(const Words& command, std::function<void(const Reply&)> then) {
  const std::shared_ptr<ClientLink> link =
      stage_.calm() ? nullptr : ClientLink::Connect(stage_, stage_.AnySeat());
  if (!link) return;
  link->Send({command}, [weak = std::weak_ptr(link),
                         then = std::move(then)](const std::vector<std::string>& replies) {
    if (replies.empty()) return;
    if (const auto own = weak.lock()) own->EndInput();
    then(RespValuesOf(replies)[0]);
  });
}

namespace {

void RunTags(Stage& stage) {
  auto& clients = stage.Keep<CacheClients>();
  clients.Start();
  stage.AwaitSilence();
}

}  // namespace

const Workload kTags = {"tags", 25, NeedsDataAndForwarding, RunTags};

}  // namespace sim
