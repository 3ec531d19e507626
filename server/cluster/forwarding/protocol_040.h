// Calls and Raft messages in the form of 0.4.0, which has no fields for some of their facts. It
// refuses unknown kinds and trailing bytes, so nodes write this form while their cluster speaks the
// protocol of 0.4.0.
//
// This file and the others named *_040 can go once no cluster has to roll from 0.4.0.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/little_endian.h"
#include "raft/core/message.h"
#include "server/cluster/forwarding/forwarder.h"
#include "server/partition/execution/partition_call.h"

namespace server {

// It stands for a reply of more than kForwardedReplyBytesMax, even if the call has written.
inline constexpr std::string_view kDroppedReplyOf040 =
    "-ERR The command ran, but its reply is too large for cluster-forward: ask the node that leads "
    "the key\r\n";

void PutStepFor040(const PartitionCall::Step& step, std::string& out);  // The step has terms.
// Reads what follows the kind. Returns false for an unknown kind or malformed bytes.
bool TakeStepOf040(uint8_t kind, base::Reader& in, PartitionCall::Step& step);

// The header holds the terms of a script call.
CallHeader HeaderFor040(CallHeader header, const PartitionCall& call);
void ReadHeaderOf040(const CallHeader& header, PartitionCall& call);

// These leave the messages that both releases share as they are.
void ConvertFor040(raft::Message& message);
void ConvertFrom040(raft::Message& message);

}  // namespace server
