// A cache with one or two replicas may lose keys, but no deleted or overwritten value returns
// (docs/cache/cache.md). Each node has a reader, which stays there when the node is cut off.
#include <algorithm>

#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

class MissClients {
 public:
  explicit MissClients(Stage& stage) : stage_(stage) {}

  void Write() {
    for (Client client(stage_); !stage_.calm(); stage_.Think(300 * kMillisecond)) {
      const std::string value = std::to_string(++writes_);
      const bool deletes = stage_.random.Percent(20);
      std::set<std::string> keys = {AnyKey()};
      if (stage_.plan.forwards() && stage_.random.Percent(20)) keys.insert(AnyKey());
      Words command = {deletes ? "DEL" : "MSET"};
      for (const std::string& key : keys) {
        command.push_back(key);
        if (!deletes) command.push_back(value);
        keys_[key].writes[value].began = stage_.now();
      }
      client.timeout = stage_.DrawTimeout();
      if (IsError(client.Call(command))) {
        client.Disconnect();
        continue;
      }
      for (const std::string& key : keys) Confirm(keys_[key], value);
    }
  }

  void Read(Seat seat) {
    for (Client client(stage_, seat); !stage_.calm(); stage_.Think(200 * kMillisecond)) {
      const std::string name = AnyKey();
      Key& key = keys_[name];
      const Time overwritten = key.overwritten;
      client.timeout = stage_.DrawTimeout();
      const Reply reply = client.Pipeline({{"GET", name}})[0];
      if (IsError(reply)) continue;
      const bool misses = reply.kind == Reply::Kind::kNil;
      stage_.Count(misses ? "misses: misses" : "misses: hits checked");
      if (misses) continue;
      if (!key.writes.contains(reply.text) || key.writes[reply.text].confirmed < overwritten) {
        return stage_.Violation("an old value returns: " + name + " is " + reply.text +
                                    " after a write of " +
                                    std::to_string(overwritten / kMillisecond) + " ms",
                                seat);
      }
      Confirm(key, reply.text);
    }
  }

 private:
  // A write may take effect at any time until it is confirmed: acknowledged, or read.
  struct Span {
    Time began = 0;
    Time confirmed = kNever;
  };
  struct Key {
    std::map<std::string, Span> writes;  // By value.
    Time overwritten = 0;                // All values that were confirmed before this time are old.
  };

  std::string AnyKey() { return "miss:" + std::to_string(stage_.random.Below(8)); }

  void Confirm(Key& key, const std::string& value) {
    Span& write = key.writes[value];
    write.confirmed = std::min(write.confirmed, stage_.now());
    key.overwritten = std::max(key.overwritten, write.began);
  }

  Stage& stage_;
  std::map<std::string, Key> keys_;
  uint64_t writes_ = 0;
};

bool PrepareMisses(Plan& plan, Random& /*random*/) {
  return plan.Has("cache") && !plan.keeps_data && plan.nodes >= 3 && plan.replicas <= 2;
}

void RunMisses(Stage& stage) {
  MissClients clients(stage);
  std::vector<std::function<void()>> threads(3, [&] { clients.Write(); });
  for (Seat seat = 1; seat <= stage.plan.nodes; ++seat)
    threads.emplace_back([&, seat] { clients.Read(seat); });
  stage.Together(threads);
}

}  // namespace

const Workload kMisses = {"misses", 90, PrepareMisses, RunMisses};

}  // namespace sim
