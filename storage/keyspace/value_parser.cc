#include "storage/keyspace/value_parser.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <utility>

#include "storage/keyspace/long_records.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/collections.h"
#include "storage/types/field_deadlines.h"

namespace storage {
namespace {

using ParserStage = ParserState::Stage;

// Takes the fields of one record. After a failure, it returns zeros and empty strings.
class RecordFields {
 public:
  explicit RecordFields(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  uint64_t missing_bytes() const { return missing_bytes_; }  // At least. 0: it is malformed.
  std::string_view rest() const { return rest_; }

  void Fail(uint64_t missing_bytes = 0) {
    if (std::exchange(ok_, false)) missing_bytes_ = missing_bytes;
  }
  std::string_view Bytes(uint64_t size) {
    if (size > rest_.size()) Fail(size - rest_.size());
    if (!ok_) return {};
    const std::string_view bytes(rest_.data(), size);
    rest_.remove_prefix(size);
    return bytes;
  }
  template <typename T>
  T Fixed() {
    T value{};
    const std::string_view bytes = Bytes(sizeof value);
    if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof value);
    return value;
  }
  uint64_t Number() {
    const std::optional<uint64_t> number = ok_ ? TakeVarint(rest_) : std::nullopt;
    if (!number) Fail(rest_.size() < VarintSize(INT64_MAX) ? 1 : 0);
    return number.value_or(0);
  }
  std::string_view String() { return Bytes(Number()); }

 private:
  std::string_view rest_;
  bool ok_ = true;
  uint64_t missing_bytes_ = 0;
};

ValuePrefix ReadPrefix(RecordFields& in) {
  const auto kind = in.Fixed<uint8_t>();
  ValuePrefix prefix{.type = static_cast<Type>(kind & ~(kValueHasExpiry | kValueHasNote))};
  if (prefix.type > Type::kStream) in.Fail();
  if ((kind & kValueHasExpiry) != 0) {
    prefix.expire_at_ms = in.Fixed<int64_t>();
    if (prefix.expire_at_ms == kNoExpiry) in.Fail();
  }
  if ((kind & kValueHasNote) != 0) {
    prefix.note = in.String();
    if (prefix.note.empty() || !Note::Decode(prefix.note)) in.Fail();
  }
  return prefix;
}

std::optional<Packed> ReadListBlock(RecordFields& in) {
  const uint64_t count = in.Number();
  const std::string_view raw = in.String();
  return in.ok() && count > 0 ? Packed::FromRaw(raw, count) : std::nullopt;
}

bool VisitDeadline(ValueVisitor& visitor, std::string_view field, double at_ms) {
  return at_ms >= 0 && at_ms <= static_cast<double>(FieldDeadlines::kMaxMs) &&
         visitor.OnFieldDeadline(field, static_cast<int64_t>(at_ms));
}

bool VisitPackedScores(std::string_view payload,
                       base::FunctionRef<bool(std::string_view, double)> visit) {
  const std::unique_ptr<SortedSet> set = SortedSet::DecodePacked(payload);
  bool ok = set && set->size() > 0;
  if (ok)
    set->Scan(0, SIZE_MAX,
              [&](std::string_view member, double score) { ok = ok && visit(member, score); });
  return ok;
}

// Parses one record. Each function reads all its fields before it changes the state, so that a
// record that is cut can be parsed again.
class RecordParser {
 public:
  RecordParser(ParserState& state, ValueVisitor& visitor, RecordFields& in)
      : state_(state), visitor_(visitor), in_(in) {}

  bool Parse() {
    switch (state_.stage) {
      case ParserStage::kHead:
        return Head();
      case ParserStage::kDeadlinesHead:
        return DeadlinesHead();
      case ParserStage::kDeadlines:
        return Deadline();
      case ParserStage::kElements:
        return Element();
      case ParserStage::kGroupCount:
        return Count(state_.count, ParserStage::kGroups);
      case ParserStage::kGroups:
        return Group();
      case ParserStage::kConsumers:
        return Consumer();
      case ParserStage::kPendingCount:
        return Count(state_.inner_count, ParserStage::kPending);
      case ParserStage::kPending:
        return Pending();
      case ParserStage::kProducersHead:
        return ProducersHead();
      case ParserStage::kProducers:
        return Producer();
      case ParserStage::kMessages:
        return Message();
      case ParserStage::kTail:
        return Tail();
      case ParserStage::kCompact:
      case ParserStage::kEnd:
        break;
    }
    return false;
  }

