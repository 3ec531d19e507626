// The frozen values that a thread keeps for downloads (docs/internals/large-values.md).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/function_ref.h"
#include "server/client/download_message.h"
#include "server/client/hoarding.h"
#include "server/client/output_source.h"

namespace server {

class DownloadOffers {
 public:
  explicit DownloadOffers(SendDownloadMessage send) : send_(std::move(send)) {}

  // Returns the offer's id, or nullopt if there are too many.
  std::optional<uint64_t> Add(std::unique_ptr<OutputSource> source);
  void OnMessage(raft::NodeId from, const DownloadMessage& message);
  // Sends the pieces that readers have asked for, as far as the links to their nodes take them.
  void Serve(base::FunctionRef<bool(raft::NodeId)> is_congested);
  bool has_work() const { return !asked_.empty(); }
  void OnSecond(base::BudgetRef memory);
  void ForEachPin(base::FunctionRef<void(uint64_t id, size_t bytes)> visit) const;
  void Drop(uint64_t id) { offers_.erase(id); }

 private:
  struct Offer {
    std::unique_ptr<OutputSource> source;
    raft::NodeId node = raft::kNobody;  // These two are the reader's.
    uint32_t shard = 0;
    uint64_t asked_bytes = 0;
    uint64_t sent_bytes = 0;
    bool has_progressed = false;  // In this second.
    int silent_seconds = 0;
    Hoarding hoarding = {};
  };

  bool SendPiece(uint64_t id, Offer& offer);

  const SendDownloadMessage send_;
  // The reader learns that one was dropped when it sends its next window.
  std::map<uint64_t, Offer> offers_;
  std::deque<uint64_t> asked_;  // The offers that owe pieces, and perhaps dropped ones.
};

}  // namespace server
