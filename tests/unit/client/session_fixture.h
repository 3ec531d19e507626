// Shorthand for tests of ClientSession. Commands are separated by ';', and '|' stands for CRLF.
#pragma once

#include <doctest/doctest.h>

#include <string>

#include "tests/simulation/session/session_rig.h"

struct SessionFixture : sim::SessionRig {
  using SessionRig::SessionRig;
  ~SessionFixture() { CHECK(bug() == expected_bug); }

  static void Send(sim::SimConnection& client, std::string_view commands) {
    std::string bytes;
    for (const char c : commands) c == ';' ? bytes += "\r\n" : bytes += c;
    client.Write(bytes + "\r\n");
  }
  // Errors are cut after their first word.
  static std::string Output(sim::SimConnection& client) {
    const std::string bytes = client.TakeOutput();
    std::string text;
    for (size_t at = 0; at < bytes.size();) {
      const std::string line = bytes.substr(at, bytes.find("\r\n", at) - at);
      text += (line.starts_with('-') ? line.substr(0, line.find(' ')) : line) + '|';
      at += line.size() + 2;
    }
    return text;
  }
  std::string Ask(sim::SimConnection& client, std::string_view commands) {
    Send(client, commands);
    Settle();
    return Output(client);
  }
  std::string Ask(std::string_view commands) { return Ask(Connect(), commands); }

  std::string expected_bug;
};

using CloseKind = server::CloseReason::Kind;

inline bool ClosedFor(const sim::SimConnection& client, CloseKind kind) {
  return client.closed() && client.reason().kind == kind;
}
