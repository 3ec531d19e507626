// A single server follows a node with REPLICAOF, and sometimes loses its link or is killed. It must
// end with the values, deadlines and tags of the slots that its master serves, and with no others.
#include <algorithm>

#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

class FollowingServer {
 public:
  explicit FollowingServer(Stage& stage) : stage_(stage) {}

  void Run() {
    if (stage_.plan.settings.contains("requirepass"))
      stage_.settings(seat_)["masterauth"] = stage_.plan.settings.at("requirepass");
    stage_.settings(seat_)["threads"] = "1";
    stage_.machine(seat_).Start();
    const auto write = [this] {
      for (; !stage_.calm(); stage_.Think(300 * kMillisecond)) Write();
    };
    const auto disturb = [this] {
      for (stage_.Think(3 * kSecond); !stage_.calm(); stage_.Think(3 * kSecond)) Disturb();
    };
    stage_.Together({write, disturb});
    AwaitEquality();
    // A late full synchronisation may have hidden the faults of the stream.
    for (int count = 0; count < 20; ++count) Write();
    AwaitEquality();
    Promote();
    stage_.machine(seat_).Shutdown();
  }

 private:
  static constexpr uint64_t kKeysOfKind = 4;

  static std::string KeyOf(char kind, uint64_t number) {
    return "followed:" + std::to_string(number) + kind;
  }

  // The deadlines lie beyond all jumps of clocks. Most writes show if they are applied twice.
  void Write() {
    const auto key = [this](char kind) { return KeyOf(kind, stage_.random.Below(kKeysOfKind)); };
    const char kind = "slh"[stage_.random.Below(3)];
    const std::string value = std::to_string(stage_.random.Below(1000));
    const std::string tag = "followed:" + std::to_string(stage_.random.Below(6));
    const std::vector<Words> commands = {
        {"APPEND", key('s'), value},
        {"CACHE.SET", key('s'), value, "EX", "100000", "TAGS", "1", tag},
        {"RPUSH", key('l'), value, value},
        {"LMOVE", key('l'), key('l'), "LEFT", "RIGHT"},
        {"HINCRBY", key('h'), "count", value},
        {"HSETEX", key('h'), "EX", "100000", "FIELDS", "1", "brief", value},
        {"CACHE.TAG", key(kind), tag},
        {"CACHE.TAG", key('h'), tag},
        {"EXPIRE", key(kind), "200000"},
        {"RENAME", key(kind), key(kind)},
        {"COPY", key(kind), key(kind), "REPLACE"},
        {"CACHE.INVALIDATE", tag},
        {"PUBLISH", "followed", value},
    };
    const Words& command = commands[stage_.random.Below(commands.size())];
    const Reply reply = client_.Call(command);
    stage_.Note(TextOf(command) + ": " + TextOf(reply));
    if (IsError(reply)) client_.Disconnect();
  }

  void Disturb() {
    const bool may_resume = stage_.plan.Has("one-redis") && stage_.plan.partitions == 1;
    if (stage_.random.Percent(may_resume ? 60 : 5)) master_ = stage_.AnySeat();
    Follow();
    if (stage_.random.Percent(15)) replica_.Call({"CLIENT", "KILL", "TYPE", "master"});
    if (!stage_.random.Percent(10)) return;
    replica_.Disconnect();
    stage_.machine(seat_).Kill();
    stage_.machine(seat_).Start();
  }

  // This changes nothing unless the master has another address.
  void Follow() {
    const Address master = stage_.AddressOf(master_);
    stage_.settings(seat_)["replicaof"] = master.host() + " " + std::to_string(master.port);
    replica_.Insist({"REPLICAOF", master.host(), std::to_string(master.port)});
  }

  static std::string Describe(Client& client, const std::string& key) {
    std::string text = client.Insist({"PEXPIRETIME", key}).text;
    if (text == "-2") return "absent";
    const auto add = [&](const Words& read) { text += " " + TextOf(client.Insist(read)); };
    if (key.ends_with('s')) add({"GET", key});
    if (key.ends_with('l')) add({"LRANGE", key, "0", "-1"});
    if (key.ends_with('h')) {
      add({"HMGET", key, "count", "brief"});
      add({"HPEXPIRETIME", key, "FIELDS", "1", "brief"});
    }
    Reply tags = client.Insist({"CACHE.TAGS", key});
    std::ranges::sort(tags.elements, {}, &Reply::text);
    return text + " tags " + TextOf(tags);
  }

  bool IsStreamed(const Reply& status, const std::string& key) const {
    if (stage_.plan.Has("single") || stage_.plan.Has("one-redis")) return true;
    const std::vector<Reply>& partitions = FieldOf(status, "partitions").elements;
    const uint32_t id = stage_.PartitionOf(key);
    return id < partitions.size() && FieldOf(partitions[id], "leader").text ==
                                         FieldOf(FieldOf(status, "cluster"), "self").text;
  }

  std::string WhatDiffers() {
    if (replica_.Insist({"INFO", "replication"}).text.find("master_link_status:up") ==
        std::string::npos)
      return "it has no link to node " + std::to_string(master_);
    const Reply status = Client(stage_, master_).Call({"OVERVIEW", "STATUS"});
    for (uint64_t i = 0; i < 3 * kKeysOfKind; ++i) {
      const std::string key = KeyOf("slh"[i % 3], i / 3);
      const std::string wanted = IsStreamed(status, key) ? Describe(client_, key) : "absent";
      const std::string found = Describe(replica_, key);
      if (found != wanted) return TextOf(Words{key, "is", found, "instead of", wanted});
      if (found != "absent") stage_.Count("replica: equal keys");
      if (found.find("tags [f") != std::string::npos) stage_.Count("replica: with tags");
    }
    return "";
  }

  void AwaitEquality() {
    stage_.Await(Stage::kSettlesWithin, "the server that follows", [this] {
      if (!AnswersAsMember(stage_, master_)) master_ = stage_.AnySeat();
      Follow();
      stage_.Sleep(300 * kMillisecond);
      return WhatDiffers();
    });
  }

  // The promoted server takes writes, here those of a MIGRATE.
  void Promote() {
    replica_.Insist({"REPLICAOF", "NO", "ONE"});
    const Address target = stage_.AddressOf(seat_);
    const std::string key = "followed:migrant";
    Words migrate = {"MIGRATE", target.host(), std::to_string(target.port), key, "0",
                     "5000",    "REPLACE"};
    if (stage_.plan.settings.contains("requirepass"))
      migrate.insert(migrate.end(), {"AUTH", stage_.plan.settings.at("requirepass")});
    stage_.Await(Stage::kServesWithin, "the promoted server gets no key", [&] {
      client_.Insist({"SET", key, "moved"});
      const Reply reply = client_.Insist(migrate);
      return replica_.Insist({"GET", key}).text == "moved" ? "" : TextOf(reply);
    });
  }

  Stage& stage_;
  const Seat seat_ = stage_.plan.nodes + 2;
  Seat master_ = stage_.AnySeat();
  Client client_{stage_};
  Client replica_{stage_, seat_};
};

}  // namespace

const Workload kReplica = {"replica", 12, NeedsNothing,
                           [](Stage& stage) { FollowingServer(stage).Run(); }};

}  // namespace sim
