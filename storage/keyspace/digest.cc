#include "storage/keyspace/digest.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <bit>
#include <cstdio>
#include <cstring>
#include <deque>
#include <initializer_list>
#include <string>

#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/keyspace/value_parser.h"
#include "storage/keyspace/value_pins.h"
#include "storage/types/bytes_view.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/stream.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

struct Words {
  uint64_t low = 0;
  uint64_t high = 0;
};

Words Of(const void* bytes, size_t size, uint64_t seed = 0) {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(bytes, size, seed);
  return {.low = hash.low64, .high = hash.high64};
}

Words Of(std::string_view bytes, uint64_t seed = 0) { return Of(bytes.data(), bytes.size(), seed); }

// Hashes an ordered pair. Both parts have a fixed size, so the input is unambiguous.
Words Join(const Words& first, const Words& second) {
  const uint64_t both[] = {first.low, first.high, second.low, second.high};
  return Of(both, sizeof both);
}

void AddTo(Words& sum, const Words& added) {
  sum.low += added.low;
  sum.high += added.high + (sum.low < added.low ? 1 : 0);
}

void AppendIntegers(std::string& out, std::initializer_list<uint64_t> integers) {
  for (const uint64_t integer : integers) {
    out.append(reinterpret_cast<const char*>(&integer), sizeof integer);
  }
}

// Hashes the elements of a collection, which come from the value itself or from a parser.
class ElementHash final : public ValueVisitor {
 public:
  Words value() const { return value_; }

  void OnElement(std::string_view element) { value_ = Join(value_, Of(element)); }
  bool OnHead(const ValueHead& /*head*/) override { return true; }
  bool OnListBlock(Packed&& block) override {
    IntegerBuffer digits;
    for (Packed::Position at = block.begin(); at != block.end(); at = Packed::Next(at))
      OnElement(Packed::Read(at, digits));
    return true;
  }
  bool OnMember(std::string_view member) override { return Add(Of(member)); }
  bool OnScoredMember(std::string_view member, double score) override {
    // Normalize -0, which only the unpacked encoding preserves.
    value_ = Join(value_, Of(member, std::bit_cast<uint64_t>(score + 0.0)));
    return true;
  }
  bool OnFieldDeadline(std::string_view field, int64_t at_ms) override {
    return Add(Of(field, static_cast<uint64_t>(at_ms)));
  }
  bool OnField(std::string_view field, std::string_view value) override {
    return Add(Join(Of(field), Of(value)));
  }

 private:
  bool Add(const Words& words) {
    AddTo(value_, words);
    return true;
  }

  Words value_;
};

// The same for a stream. Its pending entries must come in the order of their ids.
class StreamHash final : public ValueVisitor {
 public:
  explicit StreamHash(const Stream& stream) {
    AppendIntegers(head_, {stream.last_id().ms, stream.last_id().seq, stream.max_deleted_id().ms,
                           stream.max_deleted_id().seq, stream.entries_added()});
    // Replicas forget messages by their own clocks, so only the limits are the same on all.
    const StreamProducers* producers = stream.producers();
    if (producers != nullptr && producers->limits() != StreamProducers::Limits())
      AppendIntegers(limits_, {producers->limits().duration_s, producers->limits().messages});
  }

  Words Finish() {
    value_ = Join(value_, Section());
    return limits_.empty() ? value_ : Join(value_, Of(limits_));
  }

  bool OnHead(const ValueHead& /*head*/) override { return true; }
  bool OnStreamBlock(StreamBlock&& block) override {
    AddEntries(block);
    return true;
  }
  // Hashes entry by entry, because replicas may have different block boundaries.
  void AddEntries(const StreamBlock& block) {
    // Growing by doubling would hold a long entry twice. The text has its id in full.
    text_.reserve(std::max(text_.capacity(), 2 * block.end()));
    for (StreamBlock::Position at = block.begin(); at != block.end(); at = block.Next(at)) {
      const StreamEntry entry = block.At(at);
      text_.clear();
      AppendIntegers(text_, {entry.id.ms, entry.id.seq});
      entry.ForEach([this](std::string_view field, std::string_view value) {
        AppendString(text_, field);
        AppendString(text_, value);
      });
      value_ = Join(value_, Of(text_));
    }
  }
  bool OnGroup(std::string_view name, StreamId last_id, int64_t entries_read) override {
    value_ = Join(value_, Section());
    AppendString(head_, name);
    AppendIntegers(head_, {last_id.ms, last_id.seq, static_cast<uint64_t>(entries_read)});
    consumers_.clear();
    in_group_ = true;
    return true;
  }
  // Leaves out when consumers were last seen: only deliveries are the same on all replicas.
  bool OnConsumer(std::string_view name, int64_t /*seen_ms*/) override {
    consumers_.emplace_back(name);
    return true;
  }
  bool OnPending(const PendingEntry& entry, uint64_t consumer) override {
    return OnPendingOf(entry, consumers_[consumer]);
  }
  bool OnPendingOf(const PendingEntry& entry, std::string_view consumer) {
    text_.clear();
    AppendIntegers(text_, {entry.id.ms, entry.id.seq, static_cast<uint64_t>(entry.delivered_ms),
                           entry.deliveries});
    section_ = Join(Section(), Of(text_.append(consumer)));
    return true;
  }
  bool OnProducers(StreamProducers::Limits /*limits*/,
                   StreamProducers::Totals /*totals*/) override {
    return true;
  }
  bool OnMessage(std::string_view /*producer*/, std::string_view /*name*/,
                 StreamId /*id*/) override {
    return true;
  }

