#include "resp/writer.h"

#include <algorithm>
#include <cassert>
#include <charconv>
#include <cstring>
#include <utility>

#include "base/large_string.h"
#include "resp/double_text.h"
#include "resp/memory_errors.h"

namespace resp {
namespace {

constexpr size_t kIntegerCharsMax = 20;  // "-9223372036854775808"

constexpr size_t kSmallBulkBytes = 128;
// A borrowed value takes a system call of its own. At 16 kB, that costs as much as the copy.
constexpr size_t kBorrowedBytesMin = 24'000;
constexpr size_t kTouchedBytesMin = 4 << 20;

[[gnu::noinline]] size_t FormatLongInteger(int64_t value, char* out) {
  return static_cast<size_t>(std::to_chars(out, out + kIntegerCharsMax, value).ptr - out);
}

inline size_t FormatInteger(int64_t value, char* out) {
  // Most lengths have one digit or two; to_chars would first count them.
  if (value >= 0 && value < 100) {
    if (value >= 10) *out++ = static_cast<char>('0' + value / 10);
    *out = static_cast<char>('0' + value % 10);
    return value < 10 ? 1 : 2;
  }
  return FormatLongInteger(value, out);
}

}  // namespace

bool Writer::Grow(size_t bytes) {
  if (!memory_.may_refuse()) return true;
  if (overflowed()) {
    wanted_bytes_ += bytes;
    return false;
  }
  const size_t size = out_->size();
  if (size + bytes <= begin_ + kShortReplyBytes) return true;

  const size_t end = size + bytes + std::max(base::kUnreservedBytes / 4, size / 8);
  // Short replies and errors do not ask, so they must find spare capacity.
  const size_t capacity_min = end + end / 16;
  const bool moves = capacity_min > out_->capacity();
  const size_t capacity = std::max(capacity_min, size + size / 2);
  size_t needed = end - size + (is_copied_ ? end : 0);
  if (moves) {  // The move ends before the copy of `is_copied_` is made.
    const size_t touched = end - size + base::BytesToMove(size);
    needed = std::max(needed, memory_.counts_addresses() ? capacity : touched);
  }
  base::Reservation reservation(memory_, base::MemoryUse::kWork);
  if (!is_final_ && !reservation.Grow(needed)) {
    wanted_bytes_ = size - begin_ + needed;
    granted_end_ = 0;
    rest_ = Rest::kDropped;
    return false;
  }
  if (moves) base::Reallocate(*out_, capacity);
  // The budget must be able to measure the memory when the reservation ends.
  if (bytes >= kTouchedBytesMin) out_->append(bytes, '\0').resize(size);
  granted_end_ = end;
  return true;
}

// Bulk asks for the longest header.
bool Writer::Expect(size_t bytes) {
  const bool is_final = std::exchange(is_final_, false);
  const bool fits = HasRoom(bytes + kIntegerCharsMax);
  is_final_ = is_final;
  return fits;
}

void Writer::Refuse() {
  wanted_bytes_ = SIZE_MAX / 2;
  Replace();
}

void Writer::Replace() {
  if (out_->size() > 2 * begin_) base::Truncate(*out_, begin_);
  out_->resize(begin_);
  rest_ = Rest::kReplaced;
  error_at_ = begin_;
  out_->append(LackReply(memory_.PlanRetry({.needed_bytes = wanted_bytes_})));
}

void Writer::Postpone(size_t wanted_bytes) {
  out_->resize(begin_);
  out_->append(PostponedReply(wanted_bytes));
  rest_ = Rest::kReplaced;
  error_at_ = begin_;
}

bool Writer::MayLend(size_t bytes) const {
  if (borrowed_ == nullptr) return false;
  return !lends_only_unpromised_ ||
         (bytes > base::kUnreservedBytes && bytes > memory_.state().request_bytes_max);
}

bool Writer::LeavesElements(size_t count, size_t memory_bytes, bool with_scores) {
  constexpr size_t kBytesMin = 2 << 20;
  constexpr size_t kElementBytesMax = 16 << 10;    // Each reader buffers whole elements.
  constexpr size_t kCountedBytesPerElement = 100;  // See maxmemory_request in the manual.
  if (memory_bytes < kBytesMin || memory_bytes > count * kElementBytesMax ||
      !MayLend(memory_bytes + count * kCountedBytesPerElement))
    return false;
  rest_ = with_scores ? Rest::kScoredElements : Rest::kElements;
  return true;
}

void Writer::Header(char sigil, int64_t value) {
  char buffer[kIntegerCharsMax + 3];
  buffer[0] = sigil;
  size_t size = 1 + FormatInteger(value, buffer + 1);
  buffer[size++] = '\r';
  buffer[size++] = '\n';
  Append(buffer, size);
}

void Writer::Ok() { Append("+OK\r\n", 5); }

void Writer::Simple(std::string_view text) {
  if (!HasRoom(text.size() + 3)) return;
  out_->push_back('+');
  out_->append(text);
  out_->append("\r\n", 2);
}

void Writer::Error(std::string_view text) {
  while (text.ends_with('\r') || text.ends_with('\n')) text.remove_suffix(1);
  if (!HasRoom(text.size() + 3)) return;
  error_at_ = out_->size();
  out_->push_back('-');
  for (const char c : text) out_->push_back(c == '\r' || c == '\n' ? ' ' : c);
  out_->append("\r\n", 2);
}

void Writer::Integer(int64_t value) { Header(':', value); }

void Writer::Bulk(std::string_view bytes) {
  if (bytes.size() <= kSmallBulkBytes) {
    // Copying a small value twice is cheaper than three appends with their capacity checks.
    char buffer[kSmallBulkBytes + 8];
    buffer[0] = '$';
    char* at = buffer + 1;
    at += FormatInteger(static_cast<int64_t>(bytes.size()), at);
    *at++ = '\r';
    *at++ = '\n';
    if (!bytes.empty()) std::memcpy(at, bytes.data(), bytes.size());
    at += bytes.size();
    *at++ = '\r';
    *at++ = '\n';
    Append(buffer, static_cast<size_t>(at - buffer));
    return;
  }
  if (!HasRoom(bytes.size() + kIntegerCharsMax + 5)) return;
  // Reserve once. Growing for the last two bytes would double the buffer and copy a large value.
  out_->reserve(out_->size() + bytes.size() + kIntegerCharsMax + 5);
  Header('$', static_cast<int64_t>(bytes.size()));
  out_->append(bytes);
  out_->append("\r\n", 2);
}

void Writer::Bulk(int64_t value) {
  char digits[kIntegerCharsMax];
  Bulk(std::string_view(digits, FormatInteger(value, digits)));
}

void Writer::StoredBulk(std::string_view bytes) {
  if (bytes.size() < kBorrowedBytesMin || !MayLend(bytes.size())) return Bulk(bytes);
  assert(borrowed_->empty());  // A reply has only one such value.
  Header('$', static_cast<int64_t>(bytes.size()));
  *borrowed_ = bytes;
  rest_ = Rest::kBulk;
}

void Writer::Null() {
  if (version_ == 2) {
    Append("$-1\r\n", 5);
  } else {
    Append("_\r\n", 3);
  }
}

void Writer::NullArray() {
  if (version_ == 2) {
    Append("*-1\r\n", 5);
  } else {
    Append("_\r\n", 3);
  }
}

void Writer::Array(size_t count) { Header('*', static_cast<int64_t>(count)); }

void Writer::Map(size_t pairs) {
  if (version_ == 2) {
    Header('*', static_cast<int64_t>(2 * pairs));
  } else {
    Header('%', static_cast<int64_t>(pairs));
  }
}

void Writer::Set(size_t count) { Header(version_ == 2 ? '*' : '~', static_cast<int64_t>(count)); }

void Writer::Push(size_t count) { Header(version_ == 2 ? '*' : '>', static_cast<int64_t>(count)); }

void Writer::Double(double value) {
  const DoubleText digits(value);
  const std::string_view text = digits.view();
  if (version_ == 2) return Bulk(text);

  if (!HasRoom(text.size() + 3)) return;
  out_->push_back(',');
  out_->append(text);
  out_->append("\r\n", 2);
}

void Writer::Bool(bool value) {
  if (version_ == 2) {
    Append(value ? ":1\r\n" : ":0\r\n", 4);
  } else {
    Append(value ? "#t\r\n" : "#f\r\n", 4);
  }
}

void Writer::Verbatim(std::string_view bytes, std::string_view format) {
  assert(format.size() == 3);  // The protocol fixes the separator's offset.
  if (version_ == 2) return Bulk(bytes);

  if (!HasRoom(bytes.size() + kIntegerCharsMax + 9)) return;
  Header('=', static_cast<int64_t>(bytes.size() + 4));
  out_->append(format);
  out_->push_back(':');
  out_->append(bytes);
  out_->append("\r\n", 2);
}

}  // namespace resp
