// Draws pipelines on chains (chain_checker.h) of untagged keys, and records their history. They
// hold runs of SET, INCR, RPUSH or GET, with MGET, MSET, MULTI and scripts in between. It does no
// I/O, so the simulator and the crash test share it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/chain_checker.h"
#include "tests/simulation/linearizability/exchange.h"

namespace linearizability {

class ChainWorkload {
 public:
  struct Options {
    uint64_t seed = 1;
    std::string prefix = {};  // Of all keys.
    size_t writers = 1;
    size_t keys = 6;        // In each chain; at least 2.
    bool pipelines = true;  // False: each pipeline has one operation.
  };
  struct Step {
    Exchange exchange;  // It has one batch of commands.
    size_t operation;   // Its index in the history.
  };
  using Pipeline = std::vector<Step>;  // Send all steps at once, on one connection.

  explicit ChainWorkload(Options options);

  // The writer starts a new chain if one of its writes may still take effect.
  Pipeline DrawWrites(size_t writer, int64_t now);
  // Like DrawWrites, but it sets all registers: with MSET, or with one SET after the other.
  Pipeline DrawOvertakingWrites(size_t writer, int64_t now);
  Pipeline DrawReads(int64_t now);
  // An MGET of all strings of the writer's chain.
  Pipeline ReadStrings(size_t writer, int64_t now);
  // End the history with one for each chain.
  Pipeline ReadWholeChain(size_t chain, int64_t now);

  // Takes one reply for each command. Returns true if the step has succeeded.
  bool OnReplies(Step& step, const RespValues& replies, int64_t now);
  // The client will not read the reply. `end` is kUnknown, or kOwed with its deadline.
  void Abandon(const Step& step, ChainOperation::End end, int64_t deadline = 0);

  size_t chains() const { return chains_; }
  const ChainHistory& history() const { return history_; }

 private:
  using Indexes = std::vector<size_t>;  // Of keys in a chain.
  struct Writer {
    size_t chain;
    size_t previous_chain;
    uint64_t number = 0;
    size_t unsettled = 0;  // The writes to its chain that are neither done nor refused.
  };
  struct Draft {
    size_t chain;
    int64_t now;
    Writer* writer = nullptr;  // Null for an observer.
    Pipeline steps = {};
  };

  Draft Begin(size_t chain, int64_t now, Writer* writer = nullptr);
  Draft BeginWrites(size_t writer, int64_t now);
  void AddAnyWrite(Draft& draft);
  void AddAnyRead(Draft& draft);
  void AddWrite(Draft& draft, const Indexes& keys, bool as_mset);
  void AddRead(Draft& draft, const Indexes& keys, bool as_mget);
  void Add(Draft& draft, const Indexes& keys, Commands body, ChainOperation operation);
  Indexes KeysWith(bool (*wanted)(size_t key)) const;
  Indexes SomeOf(Indexes keys);
  std::string KeyName(size_t chain, size_t key) const;
  uint64_t Below(uint64_t bound);

  const Options options_;
  uint64_t random_;
  std::vector<Writer> writers_;
  size_t chains_ = 0;
  uint64_t last_pipeline_ = 0;
  ChainHistory history_;
};

}  // namespace linearizability