 private:
  // The hash of the stream's counters, or of the current group so far.
  Words Section() {
    if (head_.empty()) return section_;
    if (in_group_) AppendIntegers(head_, {consumers_.size()});
    for (const std::string& consumer : consumers_) AppendString(head_, consumer);
    return section_ = Of(std::exchange(head_, {}));
  }

  Words value_;
  Words section_;
  std::string head_;  // Of the section, until it is hashed.
  bool in_group_ = false;
  std::deque<std::string> consumers_;
  std::string limits_;
  std::string text_;
};

Words HashStream(const Stream& stream) {
  StreamHash hash(stream);
  for (const StreamBlock& block : stream.blocks()) hash.AddEntries(block);
  for (const auto& [name, group] : stream.groups()) {
    hash.OnGroup(name, group.last_id(), group.entries_read());
    for (const NamedConsumer& consumer : group.consumers()) hash.OnConsumer(consumer.first, 0);
    group.pending().ForEachFrom(kStreamIdMin, [&hash](const PendingEntry& entry) {
      return hash.OnPendingOf(entry, entry.consumer->first);
    });
  }
  return hash.Finish();
}

Words HashValue(const Item& item) {
  ElementHash hash;
  switch (item.type()) {
    case Type::kString:
      return Of(item.string());
    case Type::kList:
      item.list().ForRange(0, item.value_size() - 1,
                           [&](std::string_view element) { hash.OnElement(element); });
      break;
    case Type::kSet:
      item.set().ForEach([&](std::string_view member) { hash.OnMember(member); });
      break;
    case Type::kSortedSet:
      item.sorted_set().ForRange(0, item.value_size() - 1, /*reverse=*/false,
                                 [&](std::string_view member, double score) {
                                   return hash.OnScoredMember(member, score);
                                 });
      break;
    case Type::kHash:
      item.hash().ForEach(
          [&](std::string_view field, std::string_view value) { hash.OnField(field, value); });
      if (const FieldDeadlines* deadlines = item.hash().deadlines())
        deadlines->ForEach(
            [&](std::string_view field, int64_t at_ms) { hash.OnFieldDeadline(field, at_ms); });
      break;
    case Type::kStream:
      return HashStream(item.stream());
    case Type::kFamily:
      Words value = Of(item.family().type().name);
      item.family().Digest([&](std::string_view piece) { value = Join(value, Of(piece)); });
      return value;
  }
  return hash.value();
}

// The part of a key's digest that does not depend on the contents of its value.
class KeyHeadHash {
 public:
  KeyHeadHash(int database, const Item& item)
      : database_(static_cast<uint64_t>(StoredNumberOf(database))),
        type_(static_cast<uint64_t>(item.type())),
        expiry_(static_cast<uint64_t>(item.expire_at_ms())),
        size_(item.value_size()),
        key_(Of(item.key())),
        has_note_(item.has_note()),
        note_(has_note_ ? Of(item.note().Encode()) : Words()) {}

  KeyspaceDigest With(Words value) const {
    if (has_note_) value = Join(value, note_);
    const uint64_t whole[] = {database_, type_,     expiry_,   size_,
                              key_.low,  key_.high, value.low, value.high};
    const Words words = Of(whole, sizeof whole);
    return {.low = words.low, .high = words.high, .keys = 1};
  }

 private:
  uint64_t database_;
  uint64_t type_;
  uint64_t expiry_;
  uint64_t size_;
  Words key_;
  bool has_note_;
  Words note_;
};

// Of() for bytes that come in pieces.
class RunningHash {
 public:
  RunningHash() { XXH3_128bits_reset(&state_); }
  void Add(std::string_view bytes) { XXH3_128bits_update(&state_, bytes.data(), bytes.size()); }
  Words value() const {
    const XXH128_hash_t hash = XXH3_128bits_digest(&state_);
    return {.low = hash.low64, .high = hash.high64};
  }

 private:
  XXH3_state_t state_{};
};

