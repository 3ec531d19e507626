#include "server/partition/execution/standby_record.h"

#include <doctest/doctest.h>

#include <vector>

namespace server {
namespace {

TEST_CASE("standby: records that differ combine to one that serves no half of anything") {
  using enum StandbyState;
  const auto combined = [](const std::vector<StandbyRecord>& records) {
    return CombinedRecord(records);
  };
  const StandbyRecord older{kFollowing, 1, 10, "older"};
  const StandbyRecord newer{kFollowing, 2, 20, "newer"};
  CHECK(combined({older, older}).state == kFollowing);
  CHECK(combined({older, newer}).state == kDamaged);
  CHECK(combined({older, newer}).position == "newer");
  CHECK(combined({older, newer}).serial != combined({older, {}}).serial);
  CHECK(combined({{}, older}).state == kDamaged);
  CHECK(combined({{kLoading, 3}, older}).state == kLoading);
  CHECK(combined({older, {kPromoted, 3, 10}}).state == kHeld);
  CHECK(combined({{kPromoted, 3, 10}, {}}).state == kPromoted);  // It has split since.
}

}  // namespace
}  // namespace server
