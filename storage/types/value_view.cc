#include "storage/types/value_view.h"

#include <algorithm>
#include <utility>

#include "storage/types/varint.h"

namespace storage {

bool ValueView::Read(size_t bytes_max, std::string& out) {
  out_ = &out;
  bytes_left_ = std::max<size_t>(bytes_max, 1);
  for (;; ended_ = Step()) {
    if (!queued_.empty()) {
      Put(queued_);
      if (!EndRecord()) return false;
      queued_.clear();
      if (queued_.capacity() > kKeptBufferBytes) queued_.shrink_to_fit();
    }
    if (ended_ || bytes_left_ == 0) return ended_;
  }
}

void ValueView::Put(std::string_view bytes) {
  const size_t read = record_bytes_read_ - std::min(record_bytes_read_, record_bytes_);
  record_bytes_ += bytes.size();
  if (read >= bytes.size()) return;
  bytes = bytes.substr(read, bytes_left_);
  out_->append(bytes);
  bytes_left_ -= bytes.size();
  record_bytes_read_ += bytes.size();
}

void ValueView::PutNumber(uint64_t number) {
  char bytes[10];
  Put({bytes, PutVarint(bytes, number)});
}

bool ValueView::EndRecord() {
  if (std::exchange(record_bytes_, 0) != record_bytes_read_) return false;
  record_bytes_read_ = 0;
  return true;
}

bool ValueView::PutView(ValueView& inner) {
  const bool ended = inner.Read(bytes_left_, *out_);
  bytes_left_ = inner.bytes_left_;
  return ended;
}

void ValueView::Link(ValueView*& first) {
  next_ = std::exchange(first, this);
  link_ = &first;
  if (next_ != nullptr) next_->link_ = &next_;
}

void ValueView::Unlink() {
  if (link_ == nullptr) return;
  if (next_ != nullptr) next_->link_ = link_;
  *std::exchange(link_, nullptr) = next_;
}

}  // namespace storage
