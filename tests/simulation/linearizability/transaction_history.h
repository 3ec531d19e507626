// The input of CheckTransactions: transactions on several keys, timed by one clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/history.h"

namespace linearizability {

// Appends to a list, or reads all of it.
struct ListAccess {
  std::string key;
  uint64_t appended = 0;            // Unique in the history. 0: it reads.
  uint64_t length = 0;              // The reply to an append. 0: unknown.
  std::vector<uint64_t> read = {};  // Counts for kDone only.
};

struct Transaction {
  int64_t invoked = 0;
  int64_t returned = 0;  // Counts for kDone only.
  Outcome outcome = Outcome::kUnknown;
  std::vector<ListAccess> accesses = {};  // In the order of execution.
  std::optional<int64_t> total = {};      // It has read all accounts of a bank, whose sum is 0.
  std::string unexpected = {};            // A reply that no correct server gives.
  std::string text = {};                  // For reports.
};

using TransactionHistory = std::vector<Transaction>;

}  // namespace linearizability
