// Checks that a leader serves no stale reads after a pause in which it was replaced.
#pragma once

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <string>

#include "discovery/slots.h"
#include "tests/system/integration/cluster.h"

namespace integration {

// Returns ten keys, each with a connection on which `leader` has served the value "old".
inline std::map<std::string, RawClient> ConnectReaders(Cluster& cluster, uint16_t leader) {
  constexpr size_t kReaders = 10;
  std::map<std::string, RawClient> readers;
  const auto connect_all = [&] {
    readers.clear();
    const std::vector<SlotRange> ranges = Cluster::Slots(leader);
    std::vector<std::string> keys;
    for (int i = 0; i < 100 && keys.size() < kReaders; ++i) {
      const std::string key = "key" + std::to_string(i);
      if (Cluster::LeaderIn(ranges, discovery::SlotOf(key)) == leader) keys.push_back(key);
    }
    if (keys.size() < kReaders) return false;
    for (const std::string& key : keys) {
      REQUIRE(cluster.Call({"SET", key, "old"}) == "OK");
      RawClient& reader = readers.try_emplace(key, leader).first->second;
      REQUIRE(reader.Send("GET " + key + "\r\n"));
      const std::string reply = reader.ReadReply();
      if (reply.starts_with('-')) return false;  // The leadership has moved.
      REQUIRE(reply == "$3\r\nold\r\n");
    }
    return true;
  };
  REQUIRE(WaitFor(connect_all, kPatientLimit, kLongPause));
  return readers;
}

// Reads wait in the paused leader's sockets while the new leaders overwrite their keys.
inline void CheckNoStaleReads(Cluster& cluster, uint16_t leader, const std::function<void()>& pause,
                              const std::function<void()>& resume) {
  std::map<std::string, RawClient> readers = ConnectReaders(cluster, leader);
  const auto overwrite = [&](const std::string& key) {
    return WaitFor([&] {
      for (const uint16_t port : cluster.ports()) {
        if (port != leader && Client(port).Call({"SET", key, "new"}) == "OK") return true;
      }
      return false;
    });
  };

  pause();
  for (auto& [key, reader] : readers) REQUIRE(reader.Send("GET " + key + "\r\n"));
  for (const auto& [key, reader] : readers) REQUIRE(overwrite(key));
  resume();

  for (auto& [key, reader] : readers) {
    const std::string reply = reader.ReadReply();
    CAPTURE(reply);
    CHECK((reply == "$3\r\nnew\r\n" || reply.starts_with('-')));
  }
  REQUIRE(cluster.WaitOk());
  for (const auto& [key, reader] : readers) CHECK(cluster.Call({"GET", key}) == "new");
}

}  // namespace integration
