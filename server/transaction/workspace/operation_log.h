// The operations that the runs of an attempt have made on large values, and their results.
//
// A result holds only after the same earlier operations on its key. A run that departs from them
// drops the rest, and its operations on that key are pending until a trial has answered them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/transaction/workspace/partial_keyspace.h"

namespace server {

class OperationLog {
 public:
  void BeginRun();
  // The run is about to repeat its pending operations.
  void Rewind();

  // Adds the run's next operation on the key. Returns null if it is pending. The result is valid
  // until the next call. `access` is that of the item.
  const OperationResult* Add(const KeyName& name, Operation operation, uint32_t access);
  // Returns a recent reply to a command like the key's last one, or null.
  const std::string* FindSimilarReply(const KeyName& name) const;

  size_t pending_count() const { return pending_count_; }
  // In the order of their first pending operations.
  const std::vector<KeyName>& pending_keys() const { return pending_keys_; }
  // Whether the key's trials have repeated more work than copying its value would take.
  bool PrefersCopy(const KeyName& name, uint64_t memory_bytes) const;
  Trial TrialFor(const KeyName& name, uint64_t size);
  void Accept(TrialResult trial);

 private:
  struct History {
    std::vector<Operation> operations;
    std::vector<OperationResult> results;  // Of the first operations.
    std::vector<size_t> writes;            // The indexes of the results that have effects.
    uint64_t run = 0;                      // The last one that used the key.
    size_t next = 0;                       // In that run, and not counting what is pending.
    bool is_pending = false;
    uint32_t access = 0;  // Before the first pending operation.
    int trials = 0;
    uint64_t repeated_bytes = 0;  // The cost of its trials, as bytes that could have been copied.
  };

  std::map<KeyName, History> histories_;
  std::vector<KeyName> pending_keys_;
  size_t pending_count_ = 0;
  uint64_t run_ = 0;
};

}  // namespace server
