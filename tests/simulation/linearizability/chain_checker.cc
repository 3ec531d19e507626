#include "tests/simulation/linearizability/chain_checker.h"

#include <algorithm>
#include <map>
#include <utility>

namespace linearizability {
namespace {

class ChainChecker {
 public:
  using Operations = std::vector<const ChainOperation*>;

  explicit ChainChecker(Operations operations) : operations_(std::move(operations)) {
    for (const ChainOperation* operation : operations_) {
      for (const size_t key : operation->written) {
        if (operation->end != End::kRefused) keys_[key].possible.push_back(operation);
        if (IsOrdered(*operation)) keys_[key].ordered.push_back(operation);
      }
    }
  }

  void Run(std::vector<std::string>& reports) {
    CollectReturns();
    Proof in_pipeline;
    for (const ChainOperation* operation : operations_) {
      if (!operation->unexpected.empty())
        reports.push_back("unexpected reply " + operation->unexpected + Line("to", *operation));
      if (operation->end != End::kDone) continue;
      if (in_pipeline.by != nullptr && in_pipeline.by->pipeline != operation->pipeline)
        in_pipeline = {};
      if (std::string report = Check(*operation, in_pipeline); !report.empty())
        reports.push_back(std::move(report));
      in_pipeline = std::max(in_pipeline, ProofOf(*operation));
    }
  }

 private:
  using End = ChainOperation::End;
  using Seen = ChainOperation::Seen;

  struct Key {
    Operations possible;  // The writes that may have taken effect.
    Operations ordered;   // Those that must precede all later writes.
  };
  // An operation shows that the ordered writes up to `number` have taken effect.
  struct Proof {
    uint64_t number = 0;
    const ChainOperation* by = nullptr;
    bool operator<(const Proof& other) const { return number < other.number; }
  };

  static bool IsOrdered(const ChainOperation& write) {
    return write.end != End::kRefused && write.end != End::kUnknown;
  }

  // The earliest write that can have left this value. Null if there is none, or the value is 0.
  const ChainOperation* SourceOf(const Seen& seen) {
    const Operations& writes = keys_[seen.key].possible;
    if (seen.value == 0) return nullptr;
    if (!IsRegister(seen.key))
      return seen.value <= writes.size() ? writes[seen.value - 1] : nullptr;
    const auto found = std::ranges::lower_bound(writes, seen.value, {}, &ChainOperation::number);
    return found != writes.end() && (*found)->number == seen.value ? *found : nullptr;
  }

  // The first ordered write that this value certainly lacks, or null.
  const ChainOperation* FirstMissing(const Seen& seen) {
    const Operations& writes = keys_[seen.key].ordered;
    if (!IsRegister(seen.key)) return seen.value < writes.size() ? writes[seen.value] : nullptr;
    const ChainOperation* source = SourceOf(seen);
    if (source != nullptr && !IsOrdered(*source)) return nullptr;  // It may have come last.
    const auto found = std::ranges::upper_bound(writes, seen.value, {}, &ChainOperation::number);
    return found != writes.end() ? *found : nullptr;
  }

  Proof ProofOf(const ChainOperation& operation) {
    Proof proof{operation.number, &operation};
    for (const Seen& seen : operation.seen) {
      if (const ChainOperation* source = SourceOf(seen))
        proof.number = std::max(proof.number, source->number);
    }
    return proof;
  }

  void CollectReturns() {
    for (const ChainOperation* operation : operations_) {
      if (operation->end == End::kDone || operation->end == End::kOwed)
        returns_.emplace_back(operation->returned, ProofOf(*operation));
    }
    std::ranges::stable_sort(returns_, {}, &Return::first);
    for (size_t i = 1; i < returns_.size(); ++i)
      returns_[i].second = std::max(returns_[i - 1].second, returns_[i].second);
  }

  Proof ProofBefore(int64_t time) const {
    const auto later = std::ranges::lower_bound(returns_, time, {}, &Return::first);
    return later == returns_.begin() ? Proof() : (later - 1)->second;
  }

  std::string Check(const ChainOperation& operation, const Proof& in_pipeline) {
    const std::pair<Proof, const char*> proofs[] = {
        {ProofOf(operation), "a write is seen without an earlier or simultaneous one"},
        {in_pipeline, "a pipeline goes back in time"},
        {ProofBefore(operation.invoked), "a read is stale"}};
    for (const Seen& seen : operation.seen) {
      const ChainOperation* source = SourceOf(seen);
      if (seen.value != 0 && source == nullptr)
        return "a refused or repeated write is seen" + Line("by", operation);
      if (source != nullptr && source->pipeline == operation.pipeline && source > &operation) {
        return "a later write of the pipeline has overtaken a command" +
               Line("the command", operation) + Line("the write", *source);
      }
      const ChainOperation* missing = FirstMissing(seen);
      for (const auto& [proof, title] : proofs) {
        if (missing == nullptr || missing->number > proof.number) continue;
        return title + Line("the read", operation) + Line("lacks", *missing) +
               Line("but write " + std::to_string(proof.number) + " is shown by", *proof.by);
      }
    }
    return "";
  }

  static std::string Line(const std::string& label, const ChainOperation& operation) {
    constexpr const char* kEnds[] = {"done", "refused", "unknown", "cut off", "client left"};
    std::string text = "\n  " + label + ": ";
    if (!operation.written.empty()) text += "write " + std::to_string(operation.number) + ", ";
    text += "pipeline " + std::to_string(operation.pipeline) + ", " +
            std::to_string(operation.invoked) + " to " + std::to_string(operation.returned) + ", " +
            kEnds[static_cast<size_t>(operation.end)] + ": " + operation.text;
    for (const Seen& seen : operation.seen)
      text += " ." + std::to_string(seen.key) + "=" + std::to_string(seen.value);
    return text;
  }

  using Return = std::pair<int64_t, Proof>;

  const Operations operations_;
  std::map<size_t, Key> keys_;
  std::vector<Return> returns_;  // By time, each with the strongest proof so far.
};

}  // namespace

std::vector<std::string> CheckChains(const ChainHistory& history) {
  std::map<size_t, ChainChecker::Operations> chains;
  for (const ChainOperation& operation : history) chains[operation.chain].push_back(&operation);
  std::vector<std::string> reports;
  for (auto& [chain, operations] : chains) ChainChecker(std::move(operations)).Run(reports);
  return reports;
}

}  // namespace linearizability
