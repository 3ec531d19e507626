#include "server/transfer/psync/stream_journal.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "server/call/peer_commands.h"
#include "server/partition/execution/partition_call.h"

namespace server {

StreamJournal::StreamJournal(Shard& home, std::string name, discovery::SlotEpoch epoch,
                             raft::Position start, int64_t offset)
    : loop_(home.loop()),
      partitions_(home.services().partitions),
      record_{.name = std::move(name), .epoch = epoch},
      reached_(start),
      offset_(offset),
      anchors_{{start.index, offset}} {}

std::string StreamJournal::TakeWaiting() { return std::move(sent_) + queued_; }

void StreamJournal::OnEntry(raft::Position entry, int64_t offset, uint64_t note_number) {
  reached_ = entry;
  offset_ = offset;
  if (!awaits_note_ || note_number != record_.number) return;
  awaits_note_ = false;
  resend_ms_ = refused_since_ms_ = UINT64_MAX;
  sent_ = std::string();
}

bool StreamJournal::is_refused() const {
  constexpr uint64_t kPatienceMs = 5000;
  return refused_since_ms_ != UINT64_MAX && loop_.monotonic_ms() > refused_since_ms_ + kPatienceMs;
}

// A new anchor each second bounds what another node must read again.
void StreamJournal::Advance(int64_t acknowledged, uint64_t digest) {
  constexpr uint64_t kAnchorEveryMs = 1000;
  constexpr size_t kAnchorsMax = 600;
  const uint64_t now_ms = loop_.monotonic_ms();
  if (now_ms >= next_anchor_ms_ && anchors_.back().offset != offset_) {
    next_anchor_ms_ = now_ms + kAnchorEveryMs;
    if (anchors_.size() == kAnchorsMax) anchors_.pop_back();
    anchors_.push_back({reached_.index, offset_});
  }
  while (anchors_.size() > 1 && anchors_[1].offset <= acknowledged) anchors_.pop_front();
  if (awaits_note_ && now_ms >= resend_ms_) Send();
  const Anchor anchor = anchors_.front();
  const bool is_current = record_.number != 0 && reached_.term == record_.reached_term &&
                          anchor.index == record_.anchor_index;
  if (awaits_note_ || (queued_.empty() && is_current)) return;
  ++record_.number;
  record_.digest = digest;
  record_.anchor_index = anchor.index;
  record_.anchor_offset = anchor.offset;
  record_.reached_index = reached_.index;
  record_.reached_term = reached_.term;
  sent_ = std::exchange(queued_, {});
  awaits_note_ = true;
  Send();
}

// The leader logs a number only once, so the note is sent until it arrives in an entry. Even after
// OK, a majority may lose it.
void StreamJournal::Send() {
  constexpr uint64_t kAfterErrorMs = 100;
  constexpr uint64_t kAfterOkMs = 1000;
  resend_ms_ = UINT64_MAX;
  PartitionCall call =
      PeerCallOf(commands::kStreamNote, base::EncodeFields(StreamNote{record_, sent_}));
  SetCaller(call, {.forwards = true}, /*may_span=*/false);
  Deferred note = DeferredOf(std::move(call), /*slot=*/0);
  note.answer = lifetime_.Guard([this, number = record_.number](const Outcome& outcome) {
    if (!awaits_note_ || number != record_.number) return;
    const uint64_t now_ms = loop_.monotonic_ms();
    resend_ms_ = now_ms + (outcome.is_error() ? kAfterErrorMs : kAfterOkMs);
    const bool lacks_room = outcome.is_error() && outcome.is_final();
    refused_since_ms_ = lacks_room ? std::min(refused_since_ms_, now_ms) : UINT64_MAX;
  });
  partitions_.Submit(/*partition=*/0, std::move(note));
}

}  // namespace server
