// Reads an encoded value (value_codec.h) from pieces that may break anywhere, and passes on its
// elements. It buffers at most one element or block. The input is untrusted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/keyspace/item.h"
#include "storage/result.h"
#include "storage/types/packed.h"
#include "storage/types/stream.h"

namespace storage {

struct ValueHead {
  Type type = Type::kString;
  int64_t expire_at_ms = kNoExpiry;
  std::string_view note = {};  // Note::Encode, or empty.
  // The bytes of a string, if the parser knows the size. The blocks of a list or stream. The
  // members or fields of other collections.
  uint64_t count = 0;
  bool is_compact = false;     // A set, sorted set or hash in a packed or integer encoding.
  bool has_deadlines = false;  // A hash whose fields expire.
  std::string_view family_name = {};
  std::string_view family_head = {};
  StreamId last_id = {};  // Of a stream, like the next two.
  StreamId max_deleted_id = {};
  uint64_t entries_added = 0;
};

// Gets the head, and then the calls for its type in the order below. The views live until the call
// returns. A result of false makes the value malformed.
class ValueVisitor {
 public:
  virtual ~ValueVisitor() = default;
  virtual bool OnHead(const ValueHead& head) = 0;

  virtual bool OnStringBytes(std::string_view /*bytes*/) { return false; }
  virtual bool OnListBlock(Packed&& /*block*/) { return false; }
  virtual bool OnMember(std::string_view /*member*/) { return false; }
  virtual bool OnScoredMember(std::string_view /*member*/, double /*score*/) { return false; }
  virtual bool OnFieldDeadline(std::string_view /*field*/, int64_t /*at_ms*/) { return false; }
  virtual bool OnField(std::string_view /*field*/, std::string_view /*value*/) { return false; }
  virtual bool OnFamilyChunk(std::string_view /*chunk*/) { return false; }

  virtual bool OnStreamBlock(const StreamBlock& /*block*/) { return false; }
  // A group is followed by its consumers, and then by its pending entries in order of delivery.
  virtual bool OnGroup(std::string_view /*name*/, StreamId /*last_id*/, int64_t /*entries_read*/) {
    return false;
  }
  virtual bool OnConsumer(std::string_view /*name*/, int64_t /*seen_ms*/) { return false; }
  // `consumer` is an index into the group's consumers, and replaces the entry's pointer.
  virtual bool OnPending(const PendingEntry& /*entry*/, uint64_t /*consumer*/) { return false; }
  virtual bool OnProducers(StreamProducers::Limits /*limits*/, StreamProducers::Totals /*totals*/) {
    return false;
  }
  // The messages of one producer are consecutive.
  virtual bool OnMessage(std::string_view /*producer*/, std::string_view /*name*/,
                         StreamId /*id*/) {
    return false;
  }
};

class ValueParser {
 public:
  // `size` is that of the whole encoding, or 0 if it is unknown.
  ValueParser(ValueVisitor& visitor, uint64_t size);

  // Both return kCorrupt for malformed input.
  Status Add(std::string_view bytes);
  Status Finish();
};

}  // namespace storage