// Hashes a family's value into `value`, and yields no bytes.
class FamilyHashView final : public ValueView {
 public:
  FamilyHashView(const FamilyValue& family, Words& value)
      : pieces_(family.Freeze(FamilyView::Kind::kDigest)), value_(value) {
    value = Of(family.type().name);
  }
  void Close() override { pieces_.reset(); }

 private:
  bool Step() override {
    size_t bytes = 0;
    const bool ended = pieces_->Next([&](std::string_view piece) {
      bytes += piece.size();
      if (pieces_->is_one_piece()) return fragments_.Add(piece);
      value_ = Join(value_, Of(piece));
    });
    CountWork(bytes != 0 ? bytes : kFamilyStepBytes);
    if (ended && pieces_->is_one_piece()) value_ = Join(value_, fragments_.value());
    return ended;
  }

  std::unique_ptr<FamilyView> pieces_;
  Words& value_;
  RunningHash fragments_;
};

class SlicedDigest final : public FrozenDigest {
 public:
  SlicedDigest(const Keyspace& keyspace, int database, const Item& item) : head_(database, item) {
    if (item.value_address() == nullptr) {
      value_ = HashValue(item);
    } else {
      reader_ = ValuePins::Pin(keyspace, item, Open(item));
    }
  }

  std::optional<KeyspaceDigest> Step(size_t bytes_max) override {
    constexpr size_t kPieceBytes = 64 << 10;
    if (reader_ && reader_->lost()) return std::nullopt;
    std::string piece;
    for (size_t bytes = 0; reader_ && bytes < std::max<size_t>(bytes_max, 1);
         bytes += kPieceBytes) {
      piece.clear();
      const bool ended = reader_->Encode(std::min(bytes_max - bytes, kPieceBytes), piece);
      if (string_) string_->Add(piece);
      const bool is_valid = !parser_ || parser_->Add(piece);
      assert(is_valid);  // The parser reads what a view has written.
      if (ended) Finish();
    }
    return reader_ ? std::nullopt : std::optional(head_.With(value_));
  }

 private:
  std::unique_ptr<ValueView> Open(const Item& item) {
    if (item.type() == Type::kFamily)
      return std::make_unique<FamilyHashView>(item.family(), value_);
    if (item.type() == Type::kString) {
      string_ = std::make_unique<RunningHash>();
      return std::make_unique<BytesView>(item.string());
    }
    if (item.type() == Type::kStream) stream_ = std::make_unique<StreamHash>(item.stream());
    parser_ = std::make_unique<ValueParser>(
        stream_ ? static_cast<ValueVisitor&>(*stream_) : elements_, 0);
    return OpenView(item, /*pending_by_id=*/true);
  }

  void Finish() {
    reader_.reset();
    if (string_) value_ = string_->value();
    if (parser_) value_ = stream_ ? stream_->Finish() : elements_.value();
  }

  const KeyHeadHash head_;
  Words value_;
  ElementHash elements_;
  std::unique_ptr<StreamHash> stream_;
  std::unique_ptr<RunningHash> string_;
  std::unique_ptr<ValueParser> parser_;
  std::unique_ptr<FrozenValue> reader_;  // Null once value_ is complete.
};

}  // namespace

std::unique_ptr<FrozenDigest> FrozenDigest::Freeze(const Keyspace& keyspace, int database,
                                                   const Item& item) {
  return std::make_unique<SlicedDigest>(keyspace, database, item);
}

void KeyspaceDigest::Add(const KeyspaceDigest& other) {
  Words sum{.low = low, .high = high};
  AddTo(sum, {.low = other.low, .high = other.high});
  low = sum.low;
  high = sum.high;
  keys += other.keys;
}

std::string KeyspaceDigest::ToHex() const {
  char digits[33];
  std::snprintf(digits, sizeof digits, "%016llx%016llx", static_cast<unsigned long long>(high),
                static_cast<unsigned long long>(low));
  return digits;
}

KeyspaceDigest Digest(int database, const Item& item) {
  return KeyHeadHash(database, item).With(HashValue(item));
}

KeyspaceDigest Digest(const Keyspace& keyspace) {
  return Digest(keyspace, [](std::string_view) { return true; });
}

KeyspaceDigest Digest(const Keyspace& keyspace,
                      base::FunctionRef<bool(std::string_view key)> is_counted) {
  KeyspaceDigest digest;
  const auto add = [&](int database) {
    keyspace.database(database).Scan(0, SIZE_MAX, [&](const ItemHead& item) {
      if (!is_counted(item.key())) return;
      if (const Result<ReadItem> read = keyspace.tier().Read(item, kGrantedLoad))
        digest.Add(Digest(database, *read->item));
    });
  };
  for (const int database : keyspace.databases_in_use()) add(database);
  add(kLedgerDatabase);
  return digest;
}

}  // namespace storage
