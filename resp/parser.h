// Reads Redis commands from a stream of bytes that may break anywhere: bulk arrays and inline
// commands, with the limits and the error texts of Redis 7.0 (networking.c).
//
// It does no I/O. The caller passes bytes from any buffer to Feed, and calls Next until it stops
// returning kCommand. Arguments view the fed bytes if those hold the whole command, and otherwise
// the parser's own buffer. Memory grows only with received bytes, never with an announced length.
//
// Two things differ from Redis. A zero byte is an ordinary byte, whereas Redis's C string functions
// stop at it. The line limit applies to the line itself, not to the bytes read so far, so results
// never depend on how the stream was split. As in Redis, the two bytes after an argument are
// skipped unchecked.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <string>
#include <string_view>
#include <vector>

namespace resp {

class Parser {
 public:
  enum class Outcome { kCommand, kNeedMore, kProtocolError };

  struct Limits {
    int64_t bulk_bytes_max = 512LL << 20;  // proto-max-bulk-len
    int64_t arguments_max = INT32_MAX;
    size_t inline_bytes_max = 64 << 10;
    // Limits before authentication, as in Redis since CVE-2021-32675.
    int64_t unauthenticated_arguments_max = 10;
    int64_t unauthenticated_bulk_bytes_max = 16384;
  };

  // The command views the bytes until the next Feed or Release.
  struct Command {
    std::vector<std::string_view> args;
    std::string_view raw;  // The original bytes of a bulk array. Empty for inline commands.
  };

  explicit Parser(const Limits& limits) : limits_(limits) {}

  // The bytes must stay valid until Next returns kNeedMore (which copies the remainder), KeepUnread
  // is called, or the parser is destroyed.
  void Feed(std::string_view bytes);

  // After kProtocolError, error() gives the reason and the caller must close the connection.
  // Parsing cannot resume, so every later call fails too.
  [[nodiscard]] Outcome Next(Command& command);

  // Copies the unparsed input, so that a caller that pauses mid-pipeline (a blocked client) can
  // reuse its buffer. Earlier commands stay valid until the next Feed, as long as their bytes do.
  void KeepUnread();

  // Invalidates all returned commands and frees large buffers, since the client may now stay idle.
  void Release();

  // Discards all input, for a caller that reads no more commands.
  void DropInput();

  void set_authenticated(bool authenticated) { authenticated_ = authenticated; }
  void set_bulk_bytes_max(int64_t bytes) { limits_.bulk_bytes_max = bytes; }
  const std::string& error() const { return error_; }  // "Protocol error: ..." without a sigil.
  size_t buffered_bytes() const;                       // Incomplete commands and unparsed input.
  size_t allocated_bytes() const { return pending_.capacity() + kept_.capacity(); }

  // The fed bytes behind the command that Next has just returned.
  size_t unread_bytes() const { return input_.size(); }

  // The command whose end has not arrived. These need Next to have returned kNeedMore.
  struct Partial {
    size_t received_bytes = 0;
    size_t announced_bytes = 0;  // Up to the end of the current argument.
    size_t arguments = 0;        // Including the current one.
    size_t later_arguments = 0;
    std::string_view name = {};  // The first argument, once it is complete.
    size_t argument_bytes = 0;   // The size of the current argument, or 0 between two.
  };
  bool has_partial() const { return state_ >= State::kBulkLength; }
  Partial partial() const;
  std::vector<std::string> CompleteArguments() const;
  // Takes what has arrived of the current argument, which then consists of its later bytes only.
  void MoveArgumentBytesTo(std::string& out);
  // Frees what has arrived of the command. Next still finds its end, but returns meaningless
  // arguments.
  void DropPartial();

 private:
  enum class State { kStart, kInline, kCount, kBulkLength, kBulkData };
  enum class Step { kContinue, kWhole, kNothing, kNeedMore, kFailed };

  struct Span {
    size_t offset;  // From the command's first byte.
    size_t size;
  };

  bool ReadSmallCommand(Command& command);
  Step Read(std::string_view window, Command& command);
  Step ReadInline(std::string_view window, Command& command);
  Step ReadCount(std::string_view window);
  Step ReadBulkLength(std::string_view window);
  Step ReadBulkData(std::string_view window, Command& command);
  Step FindLineEnd(std::string_view window, char end, std::string_view too_big, size_t& found);
  Step Fail(std::string_view why);
  void FinishCommand();

  size_t BytesToPull() const;
  void Append(std::string_view bytes);

  Limits limits_;
  bool authenticated_ = true;
  std::string error_;

  std::string_view input_;  // Unparsed bytes, in the caller's buffer or in kept_.

  // The command being read. Offsets count from its first byte, which is that of pending_, or of
  // input_ while pending_ is empty.
  State state_ = State::kStart;
  size_t scan_ = 0;      // Where the next token begins.
  size_t searched_ = 0;  // No line ends between scan_ and here. Avoids rescanning.
  int64_t arguments_left_ = 0;
  size_t bulk_bytes_ = 0;
  std::vector<Span> spans_;  // Arguments read so far.

  // Vectors, because swapping them leaves the bytes where they are.
  std::vector<char> pending_;  // The current command, if it arrives in fragments.
  std::vector<char> whole_;    // The last reassembled command, while its views are valid.
  std::vector<char> kept_;     // The copy made by KeepUnread.
  std::forward_list<std::vector<std::string>> unquoted_;  // Inline arguments that had quotes.
};

}  // namespace resp
