// Builds an item from the elements that a parser passes on. Its whole state is a PartialValue, so
// a new filler can go on where an earlier one stopped.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "storage/keyspace/value_codec.h"
#include "storage/keyspace/value_parser.h"

namespace storage {

struct PartialValue {
  struct Head {  // See ValueHead.
    Type type = Type::kString;
    int64_t expire_at_ms = kNoExpiry;
    std::string note;
    uint64_t count = 0;
    bool stays_unfinished = false;  // The encoding is that of an UnfinishedFamily.

    static auto Fields(auto& self) {
      return std::tie(self.type, self.expire_at_ms, self.note, self.count, self.stays_unfinished);
    }
  };

  Head head;
  // Both are null until they have contents. They have any key, and no expiry.
  ItemPtr item;
  ItemPtr deadlines;  // A sorted set, with the deadlines of the fields that have not arrived.
};

// Whether the payload is that of a packed collection, which DecodeCompact reads in one step.
bool IsCompact(Type type, std::string_view payload);
// Returns null for malformed input.
ItemPtr DecodeCompact(std::string_view key, const ValuePrefix& prefix, std::string_view payload,
                      uint64_t hash_seed);

class ValueFiller final : public ValueVisitor {
 public:
  ValueFiller(PartialValue& value, uint64_t hash_seed) : value_(value), hash_seed_(hash_seed) {}

  // Completes the item after the parser has finished. Returns false if it is malformed.
  bool Finish(std::string_view key);

  bool OnHead(const ValueHead& head) override;
  bool OnCompact(Type type, std::string_view payload) override;
  bool OnStringBytes(std::string_view bytes) override;
  bool OnListBlock(Packed&& block) override;
  bool OnMember(std::string_view member) override;
  bool OnScoredMember(std::string_view member, double score) override;
  bool OnFieldDeadline(std::string_view field, int64_t at_ms) override;
  bool OnField(std::string_view field, std::string_view value) override;
  bool OnFamilyChunk(std::string_view chunk) override;
  bool OnStreamBlock(StreamBlock&& block) override;
  bool OnGroup(std::string_view name, StreamId last_id, int64_t entries_read) override;
  bool OnConsumer(std::string_view name, int64_t seen_ms) override;
  bool OnPending(const PendingEntry& entry, uint64_t consumer) override;
  bool OnProducers(StreamProducers::Limits limits, StreamProducers::Totals totals) override;
  bool OnMessage(std::string_view producer, std::string_view name, StreamId id) override;

 private:
  Item& Collection();
  StreamGroup& LastGroup();

  PartialValue& value_;
  const uint64_t hash_seed_;
  std::vector<NamedConsumer*> consumers_;  // Of the last group, once a pending entry needs them.
};

}  // namespace storage
