#include "server/transfer/psync/stream_journal.h"

#include <utility>

#include "base/field_codec.h"
#include "server/call/peer_commands.h"
#include "server/partition/execution/partition_call.h"

namespace server {

StreamJournal::StreamJournal(Shard& home, std::string id, discovery::SlotEpoch epoch,
                             raft::Position start, int64_t offset)
    : loop_(home.loop()),
      partitions_(home.services().partitions),
      record_{.id = std::move(id), .epoch = epoch},
      reached_(start),
      offset_(offset),
      anchors_{{start.index, offset}},
      held_{{start.term, offset}} {}

std::string StreamJournal::TakeWaiting() { return std::move(sent_) + queued_; }

void StreamJournal::OnEntry(raft::Position entry, int64_t begin, int64_t end,
                            uint64_t note_number) {
  if (entry.term != reached_.term) held_.push_back({entry.term, begin});
  reached_ = entry;
  offset_ = end;
  if (!awaits_note_ || note_number != record_.number) return;
  awaits_note_ = false;
  resend_ms_ = UINT64_MAX;
  sent_ = std::string();
  while (!held_.empty() && held_.front().term <= record_.reached_term) held_.pop_front();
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
  if (awaits_note_ || (queued_.empty() && held_.empty() && anchor.index == record_.anchor_index))
    return;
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

// The leader logs a number only once, so the note may be sent again after any failure.
void StreamJournal::Send() {
  constexpr uint64_t kResendMs = 100;
  resend_ms_ = UINT64_MAX;
  PartitionCall call =
      PeerCallOf(commands::kStreamNote, base::EncodeFields(StreamNote{record_, sent_}));
  SetCaller(call, {.forwards = true}, /*may_span=*/false);
  Deferred note = DeferredOf(std::move(call), /*slot=*/0);
  note.answer = lifetime_.Guard([this, number = record_.number](const Outcome& outcome) {
    if (outcome.is_error() && number == record_.number)
      resend_ms_ = loop_.monotonic_ms() + kResendMs;
  });
  partitions_.Submit(/*partition=*/0, std::move(note));
}

}  // namespace server