  // Leaves each stage that has no records left.
  void Advance() {
    const auto leave = [this](ParserStage stage, ParserStage next) {
      if (state_.stage == stage) state_.stage = next;
    };
    if (state_.inner_count == 0) {
      leave(ParserStage::kDeadlines, ParserStage::kElements);
      leave(ParserStage::kConsumers, ParserStage::kPendingCount);
      leave(ParserStage::kPending, ParserStage::kGroups);
      leave(ParserStage::kMessages, ParserStage::kProducers);
    }
    if (state_.count != 0) return;
    leave(ParserStage::kElements,
          state_.type == Type::kStream ? ParserStage::kGroupCount : ParserStage::kEnd);
    leave(ParserStage::kGroups, ParserStage::kProducersHead);
    leave(ParserStage::kProducers, ParserStage::kEnd);
  }

 private:
  bool Head() {
    const size_t available = in_.rest().size();
    const ValuePrefix prefix = ReadPrefix(in_);
    const std::string_view payload = in_.rest();
    ValueHead head{.type = prefix.type, .expire_at_ms = prefix.expire_at_ms, .note = prefix.note};
    const ParserStage next = PayloadHead(head);
    if (!in_.ok()) return false;
    if (head.type == Type::kString && state_.size != 0)
      head.count = state_.size - (available - payload.size());
    if (head.is_compact) in_ = RecordFields(payload);  // OnCompact gets its head too.
    state_.stage = next;
    state_.type = head.type;
    state_.count = head.count;
    return visitor_.OnHead(head);
  }

  ParserStage PayloadHead(ValueHead& head) {
    if (head.type == Type::kString) return ParserStage::kTail;
    if (head.type == Type::kFamily) {
      head.family_name = in_.String();
      head.family_head = in_.String();
      return ParserStage::kTail;
    }
    if (head.type == Type::kStream) {
      head.last_id = in_.Fixed<StreamId>();
      head.max_deleted_id = in_.Fixed<StreamId>();
      head.entries_added = in_.Fixed<uint64_t>();
    } else if (head.type != Type::kList) {
      const int kind = in_.Fixed<uint8_t>();
      head.is_compact = kind < UnpackedKindOf(head.type);
      head.has_deadlines = head.type == Type::kHash && kind == Hash::kDeadlinesKind;
      if (kind > UnpackedKindOf(head.type) && !head.has_deadlines) in_.Fail();
    }
    head.count = in_.Number();
    if (head.count == 0 && head.type != Type::kStream) in_.Fail();
    if (head.is_compact) return ParserStage::kCompact;
    return head.has_deadlines ? ParserStage::kDeadlinesHead : ParserStage::kElements;
  }

  bool DeadlinesHead() {
    const uint64_t bytes = in_.Number();
    if (in_.rest().starts_with(SortedSet::kPackedScores)) {
      const std::string_view payload = in_.Bytes(bytes);
      if (!in_.ok()) return false;
      state_.stage = ParserStage::kElements;
      return VisitPackedScores(payload, [this](std::string_view field, double at_ms) {
        return VisitDeadline(visitor_, field, at_ms);
      });
    }
    if (in_.Fixed<char>() != SortedSet::kFullScores) in_.Fail();
    if (!Count(state_.inner_count, ParserStage::kDeadlines)) return false;
    state_.deadline_bytes = bytes - 1 - VarintSize(state_.inner_count);
    return state_.inner_count > 0;
  }

  bool Deadline() {
    const size_t available = in_.rest().size();
    const auto at_ms = in_.Fixed<double>();
    const std::string_view field = in_.String();
    if (!in_.ok() || !IsInOrder(field, at_ms)) return false;
    state_.deadline_bytes -= available - in_.rest().size();
    if (--state_.inner_count == 0 && state_.deadline_bytes != 0) return false;
    return VisitDeadline(visitor_, field, at_ms);
  }

