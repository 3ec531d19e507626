// Writes replies in RESP2 or RESP3, appending to a string that the caller owns.
// Source: https://redis.io/docs/reference/protocol-spec/ and Redis 7.0's networking.c for what
// RESP2 clients get instead of RESP3's types.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "resp/reply_type.h"

namespace resp {

class Writer {
 public:
  Writer(std::string& out, int version) : out_(&out), version_(version) {}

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
  // `value`, and the caller completes the reply before any key changes.
  void Borrow(std::string_view& value) { borrowed_ = &value; }

  // Whether the reply has outgrown the memory budget. The writer then drops all further output, and
  // the client gets an OOM error instead. A loop that a client can make endless must check it.
  bool overflowed() const;
  // Reserves memory for that many more bytes, so that they cannot overflow. A handler calls it
  // before a change whose reply may be large. If it returns false, it has written an OOM error.
  bool Expect(size_t bytes);

  int version() const { return version_; }
  void set_version(int version) { version_ = version; }
  std::string& out() { return *out_; }

 private:
  void Header(char sigil, int64_t value);

  std::string* out_;
  int version_;
  std::string_view* borrowed_ = nullptr;
  size_t error_at_ = SIZE_MAX;  // Where the last error starts.
};

}  // namespace resp
