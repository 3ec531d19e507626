#include "server/cluster/relay.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"

namespace server {

constexpr uint64_t kNoStream = 0;  // Streams are numbered from 1.

// Each text: length u32, bytes
std::string JoinRelayTexts(std::span<const std::string> texts) {
  std::string out;
  for (const std::string& text : texts) base::PutFields(text, out);
  return out;
}

std::vector<std::string> SplitRelayTexts(std::string_view bytes) {
  std::vector<std::string> texts;
  for (base::Reader in(bytes); !in.AtEnd();) {
    const std::string_view text = in.TakeBytes(in.Take<uint32_t>());
    if (!in.ok()) break;
    texts.emplace_back(text);
  }
  return texts;
}

// kNoStream u64 | kind u8 | number u64 | name: length u32, bytes | value
std::string EncodeLoneFrame(const RelayMessage& message) {
  return base::EncodeFields(kNoStream, message.kind, message.number, message.name)
      .append(message.value);
}

std::optional<RelayMessage> DecodeLoneFrame(std::string_view frame) {
  base::Reader in(frame);
  if (in.Take<uint64_t>() != kNoStream) return std::nullopt;
  RelayMessage message{};
  base::TakeFields(in, std::tie(message.kind, message.number, message.name));
  message.value = in.TakeBytes(in.rest());
  return in.ok() ? std::optional(message) : std::nullopt;
}

Relay::Relay(uint64_t seed, Events events) : events_(std::move(events)), last_stream_(seed >> 1) {}

void Relay::SetPeers(std::span<const raft::NodeId> nodes) {
  for (auto each = peers_.begin(); each != peers_.end();) {
    const auto peer = each++;
    if (std::ranges::find(nodes, peer->first) != nodes.end()) continue;
    Reset(peer->first, peer->second);
    peers_.erase(peer);
  }
  for (const raft::NodeId node : nodes) {
    if (peers_.try_emplace(node).second) Restart(node);
  }
}

void Relay::Restart(raft::NodeId to) {
  const auto peer = peers_.find(to);
  if (peer == peers_.end()) return;
  peer->second.outgoing = {.stream = ++last_stream_};
  events_.started(to);
}

// A message, little-endian:
//   kind u8 | number u64 | name: length u32, bytes | value: length u32, bytes
void Relay::Send(raft::NodeId to, const RelayMessage& message) {
  const auto peer = peers_.find(to);
  if (peer == peers_.end()) return;
  base::PutFields(message, peer->second.queued);
  has_queued_ = true;
}

void Relay::Broadcast(const RelayMessage& message) {
  for (const auto& [node, peer] : peers_) Send(node, message);
}

// A frame:
//   stream u64 | sequence u64 | the receiver's stream that is to restart, or 0 u64 | message*
bool Relay::Flush() {
  if (!std::exchange(has_queued_, false)) return false;
  for (auto& [node, peer] : peers_) {
    if (peer.queued.empty()) continue;
    const uint64_t to_restart = peer.in_sync ? 0 : peer.expected.stream;
    std::string frame =
        base::EncodeFields(peer.outgoing.stream, peer.outgoing.sequence++, to_restart);
    frame += std::exchange(peer.queued, {});
    events_.send(node, frame);
  }
  return true;
}

void Relay::OnFrame(raft::NodeId from, std::string_view frame, uint64_t now_ms) {
  base::Reader in(frame);
  const Cursor cursor{.stream = in.Take<uint64_t>(), .sequence = in.Take<uint64_t>()};
  const auto to_restart = in.Take<uint64_t>();
  if (!in.ok() || cursor.stream == kNoStream) return;
  // A peer's first frame may arrive before SetPeers names it.
  Peer& peer = peers_[from];
  if (peer.outgoing.stream == 0 || peer.outgoing.stream == to_restart) Restart(from);

  if (cursor.sequence == 0) {
    events_.reset(from);
    peer.in_sync = true;
  } else if (cursor != peer.expected) {
    Reset(from, peer);
  }
  peer.expected = {cursor.stream, cursor.sequence + 1};
  peer.heard_ms = now_ms;
  while (peer.in_sync && !in.AtEnd()) {
    RelayMessage message{};
    base::TakeFields(in, message);
    in.ok() ? events_.received(from, message) : Reset(from, peer);
  }
}

void Relay::Tick(uint64_t now_ms) {
  for (auto& [node, peer] : peers_) {
    if (now_ms > peer.heard_ms + kSilenceMsMax) Reset(node, peer);
  }
}

bool Relay::InSync(raft::NodeId from) const {
  const auto peer = peers_.find(from);
  return peer != peers_.end() && peer->second.in_sync;
}

void Relay::Reset(raft::NodeId node, Peer& peer) {
  if (std::exchange(peer.in_sync, false)) events_.reset(node);
}

}  // namespace server
