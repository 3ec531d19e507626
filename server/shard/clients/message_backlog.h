// Bounds the unsent messages, invalidations and MONITOR lines of a shard's clients.
//
// There are two steps. First, the commands that may cause messages wait, so that clients that do
// read can catch up with a burst. If the backlog still grows, the clients with more than the
// average are closed.
#pragma once

#include <cstdint>

#include "server/shard/clients/connection.h"
#include "server/shard/clients/slot_table.h"

namespace server {

class MessageBacklog {
 public:
  MessageBacklog(ShardLoop& loop, const SlotTable<Connection>& connections)
      : loop_(loop), connections_(connections) {}

  // See SessionOwner::AdmitPush. It may write to sockets, but runs no command and closes no client.
  bool Admit(uint64_t connection, size_t bytes);
  // Notices that clients have caught up.
  void Refresh() {
    if (loop_.stats().message_bytes.get() != 0) Measure(/*sends=*/false);
  }
  bool slows_publishers() const { return slows_publishers_; }

 private:
  void Measure(bool sends);

  ShardLoop& loop_;
  const SlotTable<Connection>& connections_;
  size_t unmeasured_bytes_ = 0;
  size_t client_bytes_max_ = SIZE_MAX;  // A larger client loses its next message.
  bool slows_publishers_ = false;
  bool slows_writers_ = false;
};

}  // namespace server
