// Puts the Pub/Sub messages that reach a node in the order in which they were published. It holds a
// message that is early, and drops one that has been overtaken. It does no I/O and has no lock.
//
// Two things could change the order:
//
// - A sender's new connection may overtake its old one. So each sender numbers its messages.
// - A new leader's messages may overtake those of the former leader. So a leader stamps its
//   messages with its term, and tells all nodes when that term has ended. Messages of the next term
//   wait for that end, but only briefly, because the former leader may be dead. Messages of earlier
//   terms are dropped from then on.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "raft/core/types.h"
#include "server/api/subscribers.h"

namespace server {

struct MessageStamp {
  uint64_t sender = 0;  // Random, for each shard and start.
  uint64_t number = 0;  // It rises with each message of the sender.
  uint32_t partition = 0;
  raft::Term term = 0;    // 0: the message is not from the leader of a partition.
  uint16_t wait_ms = 0;   // For how long it may wait for the end of the previous term.
  uint16_t ends = 0;      // If not 0, there is no message. This many such stamps end the term.
  uint64_t revision = 0;  // The registry's, at the election.

  static auto Fields(auto& self) {
    return std::tie(self.sender, self.number, self.partition, self.term, self.wait_ms, self.ends,
                    self.revision);
  }
};

struct Publication {
  ChannelKind kind = ChannelKind::kPlain;
  std::string channel = {};
  std::string text = {};
  bool if_forwarded = false;  // Clients of Redis Cluster do not get it.
  bool for_reader = false;    // See Channels::Reader.
  std::vector<Subscribers::Receiver> receivers = {};
};

size_t HeldBytesOf(const Publication& message);

class MessageOrder {
 public:
  using Message = std::shared_ptr<const Publication>;

  // `message` is null for the end of a term. If it returns true, call StopWaiting after `wait_ms`.
  [[nodiscard]] bool Add(raft::NodeId from, const MessageStamp& stamp, Message message);
  // Releases the messages that wait for the terms before `term`.
  void StopWaiting(uint32_t partition, raft::Term term);
  std::vector<Message> TakeReady() { return std::exchange(ready_, {}); }
  void set_held_bytes_max(size_t bytes) { held_bytes_max_ = bytes; }  // Then waiting ends.

 private:
  using TermId = std::pair<uint32_t, raft::Term>;
  struct Current {
    raft::Term term = 1;
    uint16_t ends = 0;
    uint64_t revision = 0;  // That of the last stamp that was not late.
  };
  struct Early {
    std::vector<Message> messages;
    uint16_t ends = 0;
    bool has_ended = false;
  };

  bool IsOvertaken(const MessageStamp& stamp);
  void Hold(TermId id, Message message);

  std::map<uint64_t, uint64_t> numbers_;  // The highest of each sender.
  std::map<uint32_t, Current> current_;   // By partition.
  std::map<TermId, Early> early_;
  // A node's messages without a term stay behind its early ones.
  std::map<raft::NodeId, TermId> held_in_;
  size_t held_bytes_ = 0;
  size_t held_bytes_max_ = SIZE_MAX;
  std::vector<Message> ready_;
};

}  // namespace server
