// Idempotent producers: the options IDMP and IDMPAUTO of XADD, XCFGSET and XIDMPRECORD.
//
// Messages are logged as XIDMPRECORD beside a plain XADD, so that a Redis replica before 8.6 skips
// only them. In our own log, an XIDMPRECORD of a known message counts a duplicate.
#pragma once

#include <optional>
#include <string>

#include "server/call/call.h"
#include "storage/types/stream.h"

namespace server::commands {

// Returns the name that IDMPAUTO gives to a message. It is Redis's, since masters and files may
// bring messages, and does not depend on the order of the pairs.
std::string NameOfContents(storage::Stream::Pairs pairs);

// Returns the stream's own limits, or else the node's settings.
storage::StreamProducers::Limits ProducerLimitsOf(const Call& call, const storage::Stream& stream);

// Returns the entry that the message has added, unless the stream has forgotten it.
std::optional<storage::StreamId> FindMessage(const Call& call, const storage::Stream& stream,
                                             const storage::StreamMessage& message);

// Call these within a Change. They log what they do.
void RecordMessage(Call& call, storage::Stream& stream, const storage::StreamMessage& message,
                   storage::StreamId id);
void CountDuplicate(Call& call, storage::Stream& stream, const storage::StreamMessage& message,
                    storage::StreamId id);

// Frees the memory of expired messages. Call it within the Change that has appended an entry.
void RemoveExpiredMessages(const Call& call, storage::Stream& stream);

}  // namespace server::commands
