#include "server/shard/clients/message_order.h"

namespace server {
namespace {

constexpr size_t kSendersMax = 1 << 16;

}  // namespace

size_t HeldBytesOf(const Publication& message) {
  return sizeof message + message.channel.size() + message.text.size() +
         message.receivers.size() * sizeof(Subscribers::Receiver);
}

bool MessageOrder::Add(raft::NodeId from, const MessageStamp& stamp, Message message) {
  if (message && IsOvertaken(stamp)) return false;
  if (stamp.term == 0) {
    if (!message) return false;
    const auto held = held_in_.find(from);
    held == held_in_.end() ? ready_.push_back(std::move(message))
                           : Hold(held->second, std::move(message));
    return false;
  }
  Current& current = current_[stamp.partition];
  // A group that is recovered or founded again reuses terms, under a later revision.
  if (stamp.term < current.term && stamp.revision > current.revision) current = {stamp.term};
  if (stamp.term > current.term && stamp.wait_ms == 0) StopWaiting(stamp.partition, stamp.term);
  if (stamp.term < current.term) return false;
  current.revision = stamp.revision;
  if (stamp.term == current.term) {
    if (message) {
      ready_.push_back(std::move(message));
    } else if (++current.ends == stamp.ends) {
      StopWaiting(stamp.partition, stamp.term + 1);
    }
    return false;
  }
  const TermId id{stamp.partition, stamp.term};
  const auto [early, is_new] = early_.try_emplace(id);
  if (message) {
    held_in_.try_emplace(from, id);
    Hold(id, std::move(message));
  } else {
    early->second.has_ended = ++early->second.ends == stamp.ends;
  }
  return is_new;
}

void MessageOrder::StopWaiting(uint32_t partition, raft::Term term) {
  Current& current = current_[partition];
  if (term <= current.term) return;
  const uint64_t revision = current.revision;
  current = {.term = term};
  auto each = early_.lower_bound({partition, 0});
  while (each != early_.end() && each->first <= TermId{partition, current.term}) {
    Early& early = each->second;
    for (Message& message : early.messages) {
      held_bytes_ -= HeldBytesOf(*message);
      ready_.push_back(std::move(message));
    }
    if (each->first.second == current.term)
      current = early.has_ended ? Current{current.term + 1} : Current{current.term, early.ends};
    each = early_.erase(each);
  }
  current.revision = revision;
  std::erase_if(held_in_, [this](const auto& held) { return !early_.contains(held.second); });
}

// A sender's old connection may still hold bytes when its new one is read.
bool MessageOrder::IsOvertaken(const MessageStamp& stamp) {
  if (stamp.sender == 0) return false;  // It is from this node.
  if (numbers_.size() == kSendersMax) numbers_.clear();
  uint64_t& highest = numbers_[stamp.sender];
  if (stamp.number <= highest) return true;
  highest = stamp.number;
  return false;
}

void MessageOrder::Hold(TermId id, Message message) {
  held_bytes_ += HeldBytesOf(*message);
  early_.at(id).messages.push_back(std::move(message));
  if (held_bytes_ > held_bytes_max_) StopWaiting(id.first, id.second);
}

}  // namespace server
