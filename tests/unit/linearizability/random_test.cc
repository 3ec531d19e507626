// Random histories against a checker that tries every order. The good ones come from a sequential
// run whose calls are stretched in time; the others have one answer or one time changed.
#include "tests/simulation/random.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tests/simulation/linearizability/checker.h"
#include "tests/simulation/linearizability/history_text.h"
#include "tests/simulation/linearizability/model.h"

namespace {

using linearizability::Answer;
using linearizability::Check;
using linearizability::Command;
using linearizability::History;
using linearizability::Operation;
using linearizability::Outcome;
using linearizability::State;
using sim::Random;

// Tries all orders of all subsets that include the completed operations. Only for tiny histories.
class BruteForce {
 public:
  explicit BruteForce(const History& history) : taken_(history.size()) {
    for (const Operation& operation : history) {
      if (operation.outcome != Outcome::kNotExecuted) operations_.push_back(operation);
    }
  }

  bool Explains(const State& state = {}) {
    bool all = true;
    for (size_t i = 0; i < operations_.size(); ++i) {
      if (taken_[i]) continue;
      all = all && operations_[i].outcome == Outcome::kUnknown;
      if (MustWait(operations_[i]) || !Fits(operations_[i], state)) continue;
      State next = state;
      linearizability::Apply(operations_[i].command, next);
      taken_[i] = true;
      const bool explained = Explains(next);
      taken_[i] = false;
      if (explained) return true;
    }
    return all;
  }

 private:
  // Whether an operation that returned before this one was called has yet to take effect.
  bool MustWait(const Operation& operation) const {
    for (size_t i = 0; i < operations_.size(); ++i) {
      const bool before =
          operations_[i].outcome == Outcome::kDone && operations_[i].returned < operation.invoked;
      if (before && !taken_[i]) return true;
    }
    return false;
  }

  static bool Fits(const Operation& operation, const State& state) {
    if (operation.outcome == Outcome::kUnknown) return true;
    const std::string answered = linearizability::Reply(operation.command, state);
    return linearizability::Agrees(operation.command, answered, operation.reply);
  }

