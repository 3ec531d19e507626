// Lets the simulator look into a node, shrink its fixed limits, and disturb the steps of its
// transactions. A server has no instruments.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "discovery/partition_map.h"

namespace server {

class PartitionHost;
class Shard;
struct Deferred;
struct HostLiveOptions;
struct HostOptions;
struct Registry;
struct ReplyRoom;
struct WorkspaceOptions;
enum class ReplicaUse : uint8_t;

class Instruments {
 public:
  virtual ~Instruments() = default;

  virtual void Adjust(HostOptions& options) = 0;
  virtual void Adjust(HostLiveOptions& options) = 0;
  virtual void Adjust(WorkspaceOptions& options) = 0;
  virtual void Adjust(ReplicaUse& use) = 0;
  virtual void Adjust(ReplyRoom& room) = 0;
  virtual void AdjustIoThreads(size_t& count, size_t most) = 0;

  virtual void OnRegistry(const Registry& registry) = 0;  // Before its replicas are opened.
  virtual void OnStarted(Shard& shard) = 0;
  virtual void OnStopped(Shard& shard) = 0;
  virtual void OnOpened(Shard& shard, PartitionHost& host, const HostOptions& options) = 0;
  virtual void OnFlushed(PartitionHost& host) = 0;
  virtual void OnLost(PartitionHost& host, const std::string& reason) = 0;
  virtual void OnClosing(PartitionHost& host) = 0;
  virtual void OnSlotsMoved(PartitionHost& host, discovery::SlotEpoch epoch) = 0;
  // The shard's coordinator is about to send a step. False drops it.
  virtual bool OnStep(Shard& shard, uint32_t partition, Deferred& step) = 0;
};

}  // namespace server
