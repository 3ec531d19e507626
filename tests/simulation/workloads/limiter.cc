// Many clients of one node count for a team and for themselves in one script, so that their calls
// form groups. Each script runs at most once and as a whole, and its reply is its own.
#include <set>

#include "base/parse_number.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

int64_t NumberOf(const Reply& reply) { return base::ParseNumber<int64_t>(reply.text).value_or(-1); }

class Limiter {
 public:
  explicit Limiter(Stage& stage) : stage_(stage) {}

  void Run() {
    std::vector<std::function<void()>> threads;
    for (User& user : users_) {
      user.key = team_ + ":" + std::to_string(threads.size());
      threads.emplace_back([this, &user] { Count(user); });
    }
    stage_.Together(threads);
    stage_.AwaitSilence();
    stage_.Await(Stage::kServesWithin, "left behind", [this] { return stage_.AnyLock(); });
    int64_t sum = 0;
    for (const User& user : users_) {
      const int64_t count = Read(user.key);
      if (count < user.done || count > user.done + user.unknown)
        stage_.Violation(user.key + " has " + std::to_string(count) + " calls, but " + user.Text());
      sum += count;
    }
    if (Read(team_) != sum) stage_.Violation("the team's count is not the sum of its users'");
  }

 private:
  struct User {
    std::string Text() const {
      return std::to_string(done) + " were done and " + std::to_string(unknown) + " unknown";
    }
    std::string key;
    int64_t done = 0;
    int64_t unknown = 0;
  };

  int64_t Read(const std::string& key) {
    return NumberOf(Client(stage_).Insist({"INCRBY", key, "0"}));
  }

  // The clients call at the same instants. Half of the scripts do not declare the user's key.
  void Count(User& user) {
    constexpr Time kInterval = 500 * kMillisecond;
    const std::string script =
        "return {redis.call('INCR', KEYS[1]), redis.call('INCR', KEYS[2] or ARGV[1]), "
        "KEYS[2] or ARGV[1]}";
    Client client(stage_, seat_);
    for (; !stage_.calm(); stage_.Sleep(kInterval - stage_.now() % kInterval)) {
      const Reply reply =
          client.Call({"EVAL", script, stage_.random.Percent(50) ? "1" : "2", team_, user.key});
      if (OutcomeOf(reply) == linearizability::Outcome::kUnknown) ++user.unknown;
      if (IsError(reply)) continue;
      stage_.Count("limiter: calls");
      ++user.done;
      const std::vector<Reply>& counts = reply.elements;
      if (counts.size() != 3 || counts[2].text != user.key || NumberOf(counts[1]) < user.done ||
          !seen_.insert(NumberOf(counts[0])).second)
        stage_.Violation(user.key + " gets " + TextOf(reply) + " when " + user.Text());
    }
  }

  Stage& stage_;
  const Seat seat_ = stage_.AnySeat();
  const std::string team_ = "team:" + std::to_string(stage_.random.Below(1000));
  std::vector<User> users_ = std::vector<User>(stage_.random.Between(4, 12));
  std::set<int64_t> seen_;  // The team's counts.
};

}  // namespace

const Workload kLimiter = {"limiter", 25, NeedsDataAndForwarding,
                           [](Stage& stage) { Limiter(stage).Run(); }};

}  // namespace sim
