// A client's replies in order, each released when its gate opens (docs/internals/sessions.md).
//
// Replies are written into one buffer, and marks record what each range of it waits for. Neighbours
// with the same gate share a mark, so a pipeline of writes needs only one. A reply that arrives
// later has a mark with a buffer of its own.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/client/output_source.h"
#include "server/partition/execution/partition.h"

namespace server {

// Tells the holders of gated replies that some gates will never open.
struct GateError {
  const Partition* partition;
  raft::Index above;       // See Gate::FailsAbove.
  std::string_view reply;  // Replaces each affected reply.
  bool closing = false;    // The partition is about to be destroyed.
};

class OutputQueue {
 public:
  struct Blocked {
    Partition* partition;
    Gate gate;
  };

  // Append a reply here, then call Close or Discard.
  std::string& buffer() { return bytes_; }
  // `partition` may be null if the gate is open.
  void Close(Partition* partition, const Gate& gate);
  void Discard() { bytes_.resize(closed_); }
  // Takes back the closed replies from `begin` in the buffer. None may wait or have been sent.
  void Retract(size_t begin);
  // Completes a reply from Writer::StoredBulk, before Close or Discard. Unless this reply or an
  // earlier one waits, `send` may write all unsent output to the socket. It returns how many bytes
  // it took, which must be 0 before Discard. Only the rest of the value is copied. If that is
  // large, or `memory` refuses it, its size is returned instead, and a source must supply it.
  using Send = base::FunctionRef<size_t(std::span<const std::string_view> parts)>;
  size_t EndBulk(std::string_view value, const Gate& gate, Send send, base::BudgetRef memory);
  bool has_partial_reply() const { return bytes_.size() != closed_; }
  std::string_view partial_reply() const { return std::string_view(bytes_).substr(closed_); }

  // With `apart`, the buffer stays as it is, because a running command may yet truncate it.
  void Push(std::string_view message, bool apart = false);
  // With `continues`, it is the rest of the reply that was just closed, and fails with it.
  void Push(std::unique_ptr<OutputSource> source, bool continues);
  // Prepares the source that is next, if any. Returns whether Produce can read from it now.
  bool PrepareSource() {
    return source_bytes_ != 0 && marks_[first_].source && marks_[first_].source->Prepare();
  }
  // Reads from the sources until that much is ready.
  void Produce(size_t bytes = OutputSource::kPieceBytes);
  void DropSources();  // For a client that cannot receive any more.
  bool source_failed() const { return source_failed_; }  // The output can never be completed.
  size_t source_bytes() const { return source_bytes_; }  // A part of size().
  size_t ShareOfSources() const;  // Estimates this client's part of that, if others share it.
  size_t estimated_bytes() const { return estimated_bytes_; }  // No limit counts these.
  size_t PinnedBytes() const;
  void Trim();  // Frees the buffers of an empty queue.

  // Reserves the position of a reply that arrives later.
  uint64_t Reserve();
  // Both return false if the reservation is unknown or filled already.
  [[nodiscard]] bool Fill(uint64_t reservation, std::string reply);
  [[nodiscard]] bool FillWithCopy(uint64_t reservation, std::string_view reply);
  // Adds a part of the reply, which may leave before the rest. Fill appends to it.
  void FillPart(uint64_t reservation, std::string part);
  void FillPart(uint64_t reservation, std::unique_ptr<OutputSource> source);
  bool IsLast(uint64_t reservation) const {
    return waits() && marks_.back().reservation == reservation;
  }

  // The bytes that may leave now. Any change to the queue ends the view.
  std::string_view Ready();
  void Consume(size_t size);
  // Removes the ready bytes, which start at `begin` in the result. Avoids a copy where it can.
  std::string TakeReady(size_t& begin);

  // The gate that holds back the first reply. Returns each gate only once.
  const Blocked* TakeBlocked();
  void Fail(const GateError& error);
  bool WouldFail(const GateError& error) const;

  bool empty() const { return !waits() && size() == 0; }
  size_t size() const { return bytes_.size() - head_ + outside_bytes_; }
  size_t allocated_bytes() const { return bytes_.capacity() + outside_bytes_ - source_bytes_; }
  bool waits() const { return !marks_.empty(); }
  // Every present reply may leave once `marks_released` has reached the present `marks_added`.
  uint64_t marks_added() const { return marks_released_ + marks_.size() - first_ - parts_; }
  uint64_t marks_released() const { return marks_released_; }
  // False if nothing waits, or the first reply that does is an unfilled reservation.
  bool may_be_gated() const {
    return waits() && (marks_[first_].reservation == 0 || marks_[first_].filled);
  }

 private:
  struct Mark {
    size_t size = 0;  // Its bytes in bytes_.
    uint32_t replies = 1;
    Blocked blocked{nullptr, {}};
    uint64_t reservation = 0;  // 0 if the reply is in bytes_.
    uint64_t order = 0;        // The last reservation up to this mark; Fill searches by it.
    bool filled = false;
    bool announced = false;
    bool is_part = false;  // Of the next reservation. It does not count as a mark.
    std::string reply = {};
    std::unique_ptr<OutputSource> source = nullptr;
  };

  static bool IsOpen(const Mark& mark);
  static bool Fails(const Mark& mark, const GateError& error);
  std::span<Mark> marks() { return std::span(marks_).subspan(first_); }
  Mark* FindUnfilled(uint64_t reservation);
  void InsertReady(std::string_view reply);
  void AdoptReady(std::string reply);
  void PopMark();
  void AddSourceBytes(const OutputSource& source);
  void RemoveSourceBytes(const OutputSource& source, size_t bytes);
  void DropSource(Mark& mark);

  std::string bytes_;
  size_t head_ = 0;           // Bytes before it were sent.
  size_t ready_ = 0;          // Bytes before it may leave.
  size_t closed_ = 0;         // Bytes before it belong to complete replies.
  size_t outside_bytes_ = 0;  // In the marks.
  size_t source_bytes_ = 0;
  size_t estimated_bytes_ = 0;  // A part of source_bytes_.
  bool source_failed_ = false;
  uint64_t last_reservation_ = 0;
  // A queue that starts at `first_`. A deque would allocate for every few marks.
  std::vector<Mark> marks_;
  size_t first_ = 0;
  size_t parts_ = 0;  // See Mark::is_part.
  uint64_t marks_released_ = 0;
};

}  // namespace server
