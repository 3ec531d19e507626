// libFuzzer target: what comes from another node does no harm, and what is understood of it is the
// same once it is written again. tests/run fuzz builds and runs it.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_codec.h"
#include "base/little_endian.h"
#include "raft/codec.h"
#include "raft/frame.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/membership/registry.h"
#include "server/cluster/peer/heartbeat_rows.h"
#include "server/cluster/peer/send_queue.h"
#include "server/cluster/peer_frame.h"
#include "server/partition/execution/transaction_messages.h"
#include "server/partition/replica/snapshot_rows.h"
#include "storage/keyspace/value_codec.h"
#include "tests/fuzz/require.h"

namespace {

using raft::FrameReader;
using server::PeerFrame;

constexpr size_t kPayloadBytesMax = 64 << 10;

// Of a document that is text: it may be written otherwise than we do, but says the same.
template <typename Document>
void CheckText(const std::optional<Document>& document,
               std::optional<Document> (*decode)(std::string_view)) {
  if (document) Require(decode(Encode(*document)) == document);
}

template <typename Message>
void CheckFields(std::string_view bytes) {
  const std::optional<Message> message = base::DecodeFields<Message>(bytes);
  // The bytes may end at a kMayEnd.
  if (message) Require(base::EncodeFields(*message).starts_with(bytes));
}

void CheckRow(const storage::CheckpointRow& row) {
  const auto item = storage::DecodeValue(row.key, row.value, /*hash_seed=*/1);
  if (!item) return;
  std::string value;
  storage::EncodeValue(**item, value);
  const auto again = storage::DecodeValue(row.key, value, /*hash_seed=*/1);
  Require(again && (*again)->value_size() == (*item)->value_size());
}

// Rows of one frame, as the receiver sees them, arrive the same when they are sent on.
struct Heartbeats {
  server::HeartbeatReader from_peer;
  server::HeartbeatWriter writer;
  server::HeartbeatReader reader;

  static std::vector<server::HeartbeatRow> Read(server::HeartbeatReader& reader,
                                                std::string_view payload, bool& sound) {
    std::vector<server::HeartbeatRow> rows;
    sound = reader.Read(payload, [&](const server::HeartbeatRow& row) { rows.push_back(row); });
    std::stable_sort(rows.begin(), rows.end(),
                     [](const auto& a, const auto& b) { return a.partition < b.partition; });
    return rows;
  }

  bool Take(std::string_view payload) {
    bool sound = false;
    const std::vector<server::HeartbeatRow> rows = Read(from_peer, payload, sound);
    if (!sound) return false;
    std::vector<server::HeartbeatRow> to_send = rows;
    std::string wire;
    writer.Write(to_send, wire);
    Require(Read(reader, wire, sound) == rows && sound);
    return true;
  }
};

// The receiving end of one connection.
class Receiver {
 public:
  // False when the connection is to be closed.
  bool Take(const FrameReader::Frame& frame) {
    switch (static_cast<PeerFrame>(frame.header.kind)) {
      case PeerFrame::kHeartbeats:
        return heartbeats_.Take(frame.payload);
      case PeerFrame::kHeartbeatReplies:
        return replies_.Take(frame.payload);
      case PeerFrame::kPart:
        if (const auto whole = parts_.Add(frame, base::kUnlimitedMemory)) TakeWhole(*whole);
        return !parts_.bad();
      default:
        TakeWhole(frame);
        return true;
    }
  }

 private:
  void TakeWhole(const FrameReader::Frame& frame) {
    const std::string_view payload = frame.payload;
    switch (static_cast<PeerFrame>(frame.header.kind)) {
      case PeerFrame::kAnnouncement:
        return CheckText(server::DecodeAnnouncement(payload), server::DecodeAnnouncement);
      case PeerFrame::kRegistry:
        return CheckText(server::DecodeRegistry(payload), server::DecodeRegistry);
      case PeerFrame::kRaft:
        return TakeMessage(payload);
      // Only the steps of transactions that these frames carry. Calls need the command table.
      case PeerFrame::kCall:
        return CheckFields<server::StepRequest>(payload);
      case PeerFrame::kCallReply:
        return CheckFields<server::StepReply>(payload);
      default:
        return;
    }
  }

  void TakeMessage(std::string_view payload) {
    const std::optional<raft::Message> message = raft::Decode(payload);
    if (!message) return;
    std::string again;
    raft::Encode(*message, again);
    Require(again == payload);
    const auto* chunk = std::get_if<raft::SnapshotChunk>(&*message);
    if (chunk == nullptr || !chunk->bytes) return;
    const auto put = [](const storage::CheckpointRow& row) {
      CheckRow(row);
      return storage::Status();
    };
    Require(rows_.Add(*chunk->bytes, put).has_value());
  }

  Heartbeats heartbeats_;
  Heartbeats replies_;
  server::PartJoiner parts_{kPayloadBytesMax};
  server::SnapshotRowJoiner rows_;
};

// Frames from: (kind u8 | length u16 | payload)*. The checksums are ours: no fuzzer would ever get
// past them.
std::vector<std::pair<raft::FrameHeader, std::string_view>> FramesOf(std::string_view input) {
  std::vector<std::pair<raft::FrameHeader, std::string_view>> frames;
  base::Reader in(input);
  while (in.rest() > 3) {
    const auto kind = in.Take<uint8_t>();
    const size_t wanted = in.Take<uint16_t>();
    const size_t length = std::min(wanted, in.rest());
    frames.push_back({{.kind = kind, .partition = 1, .incarnation = 2}, in.TakeBytes(length)});
  }
  return frames;
}

// Bytes that were never meant to be frames read the same whole and in pieces.
std::string ReadRaw(std::string_view wire, size_t piece_bytes) {
  FrameReader reader(kPayloadBytesMax);
  std::string seen;
  for (size_t at = 0; at < wire.size(); at += piece_bytes) {
    const std::string piece(wire.substr(at, piece_bytes));
    reader.Feed(piece);
    FrameReader::Frame frame;
    FrameReader::Outcome outcome = FrameReader::Outcome::kNeedMore;
    while ((outcome = reader.Next(frame)) == FrameReader::Outcome::kFrame) {
      seen.append(frame.payload) += '\n';
    }
    if (outcome == FrameReader::Outcome::kCorrupt) return seen + "corrupt";
  }
  return seen;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  const size_t piece_bytes = size_t{1} + data[0];
  Require(ReadRaw(input, piece_bytes) == ReadRaw(input, input.size()));

  const auto frames = FramesOf(input);
  std::string wire;
  for (const auto& [header, payload] : frames) raft::AppendFrame(header, payload, wire);
  FrameReader reader(kPayloadBytesMax);
  Receiver receiver;
  size_t seen = 0;
  for (size_t at = 0; at < wire.size(); at += piece_bytes) {
    reader.Feed(std::string_view(wire).substr(at, piece_bytes));
    FrameReader::Frame frame;
    while (reader.Next(frame) == FrameReader::Outcome::kFrame) {
      Require(frame.header == frames[seen].first && frame.payload == frames[seen].second);
      ++seen;
      if (!receiver.Take(frame)) return 0;
    }
  }
  Require(seen == frames.size());
  return 0;
}
