#include "storage/rdb/writer.h"

#include <liblzf/lzf.h>

#include <algorithm>
#include <cassert>
#include <optional>

#include "storage/rdb/format.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

void AppendEncoding(std::string& out, StringEncoding encoding) {
  out.push_back(static_cast<char>(0xc0 | static_cast<int>(encoding)));
}

// Returns false unless the text is a small integer.
bool AppendAsInteger(std::string& out, std::string_view text) {
  const std::optional<int64_t> value = ParseInteger(text);
  if (!value) return false;
  if (*value >= INT8_MIN && *value <= INT8_MAX) {
    AppendEncoding(out, StringEncoding::kInt8);
    AppendFixed(out, static_cast<int8_t>(*value));
  } else if (*value >= INT16_MIN && *value <= INT16_MAX) {
    AppendEncoding(out, StringEncoding::kInt16);
    AppendFixed(out, static_cast<int16_t>(*value));
  } else if (*value >= INT32_MIN && *value <= INT32_MAX) {
    AppendEncoding(out, StringEncoding::kInt32);
    AppendFixed(out, static_cast<int32_t>(*value));
  } else {
    return false;
  }
  return true;
}

// Returns false unless compression saves at least four bytes.
bool AppendCompressed(std::string& out, std::string_view text) {
  std::string compressed(text.size() - 4, '\0');
  const unsigned size = lzf_compress(text.data(), static_cast<unsigned>(text.size()),
                                     compressed.data(), static_cast<unsigned>(compressed.size()));
  if (size == 0) return false;
  AppendEncoding(out, StringEncoding::kLzf);
  AppendLength(out, size);
  AppendLength(out, text.size());
  out.append(compressed, 0, size);
  return true;
}

}  // namespace

void AppendLength(std::string& out, uint64_t length) {
  if (length < 64) {
    out.push_back(static_cast<char>(length));
  } else if (length < 16384) {
    out.push_back(static_cast<char>(0x40 | length >> 8));
    out.push_back(static_cast<char>(length));
  } else if (length <= UINT32_MAX) {
    out.push_back(static_cast<char>(0x80));
    AppendFixed(out, __builtin_bswap32(static_cast<uint32_t>(length)));
  } else {
    out.push_back(static_cast<char>(0x81));
    AppendFixed(out, __builtin_bswap64(length));
  }
}

void AppendString(std::string& out, std::string_view text, Compression compression) {
  constexpr size_t kIntegerMax = 11;  // As in Redis: longer text fits no integer encoding.
  constexpr size_t kUncompressedMax = 20;
  if (text.size() > StringWriter::kBlockBytes) return Output(out, compression).String(text);
  if (text.size() <= kIntegerMax && AppendAsInteger(out, text)) return;
  const bool compresses = compression == Compression::kLzf && text.size() > kUncompressedMax;
  if (compresses && AppendCompressed(out, text)) return;
  AppendLength(out, text.size());
  out.append(text);
}

std::string WideLength(uint64_t length) {
  assert(length <= UINT32_MAX);
  std::string bytes(1, '\x80');
  AppendFixed(bytes, __builtin_bswap32(static_cast<uint32_t>(length)));
  return bytes;
}

void Output::String(std::string_view text) {
  if (text.size() > StringWriter::kBlockBytes) return StringWriter(*this, text.size()).Add(text);
  AppendString(buffer_, text, compression_);
  Drain();
}

uint64_t Output::Zeros(size_t count) {
  buffer_.append(count, '\0');
  return size() - count;
}

// Redis before 7 decompresses with sizes of 32 bits.
StringWriter::StringWriter(Output& out, uint64_t size)
    : out_(out),
      size_(size),
      missing_bytes_(size),
      compresses_(out.compression() == Compression::kLzf && size <= INT32_MAX) {
  if (size == 0) out.String("");
}

void StringWriter::Add(std::string_view bytes) {
  assert(bytes.size() <= missing_bytes_);
  while (!bytes.empty()) {
    const size_t step = std::min(bytes.size(), kBlockBytes - block_.size());
    block_.append(bytes, 0, step);
    bytes.remove_prefix(step);
    missing_bytes_ -= step;
    if (block_.size() < kBlockBytes && missing_bytes_ > 0) return;
    size_ <= kBlockBytes ? out_.String(block_) : WriteBlock();
    block_.clear();
  }
}

// LZF has no header and refers only backwards, so the compressed blocks together are valid LZF.
void StringWriter::WriteBlock() {
  if (compresses_) {
    compressed_.resize(block_.size() + block_.size() / 16 + 16);  // LZF expands by at most 4 %.
    compressed_.resize(lzf_compress(block_.data(), static_cast<unsigned>(block_.size()),
                                    compressed_.data(), static_cast<unsigned>(compressed_.size())));
    assert(!compressed_.empty());
  }
  if (written_bytes_ == 0) {
    compresses_ = compresses_ && compressed_.size() < block_.size();
    if (compresses_) {
      AppendEncoding(out_.buffer(), StringEncoding::kLzf);
      length_at_ = out_.Zeros(WideLength(0).size());
    }
    AppendLength(out_.buffer(), size_);
  }
  const std::string& bytes = compresses_ ? compressed_ : block_;
  out_.buffer() += bytes;
  written_bytes_ += bytes.size();
  if (compresses_ && missing_bytes_ == 0) out_.FillIn(length_at_, WideLength(written_bytes_));
  out_.Drain();
}

}  // namespace storage::rdb