  // Only the start of a long member counts, which keeps the state small.
  bool IsInOrder(std::string_view member, double score) {
    constexpr size_t kComparedBytes = 256;
    member = member.substr(0, kComparedBytes);
    const auto last = std::bit_cast<double>(state_.last_score);
    if (std::isnan(score) || score < last || (score == last && member < state_.name)) return false;
    state_.last_score = std::bit_cast<uint64_t>(score);
    state_.name = member;
    return true;
  }

  bool Element() {
    if (state_.type == Type::kStream) return Block();
    if (state_.type == Type::kList) {
      std::optional<Packed> block = ReadListBlock(in_);
      return block && TakeOne(state_.count) && visitor_.OnListBlock(*std::move(block));
    }
    const double score = state_.type == Type::kSortedSet ? in_.Fixed<double>() : 0;
    const std::string_view member = in_.String();
    const std::string_view value = state_.type == Type::kHash ? in_.String() : std::string_view();
    if (!TakeOne(state_.count)) return false;
    if (state_.type == Type::kHash) return visitor_.OnField(member, value);
    if (state_.type == Type::kSet) return visitor_.OnMember(member);
    return IsInOrder(member, score) && visitor_.OnScoredMember(member, score);
  }

  bool Block() {
    std::string_view bytes = in_.rest();
    in_.Bytes(StreamBlock::kFixedBytes);
    in_.String();
    StreamBlock block;
    return TakeOne(state_.count) && block.DecodeFrom(bytes) &&
           visitor_.OnStreamBlock(std::move(block));
  }

  bool Tail() {
    if (state_.type == Type::kString) return visitor_.OnStringBytes(in_.Bytes(in_.rest().size()));
    const std::string_view chunk = in_.String();
    return in_.ok() && visitor_.OnFamilyChunk(chunk);
  }

  bool Group() {
    const std::string_view name = in_.String();
    const auto last_id = in_.Fixed<StreamId>();
    const auto entries_read = in_.Fixed<int64_t>();
    if (!Count(state_.inner_count, ParserStage::kConsumers)) return false;
    --state_.count;
    state_.consumers = state_.inner_count;
    return visitor_.OnGroup(name, last_id, entries_read);
  }

  bool Consumer() {
    const std::string_view name = in_.String();
    const auto seen_ms = in_.Fixed<int64_t>();
    return TakeOne(state_.inner_count) && visitor_.OnConsumer(name, seen_ms);
  }

  bool Pending() {
    const PendingEntry entry{.id = in_.Fixed<StreamId>(),
                             .delivered_ms = in_.Fixed<int64_t>(),
                             .deliveries = in_.Fixed<uint64_t>()};
    const uint64_t consumer = in_.Number();
    return TakeOne(state_.inner_count) && consumer < state_.consumers &&
           visitor_.OnPending(entry, consumer);
  }

  bool ProducersHead() {
    const StreamProducers::Limits limits{in_.Fixed<uint64_t>(), in_.Fixed<uint64_t>()};
    const StreamProducers::Totals totals{in_.Fixed<uint64_t>(), in_.Fixed<uint64_t>()};
    return Count(state_.count, ParserStage::kProducers) && limits.valid() &&
           visitor_.OnProducers(limits, totals);
  }

  bool Producer() {
    const std::string_view name = in_.String();
    if (!Count(state_.inner_count, ParserStage::kMessages)) return false;
    --state_.count;
    state_.name = name;
    return true;
  }

  bool Message() {
    const std::string_view name = in_.String();
    const auto id = in_.Fixed<StreamId>();
    return TakeOne(state_.inner_count) && visitor_.OnMessage(state_.name, name, id);
  }

  // Reads the last field of a record, which counts the records of the next stage.
  bool Count(uint64_t& count, ParserStage next) {
    const uint64_t number = in_.Number();
    if (!in_.ok()) return false;
    count = number;
    state_.stage = next;
    return true;
  }
  bool TakeOne(uint64_t& count) const { return in_.ok() && count-- > 0; }

