#include "tests/simulation/linearizability/transaction_checker.h"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>

#include "tests/simulation/linearizability/dependency_graph.h"

namespace linearizability {
namespace {

constexpr std::string_view kAppendsBefore = "appends before";
constexpr std::string_view kIsReadBy = "is read by";
constexpr std::string_view kMisses = "misses an append of";
constexpr std::string_view kReturnsBefore = "returns before the call of";

std::string ElementsText(const std::vector<uint64_t>& elements) {
  std::string text;
  for (const uint64_t element : elements)
    text += (text.empty() ? "" : " ") + std::to_string(element);
  return "[" + text + "]";
}

// Node i is transaction i. Node size + i is the moment of the i-th return, which keeps the number
// of real-time edges linear.
class TransactionChecker {
 public:
  explicit TransactionChecker(const TransactionHistory& history)
      : history_(history), committed_(history.size()), graph_(2 * history.size()) {}

  std::vector<Anomaly> Run() {
    for (size_t i = 0; i < history_.size(); ++i) Collect(i);
    for (auto& [key, list] : lists_) CheckOrder(key, list);
    if (!anomalies_.empty()) return anomalies_;  // The order of appends may be undefined.
    for (const auto& [key, list] : lists_) AddDependencies(list);
    AddRealTime();
    ReportCycle(graph_.FindCycle());
    return anomalies_;
  }

 private:
  using Kind = Anomaly::Kind;

  struct Use {
    size_t transaction;
    const ListAccess* access;
  };
  struct List {
    std::map<uint64_t, Use> appends;  // By element.
    std::vector<Use> reads;
    std::vector<uint64_t> order;  // The longest read.
  };

  void Collect(size_t index) {
    const Transaction& transaction = history_[index];
    const bool done = committed_[index] = transaction.outcome == Outcome::kDone;
    if (!transaction.unexpected.empty())
      Report(Kind::kUnexpectedReply, "unexpected reply " + transaction.unexpected, index);
    if (done && transaction.total.value_or(0) != 0)
      Report(Kind::kWrongTotal, "the total is off by " + std::to_string(*transaction.total), index);
    for (const ListAccess& access : transaction.accesses) {
      List& list = lists_[access.key];
      if (access.appended != 0) list.appends[access.appended] = {index, &access};
      if (access.appended != 0 || !done) continue;
      list.reads.push_back({index, &access});
      if (access.read.size() > list.order.size()) list.order = access.read;
      if (!SeesOwnAppends(transaction, access))
        Report(Kind::kInternal, "a read contradicts its own transaction's appends", index);
    }
  }

  static bool SeesOwnAppends(const Transaction& transaction, const ListAccess& read) {
    return std::ranges::all_of(transaction.accesses, [&](const ListAccess& other) {
      if (other.appended == 0 || other.key != read.key) return true;
      return (std::ranges::count(read.read, other.appended) > 0) == (&other < &read);
    });
  }

  void CheckOrder(const std::string& key, const List& list) {
    const std::string state = key + " = " + ElementsText(list.order);
    for (const Use& use : list.reads) {
      if (std::ranges::mismatch(use.access->read, list.order).in1 != use.access->read.end())
        Report(Kind::kDivergentReads, "a read is no prefix of " + state, use.transaction);
    }
    std::set<uint64_t> seen;
    std::unordered_map<size_t, const ListAccess*> last_of;  // By transaction.
    for (const uint64_t element : list.order) {
      const auto found = list.appends.find(element);
      if (found == list.appends.end()) {
        anomalies_.push_back(
            {Kind::kUnknownElement, std::to_string(element) + " was never appended to " + state});
        return;
      }
      const auto [writer, access] = found->second;
      committed_[writer] = true;
      if (!seen.insert(element).second)
        return Report(Kind::kDuplicateElement, "an append ran twice in " + state, writer);
      if (history_[writer].outcome == Outcome::kNotExecuted)
        return Report(Kind::kAbortedRead, "a refused append is in " + state, writer);
      const ListAccess* previous = std::exchange(last_of[writer], access);
      if ((previous != nullptr && previous > access) ||
          (access->length != 0 && access->length != seen.size()))
        return Report(Kind::kInternal, "an append has another position in " + state, writer);
    }
  }

