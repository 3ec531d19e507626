#include "server/client/output_queue.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/large_string.h"

namespace server {
namespace {

constexpr size_t kKeptCapacity = 64 << 10;  // A larger buffer is freed once it is empty.
constexpr size_t kKeptMarks = 64;
constexpr size_t kSentBytesMax = 1 << 20;  // Beyond this, sent bytes are removed from the buffer.

}  // namespace

bool OutputQueue::IsOpen(const Mark& mark) {
  if (mark.reservation != 0) return mark.filled;
  return mark.blocked.partition == nullptr || mark.blocked.partition->IsOpen(mark.blocked.gate);
}

void OutputQueue::Close(Partition* partition, const Gate& gate) {
  const size_t size = bytes_.size() - closed_;
  closed_ = bytes_.size();
  const bool gated = !gate.open();
  if (!gated && marks_.empty()) {
    ready_ = closed_;
    return;
  }
  if (!marks_.empty()) {
    // An open reply leaves together with another one before it, or with a gated reply of the same
    // partition.
    Mark& last = marks_.back();
    const bool is_in_buffer = last.reservation == 0 && last.reply.empty() && !last.source;
    if (last.blocked.partition == nullptr
            ? !gated && is_in_buffer
            : last.blocked.partition == partition && (!gated || last.blocked.gate == gate)) {
      last.size += size;
      ++last.replies;
      return;
    }
  }
  marks_.push_back(
      {.size = size, .blocked = {gated ? partition : nullptr, gate}, .order = last_reservation_});
}

void OutputQueue::Retract(size_t begin) {
  bytes_.resize(begin);
  ready_ = closed_ = begin;
  Trim();
}

size_t OutputQueue::EndBulk(std::string_view value, const Gate& gate, Send send,
                            base::BudgetRef memory) {
  constexpr size_t kCopiedBytesMax = 1 << 20;
  const std::string_view buffered = std::string_view(bytes_).substr(head_);
  std::array<std::string_view, 3> parts = {buffered, value, "\r\n"};
  if (size_t sent = gate.open() && !waits() ? send(parts) : 0; sent > 0) {
    ready_ = closed_ = bytes_.size();
    Consume(sent);
    for (std::string_view& part : parts) {
      const size_t taken = std::min(sent, part.size());
      part.remove_prefix(taken);
      sent -= taken;
    }
  }
  const size_t rest = parts[1].size();
  if (rest > kCopiedBytesMax || !base::MayAllocate(memory, base::MemoryUse::kWork, rest))
    return rest;
  // Growing for the last two bytes would double the buffer and copy the value again.
  bytes_.reserve(bytes_.size() + parts[1].size() + parts[2].size());
  bytes_.append(parts[1]).append(parts[2]);
  return 0;
}

void OutputQueue::Push(std::string_view message, bool apart) {
  if (source_bytes_ == 0 && (!apart || has_partial_reply())) {
    bytes_ += message;
    return Close(nullptr, {});
  }
  // In the buffer, it would move for each piece that is inserted before it.
  const size_t last_bytes =
      waits() && marks_.back().reservation == 0 ? marks_.back().reply.size() : 0;
  if (last_bytes == 0 || last_bytes > OutputSource::kPieceBytes)
    marks_.push_back({.order = last_reservation_});
  marks_.back().reply += message;
  outside_bytes_ += message.size();
}

void OutputQueue::Push(std::unique_ptr<OutputSource> source, bool continues) {
  AddSourceBytes(*source);
  marks_.push_back(
      {.replies = continues ? 0U : 1U, .order = last_reservation_, .source = std::move(source)});
}

void OutputQueue::AddSourceBytes(const OutputSource& source) {
  if (source.is_estimate()) estimated_bytes_ += source.bytes_left();
  source_bytes_ += source.bytes_left();
  outside_bytes_ += source.bytes_left();
}

void OutputQueue::RemoveSourceBytes(const OutputSource& source, size_t bytes) {
  if (source.is_estimate()) estimated_bytes_ -= bytes;
  source_bytes_ -= bytes;
  outside_bytes_ -= bytes;
}

void OutputQueue::Produce(size_t bytes) {
  std::string piece;
  while (Ready().size() < bytes && PrepareSource()) {
    std::unique_ptr<OutputSource>& source = marks_[first_].source;
    const size_t left_before = source->bytes_left();
    piece.clear();
    source_failed_ = source_failed_ || !source->Read(piece);
    if (source_failed_) return;
    RemoveSourceBytes(*source, left_before - source->bytes_left());
    if (source->bytes_left() == 0) source.reset();
    bytes_.erase(0, head_);
    ready_ -= head_;
    closed_ -= std::exchange(head_, 0);
    InsertReady(piece);
  }
}

void OutputQueue::DropSources() {
  for (Mark& mark : marks()) DropSource(mark);
}

void OutputQueue::DropSource(Mark& mark) {
  if (mark.source) RemoveSourceBytes(*mark.source, mark.source->bytes_left());
  mark.source.reset();
}

// The oldest message has the fewest readers left.
size_t OutputQueue::ShareOfSources() const {
  if (source_bytes_ == 0) return 0;
  size_t oldest = first_;
  while (!marks_[oldest].source) ++oldest;
  return (estimated_bytes_ != 0 ? PinnedBytes() : 0) +
         (source_bytes_ - estimated_bytes_) / marks_[oldest].source->readers() +
         marks_.size() * sizeof(Mark);
}

size_t OutputQueue::PinnedBytes() const {
  if (source_bytes_ == 0) return 0;
  size_t bytes = 0;
  for (const Mark& mark : marks_) bytes += mark.source ? mark.source->pinned_bytes() : 0;
  return bytes;
}

void OutputQueue::Trim() {
  if (!empty()) return;
  bytes_.shrink_to_fit();
  marks_.shrink_to_fit();
}

uint64_t OutputQueue::Reserve() {
  ++last_reservation_;
  marks_.push_back({.reservation = last_reservation_, .order = last_reservation_});
  return last_reservation_;
}

OutputQueue::Mark* OutputQueue::FindUnfilled(uint64_t reservation) {
  const std::span<Mark> all = marks();
  const auto mark = std::partition_point(
      all.begin(), all.end(), [&](const Mark& each) { return each.order < reservation; });
  const bool found =
      reservation != 0 && mark != all.end() && mark->reservation == reservation && !mark->filled;
  return found ? &*mark : nullptr;
}

bool OutputQueue::Fill(uint64_t reservation, std::string reply) {
  Mark* mark = FindUnfilled(reservation);
  if (mark == nullptr) return false;
  mark->filled = true;
  outside_bytes_ += reply.size();
  base::Append(mark->reply, std::move(reply));
  return true;
}

bool OutputQueue::FillWithCopy(uint64_t reservation, std::string_view reply) {
  const bool is_next = waits() && marks_[first_].reservation == reservation &&
                       !marks_[first_].filled && marks_[first_].reply.empty();
  if (!is_next || ready_ != bytes_.size()) return Fill(reservation, std::string(reply));
  InsertReady(reply);
  PopMark();
  return true;
}

void OutputQueue::FillPart(uint64_t reservation, std::string part) {
  Mark* mark = FindUnfilled(reservation);
  if (mark == nullptr) return;
  outside_bytes_ += part.size();
  base::Append(mark->reply, std::move(part));
}

void OutputQueue::FillPart(uint64_t reservation, std::unique_ptr<OutputSource> source) {
  Mark* mark = FindUnfilled(reservation);
  if (mark == nullptr) return;
  AddSourceBytes(*source);
  ++parts_;
  Mark part{.order = reservation - 1,
            .is_part = true,
            .reply = std::exchange(mark->reply, {}),
            .source = std::move(source)};
  marks_.insert(marks_.begin() + (mark - marks_.data()), std::move(part));
}

void OutputQueue::InsertReady(std::string_view reply) {
  if (bytes_.size() > base::kCopiedStringBytesMax) [[unlikely]]
    base::MakeRoom(bytes_, bytes_.size() + reply.size());
  bytes_.insert(ready_, reply);
  ready_ += reply.size();
  closed_ += reply.size();
}

// No memory was reserved for a copy of a large reply.
void OutputQueue::AdoptReady(std::string reply) {
  const size_t size = reply.size();
  if (size <= (bytes_.empty() ? kKeptCapacity : base::kCopiedStringBytesMax))
    return InsertReady(reply);
  std::string later = base::SplitOff(bytes_, ready_);
  base::Append(bytes_, std::move(reply));
  base::Append(bytes_, std::move(later));
  ready_ += size;
  closed_ += size;
}

void OutputQueue::PopMark() {
  if (marks_[first_].is_part) {
    --parts_;
  } else {
    ++marks_released_;
  }
  if (++first_ == marks_.size()) {
    marks_.clear();
    if (marks_.capacity() > kKeptMarks) marks_.shrink_to_fit();
    first_ = 0;
  } else if (first_ > kKeptMarks && first_ >= marks_.size() / 2) {
    marks_.erase(marks_.begin(), marks_.begin() + static_cast<ptrdiff_t>(std::exchange(first_, 0)));
  }
}

std::string_view OutputQueue::Ready() {
  while (waits()) {
    Mark& mark = marks_[first_];
    if (!mark.reply.empty()) {
      outside_bytes_ -= mark.reply.size();
      AdoptReady(std::exchange(mark.reply, {}));
    }
    if (!IsOpen(mark) || mark.source) break;
    ready_ += mark.size;
    PopMark();
  }
  return {bytes_.data() + head_, ready_ - head_};
}

void OutputQueue::Consume(size_t size) {
  head_ = std::min(head_ + size, ready_);
  // The awaited reply may need the memory that the sent bytes before it take.
  const bool frees = head_ == ready_ && head_ >= kKeptCapacity;
  if (head_ == bytes_.size()) {
    bytes_.clear();
    if (bytes_.capacity() > kKeptCapacity) bytes_.shrink_to_fit();
    head_ = ready_ = closed_ = 0;
  } else if ((head_ == ready_ || head_ >= kSentBytesMax) && head_ >= bytes_.size() / 2) {
    bytes_.erase(0, head_);  // Each byte moves once.
    if (frees) bytes_.shrink_to_fit();
    ready_ -= head_;
    closed_ -= head_;
    head_ = 0;
  }
}

std::string OutputQueue::TakeReady(size_t& begin) {
  const std::string_view ready = Ready();
  if (ready_ == bytes_.size() || ready.size() > base::kCopiedStringBytesMax) {
    std::string later = base::SplitOff(bytes_, ready_);
    begin = std::exchange(head_, 0);
    closed_ -= std::exchange(ready_, 0);
    return std::exchange(bytes_, std::move(later));
  }
  begin = 0;
  std::string copy(ready);
  Consume(ready.size());
  return copy;
}

const OutputQueue::Blocked* OutputQueue::TakeBlocked() {
  if (!waits()) return nullptr;
  Mark& mark = marks_[first_];
  if (mark.announced || mark.reservation != 0 || IsOpen(mark)) return nullptr;
  mark.announced = true;
  return &mark.blocked;
}

bool OutputQueue::Fails(const Mark& mark, const GateError& error) {
  return mark.blocked.partition == error.partition && !IsOpen(mark) &&
         mark.blocked.gate.FailsAbove(error.above);
}

bool OutputQueue::WouldFail(const GateError& error) const {
  return std::ranges::any_of(std::span(marks_).subspan(first_),
                             [&](const Mark& mark) { return Fails(mark, error); });
}

void OutputQueue::Fail(const GateError& error) {
  size_t offset = ready_;
  bool fails = false;
  for (Mark& mark : marks()) {
    if (fails && mark.replies == 0) DropSource(mark);
    fails = Fails(mark, error);
    if (fails) {
      std::string replacement;
      for (uint32_t i = 0; i < mark.replies; ++i) replacement.append(error.reply);
      bytes_.replace(offset, mark.size, replacement);
      closed_ = closed_ - mark.size + replacement.size();
      mark.size = replacement.size();
    }
    if (fails || (error.closing && mark.blocked.partition == error.partition))
      mark.blocked = {nullptr, {}};
    offset += mark.size;
  }
}

}  // namespace server
