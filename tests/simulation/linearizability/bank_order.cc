// Checks transfers between three accounts when many outcomes are unknown. Each reply reveals all
// balances, and the transfers between two replies must add up to the change. Searching subset sums
// takes a moment where searching orders takes hours.
#include "tests/simulation/linearizability/bank_order.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

namespace linearizability {
namespace {

constexpr size_t kAccounts = 3;
constexpr size_t kUnknownMax = 60;
constexpr size_t kSubsetsMax = 200;    // Subsets tried per step.
constexpr size_t kChosenFromMax = 36;  // The subsets of each half of this many are enumerated.
constexpr size_t kStepsMax = 20'000;

using Balances = std::array<int64_t, kAccounts>;  // They add up to zero.

std::optional<int64_t> Number(std::string_view text) {
  if (text == "(nil)") return 0;
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::vector<std::optional<int64_t>> Numbers(std::string_view text) {
  std::vector<std::optional<int64_t>> numbers;
  while (true) {
    const size_t comma = std::min(text.find(','), text.size());
    numbers.push_back(Number(text.substr(0, comma)));
    if (comma == text.size()) return numbers;
    text.remove_prefix(comma + 1);
  }
}

Balances Sum(const Balances& a, const Balances& b) {
  return {a[0] + b[0], a[1] + b[1], a[2] + b[2]};
}
Balances Difference(const Balances& a, const Balances& b) {
  return {a[0] - b[0], a[1] - b[1], a[2] - b[2]};
}

class BankOrder {
 public:
  explicit BankOrder(const Calls& calls) : calls_(calls) {}

  bool Find() {
    if (!Read()) return false;
    std::sort(known_.begin(), known_.end(), [&](const Known& a, const Known& b) {
      return calls_[a.call].invoked < calls_[b.call].invoked;
    });
    done_.assign(known_.size(), '0');
    return Go({}, 0, 0) && IsConfirmed();
  }

 private:
  struct Known {
    size_t call;
    Balances before;
    Balances after;
  };
  struct Unknown {
    size_t call;
    Balances change;
  };

  bool Read() {
    std::set<std::string> accounts;
    for (const Call& call : calls_) {
      const bool transfers = call.command[0] == "TRANSFER" && call.command.size() == 4;
      if (!transfers && call.command[0] != "BALANCES") return false;
      for (size_t i = 1; i < (transfers ? 3 : call.command.size()); ++i) {
        accounts.insert(call.command[i]);
      }
    }
    if (accounts.size() != kAccounts) return false;
    const auto place = [&](const std::string& account) {
      return static_cast<size_t>(std::distance(accounts.begin(), accounts.find(account)));
    };
    for (size_t i = 0; i < calls_.size(); ++i) {
      const Command& command = calls_[i].command;
      const bool transfers = command[0] == "TRANSFER";
      Balances change = {};
      if (transfers) {
        const std::optional<int64_t> amount = Number(command[3]);
        if (!amount || command[1] == command[2]) return false;
        change[place(command[1])] -= *amount;
        change[place(command[2])] += *amount;
      }
      if (!calls_[i].is_known()) {
        if (transfers) unknown_.push_back({i, change});
        continue;
      }
      const auto numbers = Numbers(calls_[i].reply);
      if (numbers.size() != (transfers ? 2 : command.size() - 1)) return false;
      Balances after = {};
      std::set<size_t> said;
      for (size_t n = 0; n < numbers.size(); ++n) {
        if (!numbers[n]) return false;
        after[place(command[n + 1])] = *numbers[n];
        said.insert(place(command[n + 1]));
      }
      if (said.size() + 1 < kAccounts) return false;
      for (size_t other = 0; other < kAccounts; ++other) {
        if (!said.contains(other)) after[other] = -(after[0] + after[1] + after[2]);
      }
      known_.push_back({i, Difference(after, change), after});
    }
    std::sort(unknown_.begin(), unknown_.end(), [&](const Unknown& a, const Unknown& b) {
      return calls_[a.call].invoked < calls_[b.call].invoked;
    });
    return unknown_.size() <= kUnknownMax;
  }

  // Explains the remaining calls from `state`. `used` marks the unknown calls that took effect.
  bool Go(const Balances& state, uint64_t used, size_t explained) {
    if (explained == known_.size()) return true;
    if (++steps_ > kStepsMax || !seen_.insert(done_ + std::to_string(used)).second) return false;
    int64_t first_return = kNever;
    for (size_t i = 0; i < known_.size(); ++i) {
      if (done_[i] == '0') first_return = std::min(first_return, calls_[known_[i].call].returned);
    }
    for (const bool at_once : {true, false}) {
      for (size_t i = 0; i < known_.size(); ++i) {
        const Known& next = known_[i];
        if (calls_[next.call].invoked > first_return) break;
        if (done_[i] != '0' || (next.before == state) != at_once) continue;
        const std::vector<uint64_t> choices =
            at_once ? std::vector<uint64_t>{0}
                    : SubsetsOf(used, Difference(next.before, state), calls_[next.call].returned);
        for (const uint64_t chosen : choices) {
          const size_t before = order_.size();
          for (size_t u = 0; u < unknown_.size(); ++u) {
            if ((chosen >> u & 1) != 0) order_.push_back(unknown_[u].call);
          }
          order_.push_back(next.call);
          done_[i] = '1';
          if (Go(next.after, used | chosen, explained + 1)) return true;
          done_[i] = '0';
          order_.resize(before);
        }
      }
    }
    return false;
  }

  // Returns the subsets that add up to `change`, smallest first. Considers the unused unknown calls
  // that were invoked by `before`.
  std::vector<uint64_t> SubsetsOf(uint64_t used, const Balances& change, int64_t before) const {
    std::vector<size_t> left;
    for (size_t u = 0; u < unknown_.size(); ++u) {
      if ((used >> u & 1) == 0 && calls_[unknown_[u].call].invoked <= before) left.push_back(u);
    }
    if (left.size() > kChosenFromMax) return {};
    using Sums = std::vector<std::pair<Balances, uint64_t>>;
    const auto sums_of = [&](size_t begin, size_t end) {
      Sums sums = {{Balances{}, 0}};
      for (size_t i = begin; i < end; ++i) {
        for (size_t s = 0, count = sums.size(); s < count; ++s) {
          sums.emplace_back(Sum(sums[s].first, unknown_[left[i]].change),
                            sums[s].second | uint64_t{1} << left[i]);
        }
      }
      return sums;
    };
    Sums second = sums_of(left.size() / 2, left.size());
    std::sort(second.begin(), second.end());
    std::vector<uint64_t> found;
    for (const auto& [sum, chosen] : sums_of(0, left.size() / 2)) {
      const Balances rest = Difference(change, sum);
      for (auto at = std::lower_bound(second.begin(), second.end(), std::pair(rest, uint64_t{0}));
           at != second.end() && at->first == rest && found.size() < 50 * kSubsetsMax; ++at) {
        found.push_back(chosen | at->second);
      }
    }
    std::sort(found.begin(), found.end(), [](uint64_t a, uint64_t b) {
      return std::pair(__builtin_popcountll(a), a) < std::pair(__builtin_popcountll(b), b);
    });
    found.resize(std::min(found.size(), kSubsetsMax));
    return found;
  }

  // Checks the order against the model and against real time.
  bool IsConfirmed() const {
    State state;
    int64_t now = INT64_MIN;
    for (const size_t i : order_) {
      const Call& call = calls_[i];
      now = std::max(now, call.invoked);
      if (call.returned < now) return false;
      if (call.is_known() && !Agrees(call.command, Reply(call.command, state), call.reply))
        return false;
      Apply(call.command, state);
    }
    return true;
  }

  const Calls& calls_;
  std::vector<Known> known_;
  std::vector<Unknown> unknown_;
  std::string done_;  // One flag per call in known_.
  std::vector<size_t> order_;
  std::unordered_set<std::string> seen_;
  size_t steps_ = 0;
};

}  // namespace

bool FindBankOrder(const Calls& calls) { return BankOrder(calls).Find(); }

}  // namespace linearizability
