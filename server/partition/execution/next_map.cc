#include "server/partition/execution/next_map.h"

#include <utility>

#include "server/partition/execution/errors.h"

namespace server {

void AwaitNextMap(const discovery::PartitionMap& map, uint64_t version, const RunSoon& soon,
                  Rerouting then, int checks_left) {
  soon([&map, version, soon, then = std::move(then), checks_left]() mutable {
    if (map.version() != version) return then.again();
    if (checks_left == 0)
      return then.fail(Outcome::Of(Outcome::Status::kNotExecuted, kSlotsMovedError));
    AwaitNextMap(map, version, soon, std::move(then), checks_left - 1);
  });
}

}  // namespace server
