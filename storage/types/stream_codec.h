// The records of an encoded stream. stream_codec.cc draws the format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/types/stream.h"

namespace storage {

inline constexpr size_t kPendingHeadBytes = 32;

void EncodeStreamHead(const Stream& stream, std::string& out);
void EncodeGroupHead(const StreamGroup& group, std::string& out);
void EncodeConsumer(const NamedConsumer& consumer, std::string& out);
void EncodePendingHead(const PendingEntry& entry, std::string& out);  // Up to its consumer.
void EncodeProducersHead(const StreamProducers& producers, std::string& out);
// Appends nothing if there is no such producer.
void EncodeProducer(const StreamProducers& producers, std::string_view name, std::string& out);

}  // namespace storage
