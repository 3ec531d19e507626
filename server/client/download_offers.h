// The frozen values that a thread keeps for downloads (docs/internals/large-values.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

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
  void OnSecond(base::BudgetRef memory);
  void DropPinned();  // For a process that is about to exceed its memory.

 private:
  struct Offer {
    std::unique_ptr<OutputSource> source;
    uint64_t sent_bytes = 0;
    bool has_progressed = false;  // In this second.
    int silent_seconds = 0;
    Hoarding hoarding = {};
  };

  const SendDownloadMessage send_;
  // The reader learns that one was dropped when it sends its next window.
  std::map<uint64_t, Offer> offers_;
};

}  // namespace server
