// Numbers the rounds in which a leader confirms its leadership, and records when each was sent. A
// reply names its round, so a delayed reply never confirms a newer read, and a lease starts when
// the confirmed round was sent.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

namespace raft {

class Rounds {
 public:
  // Returns the number of the next round. It stays the same until that round is sent.
  uint64_t Open() {
    if (!pending_) {
      ++current_;
      pending_ = true;
    }
    return current_;
  }

  // Records both the real time and the attentive time, which excludes process pauses.
  void MarkSent(uint64_t now_ms, uint64_t attentive_ms) {
    sent_[current_ % sent_.size()] = {current_, now_ms, attentive_ms};
    pending_ = false;
  }

  bool pending() const { return pending_; }
  uint64_t current() const { return current_; }
  uint64_t last_sent() const { return pending_ ? current_ - 1 : current_; }

  // SentAt returns when a round was sent, or nullopt if it is too old or was never sent.
  struct Sent {
    uint64_t round = 0;
    uint64_t at_ms = 0;
    uint64_t attentive_ms = 0;
  };
  std::optional<Sent> SentAt(uint64_t round) const {
    const Sent& sent = sent_[round % sent_.size()];
    if (round == 0 || sent.round != round) return std::nullopt;
    return sent;
  }

 private:
  uint64_t current_ = 0;
  bool pending_ = false;
  std::array<Sent, 64> sent_{};  // By round modulo its size.
};

}  // namespace raft
