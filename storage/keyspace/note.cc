#include "storage/keyspace/note.h"

#include "base/little_endian.h"

namespace storage {
namespace {

// A note, little-endian. The flags say which numbers it has:
//   flags u8 | stale_ms i64 | token u64, until_ms i64 | serial u64 | (size varint, tag)*
enum NoteFlag : uint8_t { kHasStale = 1, kHasLease = 2, kHasSerial = 4 };

// Returns nullopt if the numbers are cut off.
std::optional<Note> ReadNote(std::string_view bytes) {
  Note note;
  if (bytes.empty()) return note;
  base::Reader in(bytes);
  const auto flags = in.Take<uint8_t>();
  if ((flags & kHasStale) != 0) note.stale_ms = in.Take<int64_t>();
  if ((flags & kHasLease) != 0) {
    note.lease.token = in.Take<uint64_t>();
    note.lease.until_ms = in.Take<int64_t>();
  }
  if ((flags & kHasSerial) != 0) note.lease.serial = in.Take<uint64_t>();
  if (!in.ok()) return std::nullopt;
  note.tags = Tags(in.TakeBytes(in.rest()));
  return note;
}

}  // namespace

size_t Tags::size() const {
  size_t count = 0;
  ForEach([&count](std::string_view) { ++count; });
  return count;
}

bool Tags::Has(std::string_view tag) const {
  bool found = false;
  ForEach([&](std::string_view each) { found = found || each == tag; });
  return found;
}

bool Tags::Add(std::string_view tag, std::string& bytes) {
  if (Tags(bytes).Has(tag)) return false;
  AppendString(bytes, tag);
  return true;
}

std::string Note::Encode() const {
  Note shared = *this;
  shared.lease.serial = 0;
  return shared.Pack();
}

std::string Note::Pack() const {
  const bool has_lease = lease.token != 0;
  const bool has_serial = has_lease && lease.serial != 0;
  std::string out;
  if (stale_ms == 0 && !has_lease && tags.empty()) return out;
  out += static_cast<char>((stale_ms != 0 ? kHasStale : 0) | (has_lease ? kHasLease : 0) |
                           (has_serial ? kHasSerial : 0));
  if (stale_ms != 0) base::PutInteger(stale_ms, out);
  if (has_lease) base::PutInteger(lease.token, out);
  if (has_lease) base::PutInteger(lease.until_ms, out);
  if (has_serial) base::PutInteger(lease.serial, out);
  out += tags.bytes();
  return out;
}

std::optional<Note> Note::Decode(std::string_view bytes) {
  const std::optional<Note> note = ReadNote(bytes);
  if (!note || note->stale_ms < 0 || note->Encode() != bytes) return std::nullopt;
  std::string_view rest = note->tags.bytes();
  for (size_t count = 0; !rest.empty(); ++count) {
    const std::optional<std::string_view> tag = TakeString(rest);
    if (!tag || tag->empty() || tag->size() > kTagBytesMax || count == kTagsMax)
      return std::nullopt;
  }
  return note;
}

Note Note::Unpack(std::string_view bytes) { return *ReadNote(bytes); }

}  // namespace storage
