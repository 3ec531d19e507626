#include "server/families/search/queries/query_memory.h"

#include <utility>

namespace server::queries {

// It leaves some memory to the steps, without which no query could end.
base::Grant QueryMemory::GrowTo(size_t bytes, bool waits) {
  constexpr size_t kLeftBytes = 2 << 20;
  const size_t more = bytes - reservation_.bytes() + kLeftBytes;
  base::Grant grant = base::Grant::kLater;
  if (waits) grant = reservation_.GrowOrWait(more);
  if (!waits && reservation_.Grow(more)) grant = base::Grant::kYes;
  reservation_.ShrinkTo(bytes);
  return grant;
}

Result<void> QueryMemory::Hold(Part part, size_t bytes) {
  if (refused()) return NoMemory();
  if (held_bytes_ > settled_bytes_ + base::kUnreservedBytes)
    reservation_.Settle(held_bytes_ - std::exchange(settled_bytes_, held_bytes_));
  held_bytes_ += bytes - std::exchange(parts_[part], bytes);
  if (held_bytes_ <= reservation_.bytes() + base::kUnreservedBytes ||
      GrowTo(held_bytes_, /*waits=*/false) == base::Grant::kYes)
    return {};
  wanted_bytes_ = held_bytes_;
  return NoMemory();
}

void QueryMemory::Release() {
  parts_ = {};
  held_bytes_ = settled_bytes_ = 0;
  reservation_.ShrinkTo(0);
}

base::Grant QueryMemory::Restart() {
  Release();
  if (!refused()) return base::Grant::kYes;
  base::Grant grant = GrowTo(2 * wanted_bytes_, /*waits=*/true);
  if (grant == base::Grant::kNever)
    grant = GrowTo(wanted_bytes_ + wanted_bytes_ / 4, /*waits=*/true);
  if (grant == base::Grant::kYes) wanted_bytes_ = 0;
  return grant;
}

std::optional<base::Reservation> QueryMemory::Keep(size_t bytes) {
  if (bytes > reservation_.bytes() && GrowTo(bytes, /*waits=*/false) != base::Grant::kYes) {
    wanted_bytes_ = std::max(bytes, held_bytes_);
    return std::nullopt;
  }
  reservation_.Settle();
  reservation_.ShrinkTo(bytes);
  return std::move(reservation_);
}

}  // namespace server::queries