  ParserState& state_;
  ValueVisitor& visitor_;
  RecordFields& in_;
};

}  // namespace

int UnpackedKindOf(Type type) {
  if (type == Type::kSet) return static_cast<int>(Set::Kind::kTable);
  return type == Type::kHash ? int{Hash::kTableKind} : int{SortedSet::kFullScores};
}

std::optional<ValuePrefix> TakeValuePrefix(std::string_view& bytes) {
  RecordFields in(bytes);
  const ValuePrefix prefix = ReadPrefix(in);
  bytes = in.rest();
  return in.ok() ? std::optional(prefix) : std::nullopt;
}

std::optional<Packed> DecodeListBlock(std::string_view bytes) {
  RecordFields in(bytes);
  std::optional<Packed> block = ReadListBlock(in);
  return in.rest().empty() ? std::move(block) : std::nullopt;
}

bool ValueVisitor::OnCompact(Type type, std::string_view payload) {
  if (type == Type::kSortedSet) {
    return VisitPackedScores(payload, [this](std::string_view member, double score) {
      return OnScoredMember(member, score);
    });
  }
  bool ok = true;
  if (type == Type::kSet) {
    const std::unique_ptr<Set> set = Set::DecodePacked(payload);
    if (set) set->ForEach([&](std::string_view member) { ok = ok && OnMember(member); });
    return set && ok;
  }
  const std::unique_ptr<Hash> hash = Hash::DecodePacked(payload);
  if (!hash) return false;
  hash->ForEach(
      [&](std::string_view field, std::string_view value) { ok = ok && OnField(field, value); });
  return ok;
}

std::optional<uint64_t> ParserState::Parse(std::string_view& bytes, ValueVisitor& visitor) {
  constexpr uint64_t kRecordBytesMax = uint64_t{3} << 30;
  if (size != 0 && parsed_bytes + bytes.size() > size) return std::nullopt;
  while (!bytes.empty()) {
    // A compact payload has no size. It ends with the value.
    if (stage == Stage::kCompact)
      return bytes.size() < kRecordBytesMax ? std::optional(kRecordBytesMax) : std::nullopt;
    RecordFields in(bytes);
    RecordParser record(*this, visitor, in);
    if (!record.Parse()) {
      const uint64_t missing = in.missing_bytes();
      if (missing == 0 || bytes.size() + missing > kRecordBytesMax) return std::nullopt;
      return missing;
    }
    record.Advance();
    parsed_bytes += bytes.size() - in.rest().size();
    bytes = in.rest();
  }
  return 0;
}

bool ParserState::Finish(std::string_view rest, ValueVisitor& visitor) const {
  if (size != 0 && parsed_bytes + rest.size() != size) return false;
  if (stage == Stage::kCompact) return visitor.OnCompact(type, rest);
  return rest.empty() &&
         (stage == Stage::kEnd || stage == Stage::kTail || stage == Stage::kProducersHead);
}

Status ValueParser::Add(std::string_view bytes) {
  while (missing_bytes_ && !bytes.empty()) {
    if (buffer_.empty()) {
      missing_bytes_ = state_.Parse(bytes, visitor_);
      if (missing_bytes_) buffer_ = bytes;
      break;
    }
    const size_t taken = std::min<uint64_t>(*missing_bytes_, bytes.size());
    // Growing by doubling would hold a long record twice. The size of a short one is not trusted.
    if (buffer_.size() >= kLongRecordBytes && state_.stage != ParserStage::kCompact)
      buffer_.reserve(std::max(buffer_.capacity(), buffer_.size() + *missing_bytes_));
    buffer_.append(bytes.substr(0, taken));
    bytes.remove_prefix(taken);
    std::string_view rest = buffer_;
    missing_bytes_ = state_.Parse(rest, visitor_);
    if (rest.size() != buffer_.size()) std::string(rest).swap(buffer_);
  }
  if (!missing_bytes_) return std::unexpected(MalformedValue());
  return {};
}

Status ValueParser::Finish() {
  if (!missing_bytes_ || !state_.Finish(buffer_, visitor_))
    return std::unexpected(MalformedValue());
  return {};
}

}  // namespace storage
