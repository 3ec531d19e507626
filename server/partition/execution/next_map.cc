#include "server/partition/execution/next_map.h"

#include <utility>

namespace server {

void AwaitNextMap(const discovery::PartitionMap& map, uint64_t version, const RunSoon& soon,
                  std::function<void(bool changed)> done, int checks_left) {
  soon([&map, version, soon, done = std::move(done), checks_left]() mutable {
    if (map.version() != version || checks_left == 0) return done(map.version() != version);
    AwaitNextMap(map, version, soon, std::move(done), checks_left - 1);
  });
}

}  // namespace server
