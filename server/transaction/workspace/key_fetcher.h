// Turns what runs lack into lock requests, and keeps what the participants return.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "server/transaction/coordinator/plan.h"
#include "server/transaction/workspace/operation_log.h"
#include "server/transaction/workspace/page_fetcher.h"

namespace server {

// It serves one attempt.
class KeyFetcher {
 public:
  // `needs` collects the keys of all attempts. The first requests are for those that it has.
  KeyFetcher(const CoordinatorEnvironment& env, CopyNeeds& needs);

  void Want(CopyNeeds more);
  // Asks for trials of the pending operations, or for copies where those are cheaper or `copies`.
  void WantResults(int64_t now_ms, bool copies);
  // Returns nothing once all that was wanted has arrived.
  ByPartition<LockRequest> TakeRequests();
  void Accept(uint32_t partition, StepReply reply);

  const Copies& copies() const { return copies_; }
  OperationLog& operations() { return operations_; }
  // Estimates the memory that a run needs for what has arrived, and for the pieces still to come.
  size_t memory_bytes() const { return memory_bytes_; }
  // Whether a copy has replaced operations since the last call. A run cannot continue after that.
  bool TakeReplaced() { return std::exchange(replaced_, false); }
  bool TakeOutdatedPages() { return pages_.TakeOutdated(); }  // Nor after that.

 private:
  void Request(const CopyNeeds& needs);
  void RequestCopy(const KeyName& name, bool whole);
  void Replace(const KeyName& name);
  void ReplaceSimilar();
  void Accept(const ValuePiece& piece);

  const CoordinatorEnvironment& env_;
  CopyNeeds& needs_;
  Copies copies_;
  PageFetcher pages_{env_.map, copies_};
  OperationLog operations_;
  ByPartition<LockRequest> requests_;
  std::map<KeyName, uint64_t> cursors_;  // Of the wanted values that have not fully arrived.
  size_t received_bytes_ = 0;
  size_t memory_bytes_ = 0;
  bool replaced_ = false;
  int restarts_ = 0;             // The runs that have asked to replace a stub.
  uint64_t replaced_bytes_ = 0;  // The memory of the largest such value.
  uint64_t small_bytes_max_ = env_.workspace.small_bytes_max;
};

}  // namespace server
