#include "server/http/body_reader.h"

#include <algorithm>
#include <charconv>

namespace server::http {
namespace {

constexpr size_t kSizeDigitsMax = 15;
constexpr size_t kSizeLineBytesMax = 256;
constexpr size_t kTrailerBytesMax = 4 << 10;

}  // namespace

BodyReader::BodyReader(const Framing& framing, uint64_t bytes_max)
    : bytes_max_(bytes_max), left_(framing.length) {
  if (framing.chunked) {
    state_ = State::kSizeLine;
  } else if (left_ > bytes_max_) {
    Fail(413, "the body is too large");
  } else if (left_ > 0) {
    state_ = State::kData;
  }
}

void BodyReader::Fail(int status, std::string what) {
  state_ = State::kFailed;
  error_ = {.status = status, .what = std::move(what)};
}

void BodyReader::Take(std::string_view& bytes) {
  while (!bytes.empty() && state_ != State::kDone && state_ != State::kFailed) {
    if (state_ == State::kData) {
      TakeData(bytes, State::kDone);
    } else if (state_ == State::kChunk) {
      TakeData(bytes, State::kChunkEnd);
    } else if (TakeLine(bytes)) {
      OnLine();
      line_.clear();
    }
  }
}

void BodyReader::TakeData(std::string_view& bytes, State then) {
  const size_t size = static_cast<size_t>(std::min<uint64_t>(left_, bytes.size()));
  body_.append(bytes.substr(0, size));
  bytes.remove_prefix(size);
  left_ -= size;
  if (left_ == 0) state_ = then;
}

// Returns true once line_ holds a complete line with its CR LF. No other line break is accepted.
bool BodyReader::TakeLine(std::string_view& bytes) {
  while (!bytes.empty()) {
    const char c = bytes.front();
    bytes.remove_prefix(1);
    const bool after_return = line_.ends_with('\r');
    if (after_return != (c == '\n')) {
      Fail(400, "malformed chunk");
      return false;
    }
    line_ += c;
    if (c == '\n') return true;
    if (line_.size() > kSizeLineBytesMax) {
      Fail(400, "a line between chunks is too long");
      return false;
    }
  }
  return false;
}

void BodyReader::OnLine() {
  const std::string_view line = std::string_view(line_).substr(0, line_.size() - 2);
  if (state_ == State::kChunkEnd) {
    if (!line.empty()) return Fail(400, "malformed chunk");
    state_ = State::kSizeLine;
  } else if (state_ == State::kTrailer) {
    trailer_bytes_ += line_.size();
    if (trailer_bytes_ > kTrailerBytesMax) return Fail(431, "too many trailers");
    if (line.empty()) state_ = State::kDone;
  } else {
    OnSizeLine(line);
  }
}

// RFC 9112 §7.1. Only an extension may follow the size. A proxy that parsed "3 7" differently would
// disagree about where the body ends.
void BodyReader::OnSizeLine(std::string_view line) {
  uint64_t size = 0;
  const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), size, 16);
  const auto digits = static_cast<size_t>(end - line.data());
  line.remove_prefix(digits);
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  const bool ends = line.empty() || line.front() == ';';
  if (error != std::errc() || digits > kSizeDigitsMax || !ends) {
    return Fail(400, "malformed size of a chunk");
  }
  if (size > bytes_max_ - body_.size()) return Fail(413, "the body is too large");
  left_ = size;
  state_ = size == 0 ? State::kTrailer : State::kChunk;
}

}  // namespace server::http
