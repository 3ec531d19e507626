// Bytes for one write to a file or a socket. Small pieces are copied into a buffer, and large ones
// are shared with their other users.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace base {

class Rope {
 public:
  // A smaller piece is copied faster than the kernel gathers it.
  static constexpr size_t kSharedBytesMin = 8 << 10;

  // The bytes that are not shared. Appending to them appends to the rope.
  std::string& own() { return own_; }
  void Append(const std::shared_ptr<const std::string>& bytes) {
    if (bytes->size() < kSharedBytesMin) return void(own_ += *bytes);
    shared_.push_back({own_.size(), bytes});
    shared_bytes_ += bytes->size();
  }
  void Append(const Rope& other) {
    for (const Shared& each : other.shared_) shared_.push_back({own_.size() + each.at, each.bytes});
    own_ += other.own_;
    shared_bytes_ += other.shared_bytes_;
  }
  void Clear() {  // Keeps its own buffer.
    own_.clear();
    shared_.clear();
    shared_bytes_ = 0;
  }

  size_t size() const { return own_.size() + shared_bytes_; }
  bool empty() const { return size() == 0; }
  size_t memory() const { return own_.capacity() + shared_bytes_; }
  bool is_flat() const { return shared_.empty(); }  // Then own() is all of it.

  // Returns at most `count` bytes from `begin` on, as pieces that are not empty.
  std::vector<std::string_view> Pieces(size_t begin = 0, size_t count = SIZE_MAX) const {
    std::vector<std::string_view> pieces;
    const auto add = [&](std::string_view piece) {
      const size_t skipped = std::min(begin, piece.size());
      begin -= skipped;
      piece = piece.substr(skipped, count);
      count -= piece.size();
      if (!piece.empty()) pieces.push_back(piece);
    };
    size_t from = 0;
    for (const Shared& each : shared_) {
      add(std::string_view(own_).substr(from, each.at - from));
      add(*each.bytes);
      from = each.at;
    }
    add(std::string_view(own_).substr(from));
    return pieces;
  }
  std::string Copy(size_t begin = 0, size_t count = SIZE_MAX) const {
    std::string copy;
    copy.reserve(std::min(count, size() - begin));
    for (const std::string_view piece : Pieces(begin, count)) copy += piece;
    return copy;
  }

 private:
  struct Shared {
    size_t at = 0;  // It precedes this byte of own_.
    std::shared_ptr<const std::string> bytes;
  };

  std::string own_;
  std::vector<Shared> shared_;
  size_t shared_bytes_ = 0;
};

}  // namespace base
