// Writes replies in RESP2 or RESP3, appending to a string that the caller owns.
// Source: https://redis.io/docs/reference/protocol-spec/ and Redis 7.0's networking.c for what
// RESP2 clients get instead of RESP3's types.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/memory_budget.h"
#include "resp/reply_type.h"

namespace resp {

class Writer {
 public:
  // What the output lacks of the reply.
  enum class Rest : uint8_t {
    kNone,
    kBulk,      // See Borrow for these three.
    kElements,  // Of the command's first key.
    kScoredElements,
    kDropped,   // See overflowed.
    kReplaced,  // By an error of memory_errors.h.
  };

  Writer(std::string& out, int version)
      : out_(&out), granted_end_(out.size() + base::kUnreservedBytes), version_(version) {}

  void Ok();                           // +OK
  void Simple(std::string_view text);  // +text
  void Error(std::string_view text);   // -text; the text begins with its code: "ERR ...". Line
                                       // breaks in it become spaces, since it may quote a client.
  void Integer(int64_t value);
  void Bulk(std::string_view bytes);
  void Bulk(int64_t value);  // As a bulk string of decimal digits.
  // Bulk, for a whole reply whose bytes stay valid after the handler has returned. See Borrow.
  void StoredBulk(std::string_view bytes);
  void Null();                // $-1, or _ in RESP3.
  void NullArray();           // *-1, or _ in RESP3.
  void Array(size_t count);   // The caller then writes `count` replies.
  void Map(size_t pairs);     // *2n in RESP2.
  void Set(size_t count);     // * in RESP2.
  void Push(size_t count);    // * in RESP2.
  void Double(double value);  // Bulk in RESP2. See DoubleText.
  void Bool(bool value);      // :1/:0 in RESP2.
  void Verbatim(std::string_view bytes,
                std::string_view format);  // Bulk in RESP2. format has 3 letters.
  void Raw(std::string_view reply) {
    if (!HasRoom(reply.size())) return;
    if (IsError(reply)) error_at_ = out_->size();
    out_->append(reply);
  }

  // Error, for a parser of arguments that returns nullopt after an error reply.
  [[nodiscard]] std::nullopt_t Fail(std::string_view text) {
    Error(text);
    return std::nullopt;
  }

  // The status of the last command, whose reply starts at `begin`: its error reply, or nothing if
  // it has succeeded. An error inside an array is no failure.
  std::string_view FailureAt(size_t begin) const {
    return error_at_ == begin ? std::string_view(*out_).substr(begin) : std::string_view();
  }

  // Lets StoredBulk leave a large value where it is. It then writes only the header and sets
  // `value`, and the caller completes the reply before any key changes. With `only_unpromised`,
  // the reply must also exceed the size that the memory budget always has room for.
  void Borrow(std::string_view& value, bool only_unpromised = false) {
    borrowed_ = &value;
    lends_only_unpromised_ = only_unpromised;
  }
  // For a handler that has written the header for all `count` elements of its first key. Returns
  // true if it must not write them, because the borrower will.
  bool LeavesElements(size_t count, size_t memory_bytes, bool with_scores = false);
  Rest rest() const { return rest_; }
  bool has_lent() const { return rest_ >= Rest::kBulk && rest_ <= Rest::kScoredElements; }

  // These two surround a handler. Its reply asks `memory` as it grows, and EndReply replaces a
  // reply that has overflowed. The reply of a write that cannot be undone `is_final`: it never
  // overflows, so its handler must Expect the values that it returns before it changes anything.
  void BeginReply(base::BudgetRef memory, bool is_final = false) {
    memory_ = memory;
    begin_ = out_->size();
    is_final_ = is_final;
  }
  void EndReply() {
    if (overflowed()) Replace();
  }
  // For a write that turns out to change nothing.
  void AllowOverflow() { is_final_ = false; }
  // Replaces the reply since BeginReply as if no memory could ever hold it.
  void Refuse();
  // Replaces the reply since BeginReply by a PostponedReply.
  void Postpone(size_t wanted_bytes);
  size_t wanted_bytes() const { return wanted_bytes_; }
  std::string_view failure() const { return FailureAt(begin_); }  // Since BeginReply.
  // For a command that must not fail, or whose reply other code depends on.
  void NeverOverflow() { granted_end_ = SIZE_MAX; }
  // For memory that the caller has reserved. That many more bytes do not ask.
  void Grant(size_t bytes) { granted_end_ = std::max(granted_end_, out_->size() + bytes); }
  void set_is_copied(bool is_copied) { is_copied_ = is_copied; }  // The copy needs memory too.

  // Whether the reply has outgrown the memory budget. The writer then drops all further output, and
  // the client gets an OOM error instead. A loop that a client can make endless must check it.
  bool overflowed() const { return rest_ == Rest::kDropped; }
  // Reserves memory for that many more bytes, so that they cannot overflow. A handler calls it
  // before a change whose reply may be large. If it returns false, the reply is an OOM error.
  // After an overflow it adds to the estimate, so that no client waits for a hopeless reply.
  bool Expect(size_t bytes);

  int version() const { return version_; }
  void set_version(int version) { version_ = version; }
  std::string& out() { return *out_; }

 private:
  bool HasRoom(size_t bytes) { return out_->size() + bytes <= granted_end_ || Grow(bytes); }
  bool Grow(size_t bytes);
  bool MayLend(size_t bytes) const;
  [[gnu::cold]] void Replace();
  void Append(const char* bytes, size_t size) {
    if (HasRoom(size)) out_->append(bytes, size);
  }
  void Header(char sigil, int64_t value);

  std::string* out_;
  size_t granted_end_;  // The output may reach this size without asking.
  int version_;
  Rest rest_ = Rest::kNone;
  bool is_copied_ = false;
  bool is_final_ = false;
  bool lends_only_unpromised_ = false;
  base::BudgetRef memory_ = base::kUnlimitedMemory;
  size_t begin_ = 0;
  size_t wanted_bytes_ = 0;  // After an overflow: estimates the memory for the whole reply.
  std::string_view* borrowed_ = nullptr;
  size_t error_at_ = SIZE_MAX;  // Where the last error starts.
};

}  // namespace resp
