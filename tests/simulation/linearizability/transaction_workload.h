// Draws transactions on small groups of untagged keys: appends to lists, transfers between
// accounts, and tokens that move between lists. They run as MULTI, scripts, WATCH and multi-key
// commands, among single-key commands on the same keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/exchange.h"

namespace linearizability {

class TransactionWorkload {
 public:
  struct Options {
    uint64_t seed = 1;
    std::string prefix = {};  // Of all keys.
    size_t groups = 2;        // Of each kind, in use at a time.
    size_t keys = 4;          // In each group; at least 2.
  };

  explicit TransactionWorkload(Options options);

  Exchange Draw();
  // One read for each group that was ever used. End the history with them.
  std::vector<Exchange> FinalReads() const;

 private:
  using Keys = std::vector<std::string>;
  using Plan = Exchange::Options;

  Keys KeysOf(const std::string& kind, size_t group) const;
  Keys DrawKeys(const std::string& kind, size_t group);
  Plan OnLists();
  Plan OnAccounts();
  Plan Transfer(const Keys& keys);
  Plan OnTokens();
  Plan InAnyForm(Plan plan);
  uint64_t Below(uint64_t bound);

  const Options options_;
  uint64_t random_;
  uint64_t last_element_ = 0;
  uint64_t list_transactions_ = 0;
};

}  // namespace linearizability
