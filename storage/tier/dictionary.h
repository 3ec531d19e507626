// A zstd dictionary, and the values that were compressed with it. It lives as long as a pointer or
// such a value does. Any thread may use and free both.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

struct ZSTD_CDict_s;
struct ZSTD_DDict_s;

namespace storage {

class Dictionary;
struct FamilyType;

// One allocation: this header, and a zstd frame without its magic number.
class CompressedValue {
 public:
  static constexpr size_t kPlainBytesMax = 256 << 10;  // More would hold up the event loop.

  struct Free {
    void operator()(CompressedValue* value) const;
  };

  const Dictionary& dictionary() const { return *dictionary_; }
  size_t memory_bytes() const;
  size_t encoded_bytes() const { return encoded_bytes_; }
  size_t plain_bytes() const { return plain_bytes_; }  // The value's memory once it is loaded.
  void ExpandTo(char* out) const;                      // Writes encoded_bytes().
  void AppendTo(std::string& out) const;
  std::string_view Expanded() const;  // Valid until the thread next compresses or expands.
  std::string_view frame() const { return {reinterpret_cast<const char*>(this + 1), frame_bytes_}; }
  std::unique_ptr<CompressedValue, Free> Clone() const;
  bool operator==(const CompressedValue& other) const {
    return dictionary_ == other.dictionary_ && frame() == other.frame();
  }

 private:
  friend class Dictionary;

  Dictionary* dictionary_;
  uint64_t frame_bytes_ : 20;
  uint64_t encoded_bytes_ : 20;
  uint64_t plain_bytes_ : 20;
};
using CompressedPtr = std::unique_ptr<CompressedValue, CompressedValue::Free>;

using DictionaryPtr = std::shared_ptr<Dictionary>;

class Dictionary {
 public:
  static constexpr size_t kBytesMax = 256 << 10;

  // `content` is a result of Train, any text that resembles the values, or empty.
  static DictionaryPtr Make(std::string content, const FamilyType* family);
  // `samples` is divided by `sizes`. Returns an empty string if there is too little to learn from.
  static std::string Train(std::string_view samples, std::span<const size_t> sizes, size_t bytes);

  // Both sizes are at most CompressedValue::kPlainBytesMax.
  CompressedPtr Compress(std::string_view encoded, size_t plain_bytes);
  // The same in two steps. The frame is valid until the thread next compresses or expands.
  std::string_view FrameOf(std::string_view encoded) const;
  CompressedPtr NewValue(std::string_view frame, size_t encoded_bytes, size_t plain_bytes);
  size_t CompressedBytesOf(std::string_view encoded) const;  // Before the allocator rounds it.

  const std::string& content() const { return content_; }
  bool empty() const { return content_.empty(); }
  const FamilyType* family() const { return family_; }  // That of its values, or null.
  size_t memory_bytes() const;
  // Sums over its values.
  size_t values() const { return references_ - 1; }
  size_t plain_bytes() const { return plain_bytes_; }
  size_t compressed_bytes() const { return compressed_bytes_; }

 private:
  friend class CompressedValue;

  Dictionary(std::string content, const FamilyType* family);
  ~Dictionary();
  static void Release(Dictionary* dictionary);

  const std::string content_;
  const FamilyType* const family_;
  ZSTD_CDict_s* for_compressing_ = nullptr;  // Both are null without content.
  ZSTD_DDict_s* for_expanding_ = nullptr;
  std::atomic<size_t> references_ = 1;  // All DictionaryPtrs together count as one.
  std::atomic<size_t> plain_bytes_ = 0;
  std::atomic<size_t> compressed_bytes_ = 0;
};

// Expands frames from disk or network. It views the content of their dictionary, and needs little
// memory besides.
class FrameDecoder {
 public:
  explicit FrameDecoder(std::string_view content);

  // Returns false unless the frame holds exactly `encoded_bytes`.
  bool AppendTo(std::string& out, std::string_view frame, size_t encoded_bytes) const;

 private:
  struct Free {
    void operator()(ZSTD_DDict_s* dictionary) const;
  };

  const std::unique_ptr<ZSTD_DDict_s, Free> dictionary_;  // Null if it is empty or malformed.
};

// Whether the bytes are probably compressed or encrypted already. It reads only 64 of them.
bool LooksRandom(std::string_view bytes);

}  // namespace storage
