// A forwarded call and its outcome as bytes. This is the only code that knows that encoding.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/partition/execution/partition_call.h"

namespace server {

// Decoding treats the bytes as untrusted, and returns nullopt for malformed input or an unknown
// command.
void Encode(const PartitionCall& call, const std::optional<CallOrigin>& origin, std::string& out);
inline void Encode(const PartitionCall& call, std::string& out) { Encode(call, call.origin, out); }
std::optional<PartitionCall> DecodePartitionCall(std::string_view bytes);

// `has_origin`: the call came with a CallOrigin, so its sender knows the marks of call format 2.
std::string EncodeOutcome(Outcome outcome, bool has_origin);
Outcome DecodeOutcome(std::string bytes);

}  // namespace server
