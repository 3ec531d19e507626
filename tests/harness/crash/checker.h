// Compares the replies that clients received with the servers' final data. It does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crash {

// The outcome of a write, as its client knows it.
enum class Fate {
  kAcknowledged,  // Must be there, once.
  kUnknown,       // May be there, at most once: -UNCERTAIN, a timeout, a closed connection.
  kRefused,       // Must not be there: the server said that it was certainly not executed.
};

// The violations that a check found. All zero is a pass.
struct Verdict {
  uint64_t lost = 0;           // Acknowledged and missing.
  uint64_t applied_twice = 0;  // There more than once, or a value handed out to two clients.
  uint64_t refused_yet_applied = 0;
  uint64_t torn = 0;                 // A transaction of which a part is missing.
  uint64_t not_linearizable = 0;     // Objects whose answers no order explains.
  uint64_t undecided = 0;            // Objects on which the linearizability checker gave up.
  uint64_t anomalies = 0;            // In the history of transactions across partitions.
  std::vector<std::string> samples;  // Descriptions of the first few.

  bool passed() const {
    return lost + applied_twice + refused_yet_applied + torn + not_linearizable + undecided +
               anomalies ==
           0;
  }
  void Add(const Verdict& other);
  void Note(std::string sample);
};

// A key that one client wrote once.
Verdict CheckRegister(std::string_view key, std::string_view written, Fate fate,
                      const std::optional<std::string>& stored);

// A counter that many clients incremented by one. `returned` are the acknowledged answers.
struct CounterHistory {
  std::vector<int64_t> returned;
  uint64_t unknown = 0;
};
Verdict CheckCounter(std::string_view key, const CounterHistory& history, int64_t stored);

// A list to which each id was pushed once, or a set to which it was added.
using ListHistory = std::map<std::string, Fate>;
Verdict CheckList(std::string_view key, const ListHistory& history,
                  const std::vector<std::string>& stored);

// Checks accounts and a journal that were written by transfer transactions. Journal ids end in
// ":<from>:<to>:<amount>", with the account names of `balances`.
Verdict CheckTransfers(std::string_view key, const ListHistory& history,
                       const std::map<std::string, int64_t>& balances,
                       const std::vector<std::string>& journal);

}  // namespace crash
