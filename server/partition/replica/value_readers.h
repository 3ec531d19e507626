// Reads cold values for a shard's replicas, without blocking the shard's thread.
#pragma once

#include <functional>
#include <memory>
#include <span>

#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class ValueReaders {
 public:
  using Reads = std::span<const std::shared_ptr<storage::ValueRead>>;

  virtual ~ValueReaders() = default;
  // Sets the values of the reads, and reports each once to `done`, on this thread and never from
  // within this call. The reads of a scan are reported together.
  virtual void Read(Reads reads, storage::Urgency urgency, std::function<void(Reads)> done) = 0;
};

}  // namespace server
