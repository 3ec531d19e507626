#include "server/families/search/best_hits.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/families/search/queries/limits.h"

namespace server::search {

BestHits::BestHits(const queries::Selection& selection, const queries::Query& query)
    : order_(OrderOf(selection, query)),
      final_order_(selection.sort_by.empty() ? order_ : OrderOf(selection, {})),
      count_(query.nearest ? query.nearest->count : selection.count) {}

queries::Result<void> BestHits::Take(StepReply& reply, StepRequest& request) {
  total_ += reply.total;
  for (queries::Hit& hit : reply.hits) {
    bytes_ += BytesOf(hit);
    hits_.push_back(std::move(hit));
  }
  // Trimming less often than for each step keeps the time linear.
  const bool is_due =
      request.bound.empty() || hits_.size() / 2 >= count_ || bytes_ > queries::kHitsBytesMax;
  if (count_ != 0 && hits_.size() >= count_ && is_due) {
    Trim();
    request.bound = {hits_.back()};
    request.bound[0].values.clear();
  }
  if (bytes_ > queries::kHitsBytesMax) return std::unexpected(std::string(queries::kHitsTooLarge));
  return {};
}

// Afterwards the worst hit is the last one.
void BestHits::Trim() {
  const auto end = hits_.begin() + static_cast<ptrdiff_t>(count_);
  std::nth_element(hits_.begin(), end - 1, hits_.end(), std::bind_front(queries::Precedes, order_));
  for (auto hit = end; hit != hits_.end(); ++hit) bytes_ -= BytesOf(*hit);
  hits_.erase(end, hits_.end());
}

void BestHits::Clear() {
  hits_ = std::vector<queries::Hit>();
  bytes_ = total_ = 0;
}

uint64_t BestHits::total() const {
  return order_ == queries::Order::kDistance ? std::min<uint64_t>(hits_.size(), count_) : total_;
}

std::vector<queries::Hit> BestHits::Release() {
  if (count_ == 0) return {};
  if (hits_.size() > count_) Trim();
  std::sort(hits_.begin(), hits_.end(), std::bind_front(queries::Precedes, final_order_));
  return std::move(hits_);
}

}  // namespace server::search
