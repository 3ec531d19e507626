#include "raft/codec.h"

#include <cassert>
#include <utility>

#include "base/field_codec.h"
#include "raft/core/configuration.h"

namespace raft {
namespace {

// A message, little-endian: kind u8, then the fields of its struct in the order of message.h.
//
//   0 PreVoteRequest   term u64 | last (position)
//   1 PreVoteReply     term u64 | granted u8
//   2 VoteRequest      term u64 | last (position) | forced u8
//   3 VoteReply        term u64 | granted u8
//   4 Append           term u64 | prev (position) | commit u64 | round u64 | count u32 | entries |
//                      replicated u64, unless it is 0
//   5 AppendReply      term u64 | round u64 | rejected u8 | match u64 | prev u64 | hint (position)
//   6 Heartbeat        term u64 | commit u64 | round u64
//   7 HeartbeatReply   term u64 | round u64 | last u64
//   8 TimeoutNow       term u64
//   9 SnapshotChunk    term u64 | transfer u64 | last (position) | configuration | hash_seed u64 |
//                      sequence u64 | done u8 | length u32 | bytes
//  10 SnapshotReply    term u64 | transfer u64 | sequence u64 | accepted u8
//  11 SnapshotRequest  term u64 | free_bytes u64
//
//   position           term u64 | index u64
//   configuration      length u32 | bytes from EncodeConfiguration
//   entry              term u64 | kind u8 | length u32 | payload
//                      Indexes are implicit and consecutive, so there can be no hole.
constexpr size_t kEntryHeaderBytes = 8 + 1 + 4;

// A term or an index. Decoding refuses one that is too high.
template <typename Number>
struct Bounded {
  explicit Bounded(Number& field) : number(field) {}
  Number& number;
};
static_assert(kTermMax == kIndexMax);

// Calls `visit` with the fields that follow the term, for both encoding and decoding.
template <typename M>
void VisitFields(M& m, const auto& visit) {
  using T = std::remove_const_t<M>;
  if constexpr (std::is_same_v<T, PreVoteRequest>) {
    visit(m.last);
  } else if constexpr (std::is_same_v<T, PreVoteReply> || std::is_same_v<T, VoteReply>) {
    visit(m.granted);
  } else if constexpr (std::is_same_v<T, VoteRequest>) {
    visit(m.last, m.forced);
  } else if constexpr (std::is_same_v<T, Append>) {
    visit(m.prev, Bounded(m.commit), m.round, m.entries);
  } else if constexpr (std::is_same_v<T, AppendReply>) {
    visit(m.round, m.rejected, Bounded(m.match), Bounded(m.prev), m.hint);
  } else if constexpr (std::is_same_v<T, Heartbeat>) {
    visit(Bounded(m.commit), m.round);
  } else if constexpr (std::is_same_v<T, HeartbeatReply>) {
    visit(m.round, Bounded(m.last));
  } else if constexpr (std::is_same_v<T, SnapshotChunk>) {
    visit(m.transfer, m.info.last, m.info.configuration, m.hash_seed, m.sequence, m.done, m.bytes);
  } else if constexpr (std::is_same_v<T, SnapshotReply>) {
    visit(m.transfer, m.sequence, m.accepted);
  } else if constexpr (std::is_same_v<T, SnapshotRequest>) {
    visit(m.free_bytes);
  } else {
    static_assert(std::is_same_v<T, TimeoutNow>);
  }
}

void Put(const auto& field, base::Rope& out) { base::PutFields(field, out.own()); }
void Put(Bounded<const uint64_t> field, base::Rope& out) { Put(field.number, out); }
void Put(const Position& at, base::Rope& out) { Put(std::tie(at.term, at.index), out); }
void Put(const Configuration& members, base::Rope& out) { Put(EncodeConfiguration(members), out); }

void Put(const Payload& payload, base::Rope& out) {
  assert(!payload || payload->size() <= UINT32_MAX);
  Put(static_cast<uint32_t>(payload ? payload->size() : 0), out);
  if (payload) out.Append(payload);
}

void Put(const std::vector<Entry>& entries, base::Rope& out) {
  Put(static_cast<uint32_t>(entries.size()), out);
  for (const Entry& entry : entries) {
    Put(std::tie(entry.term, entry.kind), out);
    Put(entry.payload, out);
  }
}

void Take(base::Reader& in, auto& field) { base::TakeFields(in, field); }
void Take(base::Reader& in, Bounded<uint64_t> field) { field.number = in.TakeAtMost(kIndexMax); }

void Take(base::Reader& in, Position& at) {
  at = {.term = in.TakeAtMost(kTermMax), .index = in.TakeAtMost(kIndexMax)};
}

void Take(base::Reader& in, Configuration& members) {
  auto decoded = DecodeConfiguration(in.TakeBytes(in.Take<uint32_t>()));
  if (!decoded) return in.Fail();
  members = std::move(*decoded);
}

void Take(base::Reader& in, Payload& payload) {
  const std::string_view bytes = in.TakeBytes(in.Take<uint32_t>());
  if (!bytes.empty()) payload = std::make_shared<const std::string>(bytes);
}

void Take(base::Reader& in, std::vector<Entry>& entries) {
  const auto count = in.Take<uint32_t>();
  if (count > in.rest() / kEntryHeaderBytes) return in.Fail();
  entries.reserve(count);
  while (entries.size() < count && in.ok()) {
    Entry& entry = entries.emplace_back();
    entry.term = in.TakeAtMost(kTermMax);
    entry.kind = in.Take<EntryKind>();
    if (entry.kind > EntryKind::kConfiguration) return in.Fail();
    Take(in, entry.payload);
  }
}

template <size_t I = 0>
std::optional<Message> DecodeAs(uint8_t kind, base::Reader& in) {
  if constexpr (I == std::variant_size_v<Message>) {
    return std::nullopt;  // A kind that this version does not know.
  } else {
    if (kind != I) return DecodeAs<I + 1>(kind, in);
    std::variant_alternative_t<I, Message> m;
    m.term = in.TakeAtMost(kTermMax);
    VisitFields(m, [&in](auto&&... fields) { (Take(in, fields), ...); });
    if constexpr (std::is_same_v<decltype(m), Append>) {
      Index index = m.prev.index;
      for (Entry& entry : m.entries) entry.index = ++index;
      if (!in.AtEnd() && (m.replicated = in.TakeAtMost(kIndexMax)) == 0) return std::nullopt;
    }
    if (!in.AtEnd()) return std::nullopt;
    return m;
  }
}

}  // namespace

void Encode(const Message& message, base::Rope& out) {
  const auto put = [&out](const auto&... fields) { (Put(fields, out), ...); };
  put(static_cast<uint8_t>(message.index()), TermOf(message));
  std::visit([&put](const auto& m) { VisitFields(m, put); }, message);
  if (const auto* append = std::get_if<Append>(&message); append && append->replicated != 0)
    put(append->replicated);
}

void Encode(const Message& message, std::string& out) {
  base::Rope rope;
  rope.own().swap(out);
  Encode(message, rope);
  out = rope.is_flat() ? std::move(rope.own()) : rope.Copy();
}

std::optional<Message> Decode(std::string_view bytes) {
  base::Reader in(bytes);
  const auto kind = in.Take<uint8_t>();
  if (!in.ok()) return std::nullopt;
  return DecodeAs(kind, in);
}

}  // namespace raft
