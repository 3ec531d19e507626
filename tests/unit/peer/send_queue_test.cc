#include "server/cluster/peer/send_queue.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/peer_frame.h"
#include "tests/unit/fixed_budget.h"

namespace {

using raft::FrameReader;
using server::PartJoiner;
using server::PeerFrame;
using server::SendQueue;

constexpr auto kRaft = static_cast<uint8_t>(PeerFrame::kRaft);
constexpr auto kPart = static_cast<uint8_t>(PeerFrame::kPart);

void PutBulk(SendQueue& queue, uint32_t partition, const std::string& payload) {
  queue.BeginBulk({.kind = kRaft, .partition = partition})
      .Append(std::make_shared<const std::string>(payload));
  queue.EndBulk();
}

bool TakeFlat(SendQueue& queue, std::string& out) {
  base::Rope bytes;
  const bool has_bytes = queue.Take(bytes);
  out = bytes.Copy();
  return has_bytes;
}

void PutUrgent(SendQueue& queue, const std::string& payload) {
  raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kHeartbeats)}, payload,
                    queue.urgent());
}

// Returns the written payloads, with large frames reassembled.
struct Receiver {
  FrameReader reader{1 << 30};
  PartJoiner parts{1 << 30};
  std::vector<std::string> payloads;
  std::vector<uint32_t> partitions;

  void Feed(std::string_view bytes) {
    reader.Feed(bytes);
    FrameReader::Frame frame;
    while (reader.Next(frame) == FrameReader::Outcome::kFrame) {
      std::optional<FrameReader::Frame> whole = frame;
      if (frame.header.kind == kPart) whole = parts.Add(frame, base::kUnlimitedMemory);
      if (!whole) continue;
      payloads.emplace_back(whole->payload);
      partitions.push_back(whole->header.partition);
    }
  }
};

}  // namespace

TEST_CASE("send queue: urgent frames go first, and small frames share one write") {
  SendQueue queue;
  PutBulk(queue, 1, "entries");
  PutBulk(queue, 2, "more entries");
  PutUrgent(queue, "heartbeats");
  std::string out;
  Receiver receiver;
  REQUIRE(TakeFlat(queue, out));
  receiver.Feed(out);
  CHECK(receiver.payloads == std::vector<std::string>{"heartbeats", "entries", "more entries"});
  CHECK_FALSE(TakeFlat(queue, out));
  CHECK(queue.bytes() == 0);
}

TEST_CASE("send queue: frames of any sizes arrive whole and in order, shared or not") {
  SendQueue queue;
  std::vector<std::string> sent;
  for (const size_t size : {10, 9000, 20, 9000, 300'000, 40'000, 5, 40'000, 9000, 200'000, 7}) {
    PutBulk(queue, 1, sent.emplace_back(size, static_cast<char>('a' + sent.size())));
  }
  PutUrgent(queue, *sent.insert(sent.begin(), "first"));
  Receiver receiver;
  for (std::string out; TakeFlat(queue, out);) receiver.Feed(out);
  CHECK(receiver.payloads == sent);
}

TEST_CASE("send queue: a heartbeat waits for one piece of a large entry, not for all of it") {
  SendQueue queue;
  std::string large(64 << 20, 'x');
  for (size_t i = 0; i < large.size(); i += 4096) large[i] = static_cast<char>(i >> 12);
  PutBulk(queue, 7, large);
  PutBulk(queue, 8, "small");
  std::string out;
  Receiver receiver;
  size_t written = 0;
  for (int i = 0; TakeFlat(queue, out); ++i) {
    CHECK(out.size() < 2 * SendQueue::kChunkBytes);
    receiver.Feed(out);
    written += out.size();
    if (i == 3) PutUrgent(queue, "now");
    if (i == 4) REQUIRE(receiver.payloads == std::vector<std::string>{"now"});
  }
  CHECK(written < large.size() + large.size() / 100);
  REQUIRE(receiver.payloads.size() == 3);
  CHECK(receiver.payloads[1] == large);
  CHECK(receiver.payloads[2] == "small");
  CHECK(receiver.partitions == std::vector<uint32_t>{0, 7, 8});
}

TEST_CASE("send queue: a huge frame counts as 8 MiB, and keeps its place among small ones") {
  SendQueue queue;
  PutBulk(queue, 1, "before");
  PutBulk(queue, 2, std::string(3 * SendQueue::kHugeBytes, 'x'));
  PutBulk(queue, 3, "after");
  CHECK(queue.has_huge());
  CHECK(queue.bytes() > 3 * SendQueue::kHugeBytes);
  CHECK(queue.capped_bytes() < SendQueue::kHugeBytes + 100);
  Receiver receiver;
  for (std::string out; TakeFlat(queue, out);) receiver.Feed(out);
  CHECK(receiver.partitions == std::vector<uint32_t>{1, 2, 3});
  CHECK_FALSE(queue.has_huge());
  CHECK(queue.capped_bytes() == 0);
  CHECK(queue.memory() < 1 << 20);
}

TEST_CASE("send queue: a queue that never runs empty frees the sent bytes") {
  SendQueue queue;
  const std::string payload(60'000, 'x');
  std::string out;
  Receiver receiver;
  const auto count = [&] {
    receiver.Feed(out);
    const size_t received = receiver.payloads.size();
    receiver.payloads.clear();
    return received;
  };
  for (int i = 0; i < 10; ++i) PutBulk(queue, 1, payload);
  size_t received = 0;
  for (int i = 0; i < 2000; ++i) {
    PutBulk(queue, 1, payload);
    REQUIRE(TakeFlat(queue, out));
    received += count();
    REQUIRE(queue.bytes() > 9 * payload.size());
    REQUIRE(queue.memory() < 8 << 20);
  }
  while (TakeFlat(queue, out)) received += count();
  CHECK(received == 2010);
}

TEST_CASE("send queue: parts that are malformed or make too much are noticed") {
  PartJoiner parts(100);
  CHECK_FALSE(parts.Add({.header = {.kind = kPart}, .payload = "x"}, base::kUnlimitedMemory));
  CHECK(parts.bad());

  PartJoiner small(100);
  const std::string part = std::string("\x02\x00", 2) + std::string(60, 'x');
  CHECK_FALSE(small.Add({.header = {.kind = kPart}, .payload = part}, base::kUnlimitedMemory));
  CHECK_FALSE(small.bad());
  CHECK_FALSE(small.Add({.header = {.kind = kPart}, .payload = part}, base::kUnlimitedMemory));
  CHECK(small.bad());
}

TEST_CASE("send queue: a reply asks to wait for memory before it would be lost") {
  constexpr size_t kMb = 1 << 20;
  for (const PeerFrame kind : {PeerFrame::kCallReply, PeerFrame::kRaft}) {
    FixedBudget budget(100 * kMb);
    budget.held_bytes = 82 * kMb;
    PartJoiner parts(100 * kMb);
    std::string part = std::string{static_cast<char>(kind), 0} + std::string(kMb, 'x');
    for (int i = 0; i < 17; ++i) {
      CHECK_FALSE(parts.AwaitsMemory(kMb, budget));
      CHECK_FALSE(parts.Add({.header = {.kind = kPart}, .payload = part}, budget));
    }
    CHECK(parts.AwaitsMemory(kMb, budget) == (kind == PeerFrame::kCallReply));

    budget.held_bytes = 0;
    CHECK_FALSE(parts.AwaitsMemory(kMb, budget));
    part[1] = 1;
    const auto whole = parts.Add({.header = {.kind = kPart}, .payload = part}, budget);
    CHECK((whole && whole->payload.size() == 18 * kMb));
  }
}