  History operations_;
  std::vector<bool> taken_;
};

// One kind of workload: draws the next command.
struct Workload {
  const char* name;
  Command (*draw)(Random& random, int serial);
};

std::string Few(Random& random) { return std::string(1, static_cast<char>('a' + random.Below(3))); }

const Workload kWorkloads[] = {
    {"register",
     [](Random& random, int serial) -> Command {
       if (random.Percent(50)) return {"GET"};
       return {"SET", "v" + std::to_string(serial)};
     }},
    {"register of few values",
     [](Random& random, int) -> Command {
       switch (random.Below(8)) {
         case 0:
         case 1:
           return {"GET"};
         case 2:
           return {"SETNX", Few(random)};
         case 3:
           return {"GETSET", Few(random)};
         case 4:
           return {"SET", Few(random), random.Percent(50) ? "NX" : "XX"};
         case 5:
           return {"DEL"};
         default:
           return {"SET", Few(random)};
       }
     }},
    {"counter",
     [](Random& random, int) -> Command {
       if (random.Percent(40)) return {"GET"};
       return random.Percent(80) ? Command{"INCR"} : Command{"INCRBY", "1"};
     }},
    {"counter by any step",
     [](Random& random, int) -> Command {
       if (random.Percent(40)) return {"GET"};
       return {"INCRBY", std::to_string(random.Between(1, 3))};
     }},
    {"append-only list",
     [](Random& random, int serial) -> Command {
       if (random.Percent(40)) return {random.Percent(70) ? "LRANGE" : "LLEN"};
       return {"RPUSH", "v" + std::to_string(serial)};
     }},
    {"queue",
     [](Random& random, int serial) -> Command {
       const std::string value = random.Percent(50) ? Few(random) : std::to_string(serial);
       switch (random.Below(6)) {
         case 0:
           return {"LRANGE"};
         case 1:
           return {"LPUSH", value};
         case 2:
           return {"RPOP"};
         case 3:
           return {"LPOP"};
         default:
           return {"RPUSH", value};
       }
     }},
    {"growing set",
     [](Random& random, int serial) -> Command {
       if (random.Percent(40)) return {"SMEMBERS"};
       return {"SADD", "v" + std::to_string(serial)};
     }},
    {"set",
     [](Random& random, int) -> Command {
       switch (random.Below(6)) {
         case 0:
           return {"SMEMBERS"};
         case 1:
           return {"SCARD"};
         case 2:
           return {"SISMEMBER", Few(random)};
         case 3:
           return {"SREM", Few(random)};
         default:
           return {"SADD", Few(random)};
       }
     }},
    {"bank",
     [](Random& random, int serial) -> Command {
       if (serial == 0) return {"OPEN", "a", "3", "b", "3", "c", "0"};
       if (random.Percent(40)) return {"BALANCES", "a", "b", "c"};
       Command transfer{"TRANSFER", Few(random), Few(random), std::to_string(random.Between(1, 3))};
       if (random.Percent(50)) transfer.push_back("CHECKED");
       return transfer;
     }},
};

// Generates a history that is linearizable by construction. Operations take effect sequentially at
// odd timestamps, each between its call and its return.
History Good(const Workload& workload, Random& random, int operations, int64_t stretch) {
  History history;
  State state;
  for (int serial = 0; serial < operations; ++serial) {
    const int64_t now = 10 * serial;
    Operation operation{
        .client = random.Between(1, 5),
        .invoked = now - static_cast<int64_t>(random.Below(static_cast<uint64_t>(stretch))),
        .returned = now + static_cast<int64_t>(random.Below(static_cast<uint64_t>(stretch))),
        .object = "k",
        .command = workload.draw(random, serial),
        .outcome = Outcome::kDone,
        .reply = ""};
    if (operation.command[0] == "OPEN") {
      operation.invoked = operation.returned = -1000;
    } else if (random.Percent(15)) {
      operation.outcome = random.Percent(30) ? Outcome::kNotExecuted : Outcome::kUnknown;
    }
    const bool happens = operation.outcome == Outcome::kDone ||
                         (operation.outcome == Outcome::kUnknown && random.Percent(50));
    if (happens) {
      const std::string reply = linearizability::Reply(operation.command, state);
      if (operation.outcome == Outcome::kDone) operation.reply = reply;
      linearizability::Apply(operation.command, state);
    }
    history.push_back(operation);
  }
  return history;
}

// Gives one operation the answer of another, another outcome or other times.
void Corrupt(History& history, Random& random) {
  Operation& victim = history[random.Below(history.size())];
  switch (random.Below(4)) {
    case 0:
      if (victim.outcome != Outcome::kDone) return;
      victim.outcome = Outcome::kNotExecuted;
      return;
    case 1: {
      const int64_t shift = static_cast<int64_t>(random.Below(60)) - 30;
      victim.invoked += shift;
      victim.returned += shift;
      return;
    }
    default: {
      const Operation& other = history[random.Below(history.size())];
      if (victim.outcome != Outcome::kDone || other.outcome != Outcome::kDone) return;
      victim.reply = other.reply;
    }
  }
}

}  // namespace

TEST_CASE("linearizability: histories that came about one step after the other are explained") {
  for (const uint64_t seed : sim::Seeds(40)) {
    Random random(seed);
    for (const Workload& workload : kWorkloads) {
      const History history = Good(workload, random, 60, 40);
      const linearizability::Verdict verdict = Check(history);
      CAPTURE(seed);
      CAPTURE(workload.name);
      CAPTURE(linearizability::ToText(history));
      CAPTURE(verdict.Report());
      REQUIRE(verdict.answer == Answer::kLinearizable);
    }
  }
}

TEST_CASE(
    "linearizability: it agrees with trying every order, on good and on corrupted histories") {
  int good = 0;
  int bad = 0;
  for (const uint64_t seed : sim::Seeds(1500)) {
    Random random(seed);
    for (const Workload& workload : kWorkloads) {
      History history = Good(workload, random, 7, 45);
      for (uint64_t i = random.Below(3); i > 0; --i) Corrupt(history, random);
      const bool explained = BruteForce(history).Explains();
      const linearizability::Verdict verdict = Check(history);
      // Repeat without the fast checks, which accept no history that contains TYPE.
      History slow = history;
      slow.push_back({.invoked = -9000,
                      .returned = -8000,
                      .object = "k",
                      .command = {"TYPE"},
                      .outcome = Outcome::kDone,
                      .reply = "none"});
      const Answer expected = explained ? Answer::kLinearizable : Answer::kViolation;
      if (verdict.answer != expected || Check(slow).answer != expected) {
        CAPTURE(seed);
        CAPTURE(workload.name);
        CAPTURE(linearizability::ToText(history));
        CAPTURE(verdict.Report());
        CHECK(verdict.answer == expected);
        REQUIRE(Check(slow).answer == expected);
      }
      ++(explained ? good : bad);
    }
  }
  if (std::getenv("LOOM_SEED")) return;
  CHECK(good > 2000);  // Both valid and invalid histories occurred.
  CHECK(bad > 2000);
}
