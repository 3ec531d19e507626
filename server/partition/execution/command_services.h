// The services that running commands need from their shard. The defaults do nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/call/call.h"
#include "server/partition/execution/download_ticket.h"
#include "server/partition/execution/nested_audit.h"
#include "server/partition/execution/request.h"

namespace server {

struct PartitionCall;

// Whether any node of the cluster keeps a stream for Redis replicas.
enum class RedisReplicas : uint8_t {
  kNone,
  kPossible,  // A member has not announced itself, or did have one before it fell silent.
  kSome,
};

// The value of a reply that has only its head; see resp::Writer::Borrow.
struct LentValue {
  storage::Keyspace& keyspace;
  const storage::Item& item;
  resp::Writer::Rest rest;
  int resp_version;
  size_t bytes;  // Of a string, or an estimate for the elements.
};

class CommandServices {
 public:
  virtual ~CommandServices() = default;
  // See CommandRunner for these two.
  virtual int64_t Publish(ChannelKind /*kind*/, std::string_view /*channel*/,
                          std::string_view /*message*/) {
    return 0;
  }
  virtual scripting::Engine* scripts() { return nullptr; }
  // These two surround each run of a call that has Caller::counted_by. Its lookups are missing from
  // the partition's counts.
  virtual void BeginRemoteCall(const PartitionCall& /*call*/) {}
  virtual void EndRemoteCall(const PartitionCall& /*call*/, const KeyCounts& /*lookups*/,
                             std::string_view /*reply*/, const BlockRequest* /*block*/) {}
  // The bytes that a partition of that size may gain on its fullest node, including OverdraftOf. It
  // disregards maxmemory, which would otherwise stop a move of slots halfway. This shard must lead
  // the partition.
  virtual uint64_t RoomOnReplicas(uint32_t /*partition*/, uint64_t /*bytes*/) { return UINT64_MAX; }
  virtual RedisReplicas FindRedisReplicas() { return RedisReplicas::kNone; }
  // Freezes the value for a download. The ticket has no head. Returns nullopt if there are too
  // many.
  virtual std::optional<DownloadTicket> Offer(const LentValue& /*value*/) { return std::nullopt; }
  // Returns what Publish would.
  virtual int64_t CountReceivers(ChannelKind /*kind*/, std::string_view /*channel*/) { return 0; }
  // Reports the duration of a deferred command, which its connection cannot measure. See ReadTicks.
  // With `is_nested`, OnNested reports it too.
  virtual void OnRan(const Request& /*request*/, uint64_t /*ticks*/, bool /*is_nested*/) {}
  // A command of a transaction or script has run. `error` is its reply if it has failed.
  virtual void OnNested(const Command& /*command*/, uint64_t /*ticks*/,
                        std::string_view /*error*/) {}
  virtual void OnAudited(const NestedAudit& /*audit*/) {}
  virtual base::Stamp Moment() { return 0; }  // It precedes all entries that are sealed later.
  // A transaction that this shard has coordinated has looked up keys. Its participants count none.
  virtual void OnLookups(uint64_t /*hits*/, uint64_t /*misses*/) {}
};

}  // namespace server
