// The steps by which a cluster becomes a standby, or changes places with one
// (docs/internals/standby.md). Each may be repeated after a failure, and none of them leaves two
// clusters that take writes.
#pragma once

#include <string_view>

#include "base/function_ref.h"
#include "server/transfer/changes/cluster_link.h"

namespace server {

// Stops the cluster's own writes, and lets the relay replace its keys.
LinkResult<void> AwaitNewBase(ClusterLink& cluster);

// Makes the source a standby of its standby, without a copy. The relay must be running.
// `before_pause` runs while the source still takes writes.
LinkResult<void> SwitchOver(ClusterLink& source, ClusterLink& standby,
                            base::FunctionRef<LinkResult<void>()> before_pause);

// Visits the effects that the source has logged between `position` and now, in whole steps.
LinkResult<void> ForEachLaterWrite(ClusterLink& source, const StandbyPosition& position,
                                   EffectVisitor visit);

}  // namespace server
