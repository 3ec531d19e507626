#include "tests/simulation/linearizability/checker.h"

#include <algorithm>
#include <map>
#include <unordered_set>

#include "tests/simulation/linearizability/bank_order.h"
#include "tests/simulation/linearizability/call.h"
#include "tests/simulation/linearizability/fast_checks.h"
#include "tests/simulation/linearizability/search.h"

namespace linearizability {
namespace {

struct Object {
  Calls calls;
  std::string fault;  // Why it cannot be checked.
};

void Add(const Operation& operation, size_t index, Object& object) {
  Call call{.index = index,
            .client = operation.client,
            .invoked = operation.invoked,
            .command = operation.command,
            .reply = {}};
  if (operation.outcome == Outcome::kDone) {
    call.returned = operation.returned;
    call.reply = operation.reply;
    if (call.returned < call.invoked) object.fault = "returned before it was called";
    if (call.returned == kNever) object.fault = "returned beyond the end of time";
  }
  if (!IsKnown(call.command)) object.fault = "not a command that the model knows";
  if (!object.fault.empty()) object.fault += ": " + ToString(call);
  object.calls.push_back(std::move(call));
}

// If a history writes only whole values, the values that no reply shows are interchangeable. Giving
// them one name lets the search treat many writes of unknown outcome as equivalent.
void NameUnseenValuesAlike(Calls& calls) {
  static const std::string kUnseen("\0unseen", 7);
  std::unordered_set<std::string> seen;
  for (const Call& call : calls) {
    const std::string& name = call.command[0];
    const bool plain = name == "SET" || name == "SETNX" || name == "GETSET" || name == "GET" ||
                       name == "DEL" || name == "EXISTS";
    if (!plain) return;
    seen.insert(call.reply);
  }
  for (Call& call : calls) {
    const bool writes = call.command[0] != "GET" && call.command.size() > 1;
    if (writes && !seen.contains(call.command[1])) call.command[1] = kUnseen;
  }
}

std::optional<Finding> CheckFast(const Calls& calls) {
  for (auto* check :
       {CheckRegister, CheckCounter, CheckAppendOnlyList, CheckGrowingSet, CheckBankTotal}) {
    if (std::optional<Finding> finding = check(calls)) return finding;
  }
  return std::nullopt;
}

void CheckObject(const std::string& name, const Object& object, const Limits& limits,
                 Verdict& verdict) {
  const std::string header =
      "object " + name + ", " + std::to_string(object.calls.size()) + " operations: ";
  const auto note = [&](Answer answer, size_t operation, std::string report) {
    verdict.answer = std::max(verdict.answer, answer);
    verdict.problems.push_back({name, answer, operation, header + std::move(report)});
  };
  if (!object.fault.empty())
    return note(Answer::kUndecided, 0, "UNDECIDED, " + object.fault + "\n");

  std::optional<Finding> finding = CheckFast(object.calls);
  bool decided = true;
  if (!finding) {
    if (FindBankOrder(object.calls)) return;
    Calls calls = object.calls;
    NameUnseenValuesAlike(calls);
    SearchResult result = Search(calls, limits);
    verdict.steps += result.steps;
    decided = result.finding.has_value();
    finding = decided ? std::move(result.finding) : std::move(result.furthest);
  }
  if (finding->linearizable) return;
  const Call& culprit = object.calls[finding->culprit];
  note(decided ? Answer::kViolation : Answer::kUndecided, culprit.index,
       (decided ? "VIOLATION, no order explains\n    "
                : "UNDECIDED, the search ran into its limit without an order that explains\n    ") +
           ToString(culprit) + "\n" + finding->reason +
           Surroundings(object.calls, finding->culprit));
}

}  // namespace

std::string Verdict::Report() const {
  const auto count = [&](Answer wanted) {
    return std::to_string(std::count_if(problems.begin(), problems.end(), [&](const Problem& each) {
      return each.answer == wanted;
    }));
  };
  std::string text = std::to_string(operations) + " operations (" + std::to_string(unknown) +
                     " of unknown outcome, " + std::to_string(not_executed) + " not executed), " +
                     std::to_string(objects) + " objects, " + count(Answer::kViolation) +
                     " violations, " + count(Answer::kUndecided) + " undecided\n";
  for (const Problem& problem : problems) text += problem.report;
  return text;
}

Verdict Check(const History& history, const Limits& limits) {
  Verdict verdict;
  verdict.operations = history.size();
  std::map<std::string, Object> objects;
  for (size_t i = 0; i < history.size(); ++i) {
    verdict.unknown += history[i].outcome == Outcome::kUnknown;
    verdict.not_executed += history[i].outcome == Outcome::kNotExecuted;
    Object& object = objects[history[i].object];
    if (history[i].outcome != Outcome::kNotExecuted) Add(history[i], i, object);
  }
  verdict.objects = objects.size();
  for (const auto& [name, object] : objects) CheckObject(name, object, limits, verdict);
  return verdict;
}

}  // namespace linearizability
