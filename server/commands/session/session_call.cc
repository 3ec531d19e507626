#include "server/commands/session/session_call.h"

#include "server/api/services.h"
#include "server/commands/session/client_view.h"

namespace server {

bool SessionCall::covers_cluster() const {
  const Settings& settings = node.settings();
  return settings.cluster_enabled && Forwards(settings, session.origin);
}

bool SessionCall::sees_one_redis() const { return SeesOneRedis(node.settings(), session.origin); }

bool SessionCall::sees_cluster() const { return SeesCluster(node.settings(), session.origin); }

}  // namespace server
