// Lets a forwarding node take a large reply from its own replica (docs/internals/sessions.md).
//
// The leader runs the read as always, and sends a voucher in place of the reply. The follower runs
// the read again only if the voucher shows that its keys are as the leader has seen them. So the
// client gets the leader's reply, with all its guarantees.
//
// The follower could answer alone only if it waited for each commit and knew the leader's locks.
// Because the leader runs the read, locks, leases, expiry, eviction and statistics need no special
// case, and only the large reply stays off the network.
#pragma once

#include <cstddef>
#include <optional>

#include "resp/writer.h"
#include "server/partition/execution/command_batch.h"
#include "server/partition/execution/partition.h"
#include "server/partition/execution/request.h"

namespace server {

// The last entry that may have written one of the request's keys.
raft::Index LastWriteOf(Partition& partition, const Request& request);

// Whether the request is a kReadsIfFresh command that will only read.
bool IsFreshRead(const Partition& partition, const Request& request, int64_t now_ms);

// Whether it pays to make a reply of that size twice.
bool IsWorthVoucher(ReplicaUse use, const Command& command, size_t reply_bytes);

// On the leader, after the request has run and changed nothing. Returns nullopt unless the follower
// has been told to apply the last writes of its keys.
std::optional<ReadVoucher> VouchForRead(Partition& partition, const Request& request,
                                        const raft::Progress& follower);

// On the follower. Counts nothing and notifies nobody, because the leader has. Returns false if it
// cannot give the leader's reply; the caller must then discard what was written.
bool RepeatRead(Partition& partition, const Request& request, const ReadVoucher& voucher,
                resp::Writer& reply);

}  // namespace server
