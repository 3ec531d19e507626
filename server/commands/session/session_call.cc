#include "server/commands/session/session_call.h"

#include "base/memory_budget.h"
#include "server/api/services.h"
#include "server/commands/session/client_view.h"

namespace server {

bool SessionCall::covers_cluster() const {
  const Settings& settings = node.settings();
  return settings.cluster_enabled && Forwards(settings, session.origin);
}

bool SessionCall::sees_one_redis() const { return SeesOneRedis(node.settings(), session.origin); }

bool SessionCall::sees_cluster() const { return SeesCluster(node.settings(), session.origin); }

bool MayKeep(SessionCall& call, size_t total_bytes) {
  constexpr size_t kAlwaysBytes = 1 << 20;
  if (total_bytes <= kAlwaysBytes ||
      base::MayAllocate(call.node.state.memory, base::MemoryUse::kWork, 8 * total_bytes))
    return true;
  call.reply.Error("OOM Scripts, functions and users may each take an eighth of the free memory");
  return false;
}

}  // namespace server
