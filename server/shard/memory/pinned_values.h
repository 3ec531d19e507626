// A deleted or overwritten value stays in memory while a client reads it. That is work, so it may
// take the pool and what the keys leave free. Beyond that, its readers are closed.
#pragma once

namespace server {

class Shard;

void LimitPinnedValues(Shard& shard);

}  // namespace server
