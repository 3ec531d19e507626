// Output that has left a client's queue, and waits for its full socket.
#pragma once

#include <cstddef>
#include <list>
#include <string_view>
#include <utility>

#include "server/client/shared_texts.h"

namespace server {

class StalledOutput {
 public:
  void Add(TextRest part) {
    size_ += part.bytes().size();
    parts_.push_back(std::move(part));
  }
  std::string_view front() const { return empty() ? std::string_view() : parts_.front().bytes(); }
  // At most the size of front().
  void Consume(size_t size) {
    size_ -= size;
    parts_.front().begin += size;
    if (parts_.front().bytes().empty()) parts_.pop_front();
  }

  bool empty() const { return size_ == 0; }
  size_t size() const { return size_; }
  // The readers of the first part each count an equal share of it, until they have sent all of it.
  size_t memory_bytes() const {
    if (empty()) return 0;
    const TextRest& first = parts_.front();
    return size_ - first.bytes().size() +
           first.text->size() / static_cast<size_t>(first.text.use_count());
  }

 private:
  std::list<TextRest> parts_;
  size_t size_ = 0;
};

}  // namespace server
