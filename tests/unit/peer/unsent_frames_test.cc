#include "server/cluster/peer/unsent_frames.h"

#include <doctest/doctest.h>

#include <string>

namespace server {
namespace {

TEST_CASE("unsent frames: they wait for a writable link and are sent in order") {
  UnsentFrames frames;
  frames.Keep(1, {.kind = 10}, "a", 100);
  frames.Keep(1, {.kind = 10}, "b", 100);
  frames.Keep(2, {.kind = 2}, "c", 100);
  std::string sent;
  size_t room = 0;
  const auto send = [&](raft::NodeId to, const raft::FrameHeader& header,
                        const std::string& payload) {
    if (to == 1 && room == 0) return false;
    room -= to == 1 ? 1 : 0;
    sent += std::to_string(to) + "/" + std::to_string(header.kind) + payload + " ";
    return true;
  };
  frames.SendAll(send, 110);
  CHECK(sent == "2/2c ");
  room = 1;
  frames.SendAll(send, 120);
  CHECK(sent == "2/2c 1/10a ");
  CHECK_FALSE(frames.empty());
  room = 1;
  frames.SendAll(send, 130);
  CHECK(sent == "2/2c 1/10a 1/10b ");
  CHECK(frames.empty());
  CHECK(frames.bytes() == 0);
}

TEST_CASE("unsent frames: they are dropped when nobody waits for them, and beyond a bound") {
  UnsentFrames frames;
  const auto refuse = [](raft::NodeId, const raft::FrameHeader&, const std::string&) {
    return false;
  };
  frames.Keep(1, {}, "a", 100);
  frames.SendAll(refuse, 100 + UnsentFrames::kKeptMs);
  CHECK_FALSE(frames.empty());
  frames.SendAll(refuse, 101 + UnsentFrames::kKeptMs);
  CHECK(frames.empty());

  const std::string large(UnsentFrames::kBytesMax / 4, 'x');
  for (int i = 0; i < 10; ++i) frames.Keep(1, {}, large, 100);
  CHECK(frames.bytes() <= UnsentFrames::kBytesMax);
  CHECK(frames.bytes() > UnsentFrames::kBytesMax / 2);
}

}  // namespace
}  // namespace server
