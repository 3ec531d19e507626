// A forwarded call and its outcome as bytes. This is the only code that knows that encoding.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/call/protocol_version.h"
#include "server/partition/execution/partition_call.h"

namespace server {

// `protocol` is the version that the cluster speaks.
void Encode(const PartitionCall& call, const std::optional<CallOrigin>& origin, uint32_t protocol,
            std::string& out);
inline void Encode(const PartitionCall& call, std::string& out) {
  Encode(call, call.origin, kProtocolVersion, out);
}
// Treats the bytes as untrusted, and returns nullopt for malformed input or an unknown command.
std::optional<PartitionCall> DecodePartitionCall(std::string_view bytes);

std::string EncodeOutcome(Outcome outcome);
Outcome DecodeOutcome(std::string bytes);

}  // namespace server
