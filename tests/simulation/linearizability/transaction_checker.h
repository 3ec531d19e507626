// Checks that a history of transactions is strictly serializable, in time linear in its size.
//
// Lists only grow and their elements are unique, so the longest read of a list shows the order of
// its appends. That gives the dependencies between transactions, and a cycle among them is an
// anomaly (Kingsbury and Alvaro, "Elle", VLDB 2020). Lost appends show only if the history ends
// with a read of their lists.
#pragma once

#include <string>
#include <vector>

#include "tests/simulation/linearizability/transaction_history.h"

namespace linearizability {

struct Anomaly {
  enum class Kind {
    kUnexpectedReply,
    kWrongTotal,
    kDivergentReads,  // Neither of two reads of a list is a prefix of the other.
    kUnknownElement,
    kDuplicateElement,
    kAbortedRead,  // An append that was answered "not executed" is visible.
    kInternal,     // A transaction's replies contradict its own appends.
    kCycle,        // At most one is reported.
  };

  Kind kind;
  std::string report;
};

std::vector<Anomaly> CheckTransactions(const TransactionHistory& history);

}  // namespace linearizability
