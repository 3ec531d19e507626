// Appends lengths and strings in RDB's format, as short as Redis makes them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace storage::rdb {

void AppendLength(std::string& out, uint64_t length);

template <typename T>
void AppendFixed(std::string& out, T value) {  // Little-endian.
  out.append(reinterpret_cast<const char*>(&value), sizeof(value));
}

enum class Compression { kNone, kLzf };

void AppendString(std::string& out, std::string_view text,
                  Compression compression = Compression::kLzf);

// A length of five bytes, for a count that is known only after its space was reserved.
std::string WideLength(uint64_t length);

// Where a value of any size is written. This class keeps all bytes in the buffer, and its heirs
// pass them on.
class Output {
 public:
  Output(std::string& buffer, Compression compression)
      : buffer_(buffer), compression_(compression) {}
  virtual ~Output() = default;

  std::string& buffer() { return buffer_; }  // Append to it, and call Drain regularly.
  Compression compression() const { return compression_; }
  void String(std::string_view text);  // Drains as it goes.
  uint64_t Zeros(size_t count);        // Returns their offset, for FillIn.

  virtual void Drain() {}  // May empty the buffer.
  virtual uint64_t size() const { return buffer_.size(); }
  virtual void FillIn(uint64_t offset, std::string_view bytes) {
    buffer_.replace(offset, bytes.size(), bytes);
  }
  virtual bool ok() const { return true; }  // After a failure, all further bytes are dropped.

 private:
  std::string& buffer_;
  const Compression compression_;
};

// Writes one string from pieces of any size. It is compressed if its first block shrinks.
class StringWriter {
 public:
  static constexpr size_t kBlockBytes = 1 << 20;

  StringWriter(Output& out, uint64_t size);

  void Add(std::string_view bytes);  // At most missing_bytes().
  uint64_t missing_bytes() const { return missing_bytes_; }

 private:
  void WriteBlock();

  Output& out_;
  const uint64_t size_;
  uint64_t missing_bytes_;
  bool compresses_;
  uint64_t length_at_ = 0;
  uint64_t written_bytes_ = 0;
  std::string block_;
  std::string compressed_;
};

}  // namespace storage::rdb