  void AddDependencies(const List& list) {
    const auto writer_at = [&](size_t i) { return list.appends.at(list.order[i]).transaction; };
    // Committed appends that no read has seen follow all that were seen.
    const std::set<uint64_t> seen(list.order.begin(), list.order.end());
    std::vector<size_t> unseen;
    for (const auto& [element, use] : list.appends) {
      if (committed_[use.transaction] && !seen.contains(element)) unseen.push_back(use.transaction);
    }
    const auto precede = [&](size_t transaction, size_t position, std::string_view label) {
      if (position < list.order.size())
        return graph_.Add({transaction, writer_at(position), label});
      for (const size_t writer : unseen) graph_.Add({transaction, writer, label});
    };
    for (size_t i = 0; i < list.order.size(); ++i) precede(writer_at(i), i + 1, kAppendsBefore);
    for (const auto& [reader, access] : list.reads) {
      const size_t size = access->read.size();
      if (size > 0) graph_.Add({writer_at(size - 1), reader, kIsReadBy});
      precede(reader, size, kMisses);
    }
  }

  void AddRealTime() {
    std::vector<std::pair<int64_t, size_t>> returns;
    for (size_t i = 0; i < history_.size(); ++i) {
      if (history_[i].outcome == Outcome::kDone) returns.emplace_back(history_[i].returned, i);
    }
    std::ranges::sort(returns);
    const size_t first = history_.size();
    for (size_t i = 0; i < returns.size(); ++i) {
      graph_.Add({returns[i].second, first + i, kReturnsBefore});
      if (i > 0) graph_.Add({first + i - 1, first + i, {}});
    }
    for (size_t i = 0; i < history_.size(); ++i) {
      const auto later =
          std::ranges::lower_bound(returns, std::pair(history_[i].invoked, size_t{0}));
      const auto earlier = static_cast<size_t>(later - returns.begin());
      if (earlier > 0) graph_.Add({first + earlier - 1, i, {}});
    }
  }

  void ReportCycle(const std::vector<DependencyGraph::Edge>& cycle) {
    if (cycle.empty()) return;
    std::string report = "a cycle of dependencies:";
    for (const DependencyGraph::Edge& edge : cycle) {
      if (edge.from < history_.size())
        report += "\n  " + Describe(edge.from) + "\n    " + std::string(edge.label);
    }
    anomalies_.push_back({Kind::kCycle, report + " the first"});
  }

  std::string Describe(size_t index) const {
    constexpr const char* kOutcomes[] = {"done", "not executed", "unknown"};
    const Transaction& transaction = history_[index];
    std::string text =
        std::to_string(transaction.invoked) + " to " + std::to_string(transaction.returned) + ", " +
        kOutcomes[static_cast<size_t>(transaction.outcome)] + ": " + transaction.text;
    for (const ListAccess& access : transaction.accesses) {
      if (access.appended == 0) text += " " + access.key + " = " + ElementsText(access.read);
    }
    return text;
  }

  void Report(Kind kind, const std::string& what, size_t transaction) {
    anomalies_.push_back({kind, what + "\n  " + Describe(transaction)});
  }

  const TransactionHistory& history_;
  std::vector<bool> committed_;  // Acknowledged, or seen by a read.
  std::map<std::string, List> lists_;
  DependencyGraph graph_;
  std::vector<Anomaly> anomalies_;
};

}  // namespace

std::vector<Anomaly> CheckTransactions(const TransactionHistory& history) {
  return TransactionChecker(history).Run();
}

}  // namespace linearizability
