// Settings of the last release that no longer exist. Each prevents startup and names the step to
// take. Without a row, its variable in the environment would cause only a warning, and the node
// would behave differently after the upgrade. The manual and --help do not list them.
#include <vector>

#include "server/platform/config/setting_rows.h"

namespace server::setting_rows {

std::vector<Setting> RemovedRows() {
  return {
      {"cluster-features", When::kAtStart, "",
       RefusedKind{"remove it, since every cluster now has all features"}},
      {"cluster-require-proof", When::kAtStart, "",
       RefusedKind{
           "remove it, and if it was no, restart those nodes with 0.4.0, send 'CONFIG UNSET "
           "cluster-require-proof', and wait until they report no 'peers-unprotected'"}},
      {"cluster-forward", When::kAtStart, "",
       RefusedKind{"remove it, and unless the view is one-redis, set 'cluster-view forwarding' for "
                   "yes, or 'cluster-view redis-cluster' for no"}},
      {"cluster-standalone", When::kAtStart, "",
       RefusedKind{"remove it, and for yes, set 'cluster-view one-redis', with 'partitions 1' "
                   "unless you have set 'partitions'"}},
  };
}

}  // namespace server::setting_rows
