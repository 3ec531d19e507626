// Reads replies of the Redis protocol (RESP2) from a stream that may break anywhere.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace server::http {

struct Reply {
  enum class Kind { kText, kError, kInteger, kNil, kArray };
  Kind kind = Kind::kNil;
  std::string text;  // A simple string, bulk string or error.
  int64_t integer = 0;
  std::vector<Reply> elements;
};

class ReplyReader {
 public:
  void Feed(std::string_view bytes) { buffer_.append(bytes); }
  // The next whole reply; nothing while more bytes are needed, or once broken().
  std::optional<Reply> Next();
  // The input is malformed, and parsing cannot resume.
  bool broken() const { return broken_; }

 private:
  enum class Outcome { kReply, kNeedMore, kBroken };
  Outcome Read(size_t& at, int depth, Reply& reply);
  Outcome ReadBulk(size_t& at, int64_t size, Reply& reply) const;

  std::string buffer_;
  size_t needed_ = 0;  // The next reply has at least this many bytes.
  bool broken_ = false;
};

}  // namespace server::http
