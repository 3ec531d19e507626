// Reads an encoded value (value_codec.h) from pieces that may break anywhere, and passes on its
// elements. It buffers at most one element or block. The input is untrusted. Only a visitor can
// find duplicate members, deadlines without a field, and stream blocks that are out of order.
#pragma once

#include <bit>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "storage/keyspace/item.h"
#include "storage/result.h"
#include "storage/types/packed.h"
#include "storage/types/stream.h"

namespace storage {

// What precedes the payload of every value.
struct ValuePrefix {
  Type type = Type::kString;
  int64_t expire_at_ms = kNoExpiry;
  std::string_view note = {};
};

// These return nullopt for malformed input.
std::optional<ValuePrefix> TakeValuePrefix(std::string_view& bytes);
std::optional<Packed> DecodeListBlock(std::string_view bytes);
// The first byte of the payload of an unpacked set, sorted set or hash. Lower kinds are compact.
int UnpackedKindOf(Type type);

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
  // Gets a compact payload when the parser finishes. By default, it passes on the elements.
  virtual bool OnCompact(Type type, std::string_view payload);

  virtual bool OnStringBytes(std::string_view /*bytes*/) { return false; }
  virtual bool OnListBlock(Packed&& /*block*/) { return false; }
  virtual bool OnMember(std::string_view /*member*/) { return false; }
  virtual bool OnScoredMember(std::string_view /*member*/, double /*score*/) { return false; }
  // Deadlines come in the order of their times, and fields in any order.
  virtual bool OnFieldDeadline(std::string_view /*field*/, int64_t /*at_ms*/) { return false; }
  virtual bool OnField(std::string_view /*field*/, std::string_view /*value*/) { return false; }
  virtual bool OnFamilyChunk(std::string_view /*chunk*/) { return false; }

  virtual bool OnStreamBlock(StreamBlock&& /*block*/) { return false; }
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

// A parser between two records, without a buffer. The ledger stores it (staged_value.h), so the
// fields and the numbers of the stages never change.
struct ParserState {
  enum class Stage : uint8_t {
    kHead,
    kCompact,
    kTail,  // The bytes of a string or the chunks of a family's value, up to the end.
    kDeadlinesHead,
    kDeadlines,
    kElements,
    kGroupCount,
    kGroups,
    kConsumers,
    kPendingCount,
    kPending,
    kProducersHead,
    kProducers,
    kMessages,
    kEnd,
  };

  // Removes the whole records from `bytes`. Returns how many bytes to add to the rest before the
  // next call is of use, or nullopt for malformed input.
  std::optional<uint64_t> Parse(std::string_view& bytes, ValueVisitor& visitor);
  bool Finish(std::string_view rest, ValueVisitor& visitor) const;
  // What a ValueFiller allocates for a record of this size, while the record is still buffered.
  uint64_t BytesToStore(uint64_t record_bytes) const {
    return (stage == Stage::kHead ? 2 : 1) * record_bytes;  // A family keeps its head twice.
  }

  static auto Fields(auto& self) {
    return std::tie(self.size, self.parsed_bytes, self.stage, self.type, self.count,
                    self.inner_count, self.consumers, self.deadline_bytes, self.last_score,
                    self.name);
  }

  uint64_t size = 0;
  uint64_t parsed_bytes = 0;
  Stage stage = Stage::kHead;
  Type type = Type::kString;
  uint64_t count = 0;        // The elements, groups or producers that are left.
  uint64_t inner_count = 0;  // The deadlines, consumers, pending entries or messages that are left.
  uint64_t consumers = 0;    // Of the group.
  uint64_t deadline_bytes = 0;  // That are left.
  uint64_t last_score = std::bit_cast<uint64_t>(-std::numeric_limits<double>::infinity());
  std::string name = {};  // The last member, or the producer.
};

class ValueParser {
 public:
  // `size` is that of the whole encoding, or 0 if it is unknown.
  ValueParser(ValueVisitor& visitor, uint64_t size) : visitor_(visitor), state_{.size = size} {}

  // Both return kCorrupt for malformed input.
  Status Add(std::string_view bytes);
  Status Finish();
  // The buffer, and what a ValueFiller will allocate for its bytes.
  size_t pending_bytes() const { return buffer_.size() + state_.BytesToStore(buffer_.size()); }

 private:
  ValueVisitor& visitor_;
  ParserState state_;
  std::string buffer_;                         // A record that is cut.
  std::optional<uint64_t> missing_bytes_ = 0;  // The last result of ParserState::Parse.
};

}  // namespace storage
