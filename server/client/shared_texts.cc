#include "server/client/shared_texts.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace server {
namespace {

constexpr size_t kEndingBytesMin = 1 << 10;
constexpr size_t kEndingBytesMax = 16 << 10;
constexpr size_t kCompactedBytesMax = 4 << 20;

}  // namespace

TextRest SharedTexts::Keep(std::string text, size_t begin) {
  // A buffer may have twice the capacity that it needs, and the sent bytes at its front.
  const size_t size = text.size() - begin;
  if (size <= kCompactedBytesMax && text.capacity() > size + size / 4) {
    text.substr(begin).swap(text);
    begin = 0;
  }
  bytes_ += text.size();
  const auto release = [this](const std::string* kept) {
    bytes_ -= kept->size();
    delete kept;
  };
  return {std::shared_ptr<const std::string>(new std::string(std::move(text)), release), begin};
}

TextRest SharedTexts::Share(std::string text, size_t begin) {
  const std::string_view bytes = std::string_view(text).substr(begin);
  if (bytes.size() < kEndingBytesMin) return Keep(std::move(text), begin);
  if (by_ending_.size() > 2 * swept_count_ + 64) {
    std::erase_if(by_ending_, [](const auto& each) { return each.second.expired(); });
    swept_count_ = by_ending_.size();
  }
  // Only texts of a similar size meet, so that a short rest keeps no long text alive.
  const size_t size_class = std::bit_floor(bytes.size());
  const std::string_view ending =
      bytes.substr(bytes.size() - std::min(size_class, kEndingBytesMax));
  auto& known = by_ending_[std::hash<std::string_view>()(ending) + size_class];
  if (const auto other = known.lock(); other && other->ends_with(bytes))
    return {other, other->size() - bytes.size()};
  TextRest own = Keep(std::move(text), begin);
  known = own.text;
  return own;
}

}  // namespace server
