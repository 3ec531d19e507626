// Clients ask for far more than a small container allows. A refusal changes nothing.
#include <deque>
#include <string>
#include <vector>

#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/raw_connection.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

bool PrepareGreed(Plan& plan, Random& random) {
  if (!NeedsDataAndForwarding(plan, random)) return false;
  AllowForBulk(plan);
  UseTinyContainer(plan);
  // No key expires, so the second policy loses none either. Requests then wait for eviction.
  plan.settings["maxmemory-policy"] = random.Percent(50) ? "noeviction" : "volatile-lru";
  return true;
}

class GreedyClients {
 public:
  explicit GreedyClients(Stage& stage) : stage_(stage) {}

  void Run() {
    client_.Insist({"SET", kString, value_});
    client_.Insist({"SADD", kSet, value_});
    for (; stage_.phase == Stage::Phase::kFaults; stage_.Think(2 * kSecond)) {
      stage_.random.Percent(80) ? AskForTooMuch() : GatherCrowd();
      client_.Disconnect();  // The next request goes to any node.
    }
    stage_.AwaitSilence();
    CheckAfter("all requests");
  }

 private:
  static constexpr const char* kString = "{greed}string";
  static constexpr const char* kSet = "{greed}set";
  static constexpr const char* kAbsent = "greed:absent";

  void AskForTooMuch() {
    const std::string loop = "local t, s = {}, redis.call('GET', KEYS[1]) for i = 1, 500 do ";
    const std::vector<Words> requests = {
        {"SETRANGE", kString, "50000000", "x"},
        {"SETRANGE", kAbsent, "50000000", "x"},
        {"SETBIT", kString, "400000000", "1"},
        {"BITFIELD", kString, "SET", "u8", "0", "1", "SET", "u8", "400000000", "1"},
        {"BF.RESERVE", kAbsent, "0.01", "40000000"},
        {"CMS.INITBYDIM", kAbsent, "4000000", "4"},
        {"SRANDMEMBER", kSet, "-500"},
        {"EVAL", "return #string.rep(redis.call('GET', KEYS[1]), 500)", "1", kString},
        {"EVAL", loop + "t[i] = i .. s end", "1", kString},
        {"EVAL", loop + "t[i] = s end return t", "1", kString},
        {"EVAL", "redis.call('SETRANGE', KEYS[2], 50000000, 'x')", "2", kString, kAbsent},
    };
    const Words& request = requests[stage_.random.Below(requests.size())];
    const bool in_transaction = stage_.random.Percent(25);
    const Reply reply = in_transaction ? client_.Pipeline({{"MULTI"}, request, {"EXEC"}}).back()
                                       : client_.Call(request);
    const Reply& own = in_transaction && !reply.elements.empty() ? reply.elements[0] : reply;
    if (!IsError(own)) stage_.Violation("greed: not refused: " + TextOf(request));
    if (own.text.starts_with("OOM")) stage_.Count("greed: refusals");
    CheckAfter(TextOf(request));
  }

  // Readers, waiters and subscribers get one value. Some read it late, and the others hang up.
  void GatherCrowd() {
    constexpr size_t kClients = 60;
    const std::string key = "greed:awaited";
    const std::vector<std::pair<Words, Words>> kinds = {
        {{"GET", kString}, {"PING"}},
        {{"SMEMBERS", kSet}, {"PING"}},
        {{"SUBSCRIBE", key}, {"PUBLISH", key, value_}},
        {{"XREAD", "BLOCK", "2000", "STREAMS", key, "$"},
         {"XADD", key, "MAXLEN", "1", "*", "field", value_}},
    };
    const auto& [request, trigger] = kinds[stage_.random.Below(kinds.size())];
    const Seat seat = stage_.AnySeat();
    std::deque<RawConnection> crowd;
    while (crowd.size() < kClients) {
      crowd.emplace_back(stage_, seat).SetWindow(0);
      crowd.back().Write(ToResp(request));
    }
    stage_.Think(200 * kMillisecond);
    client_.Call(trigger);
    stage_.Think(kSecond);
    for (RawConnection& connection : crowd) {
      if (stage_.random.Percent(20)) connection.SetWindow(RawConnection::kUnlimited);
    }
    stage_.Think(200 * kMillisecond);
    stage_.Count("greed: crowds");
  }

  void CheckAfter(const std::string& what) {
    if (client_.Insist({"STRLEN", kString}).text != std::to_string(value_.size()) ||
        client_.Insist({"GETRANGE", kString, "0", "7"}).text != value_.substr(0, 8) ||
        client_.Insist({"EXISTS", kAbsent}).text != "0")
      stage_.Violation("greed: a key has changed after " + what);
  }

  Stage& stage_;
  const std::string value_ = std::string(70'000, 'v');  // Just enough to need a reservation.
  Client client_{stage_};
};

}  // namespace

const Workload kGreed = {"greed", 6, PrepareGreed, [](Stage& stage) { GreedyClients(stage).Run(); },
                         "registers transactions queues"};

}  // namespace sim
