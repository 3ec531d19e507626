// Merges the hits of all steps, and keeps those that a query asks for.
#pragma once

#include <cstdint>
#include <vector>

#include "server/families/search/step.h"

namespace server::search {

class BestHits {
 public:
  BestHits(const queries::Selection& selection, const queries::Query& query);

  // Takes the reply's hits. Once it has enough, it sets the request's bound.
  queries::Result<void> Take(StepReply& reply, StepRequest& request);
  void Clear();

  // With the copy of the array when it grows.
  size_t memory_bytes() const { return bytes_ + hits_.size() * sizeof(queries::Hit); }
  uint64_t count() const { return count_; }  // Of the hits that it keeps.
  uint64_t total() const;                    // Of all matches. With KNN, at most k match.
  std::vector<queries::Hit> Release();       // In the order of the reply.

 private:
  void Trim();

  const queries::Order order_;
  const queries::Order final_order_;
  const uint64_t count_;
  std::vector<queries::Hit> hits_;
  size_t bytes_ = 0;
  uint64_t total_ = 0;
};

}  // namespace server::search
