#include "server/client/call_options.h"

#include <utility>

namespace server {

Deferred CallOptions::Apply(PartitionCall call, uint16_t slot) const {
  call.resp_version = resp_version;
  call.stale = stale;
  call.any_slot = any_slot;
  call.may_span = may_span && call.has_script();
  call.touches = touches;
  call.client = client;
  call.tracker = tracker;
  call.rights = rights;
  if (rights) call.user = rights->name();
  Deferred deferred = DeferredOf(std::move(call), slot);
  deferred.encrypted = encrypted;
  deferred.forwards = forwards;
  return deferred;
}

CallOptions CallOptionsOf(const ShardState& state, const Session& session, bool stale) {
  return {.database = session.database,
          .resp_version = session.resp_version,
          .stale = stale,
          .any_slot = Forwards(state, session),
          .touches = !session.modes.no_touch,
          .client = session.id,
          .tracker = session.tracking.ForReads(session.tracking.caching),
          .rights = session.login.rights,
          .encrypted = session.origin.encrypted,
          .forwards = session.origin.http,
          .may_span = MaySpan(state, ScopeOf(state, session))};
}

}  // namespace server
