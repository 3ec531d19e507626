#include "server/http/protocol/conversation.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "tests/harness/seed.h"

namespace {

using server::http::Conversation;
using server::http::Method;
using server::http::Request;
using server::http::Response;

// Echoes each request, immediately unless told to hold it.
struct Echo final : Conversation::Handler {
  Conversation* conversation = nullptr;
  std::vector<Request> seen;
  bool later = false;
  std::optional<Response> refusal;

  bool saw_body = false;  // Announced by the last head.

  std::optional<Response> Refuse(const Request& head) override {
    saw_body = head.has_body;
    return refusal;
  }
  void OnRequest(Request request) override {
    seen.push_back(request);
    if (!later) conversation->Answer({.body = request.path + "|" + request.body}, 0);
  }
  int64_t UnixTime() override { return 784111777; }
};

struct Wire {
  Echo handler;
  Conversation conversation;
  std::string sent;

  explicit Wire(const Conversation::Limits& limits = {}) : conversation(handler, limits, 0) {
    handler.conversation = &conversation;
  }
  void Feed(std::string_view bytes, uint64_t now_ms = 0) {
    conversation.Receive(bytes, now_ms);
    SendAll(now_ms);
  }
  void SendAll(uint64_t now_ms = 0) {
    for (std::string out = conversation.TakeOutput(); !out.empty();
         out = conversation.TakeOutput()) {
      sent += out;
      conversation.OnSent(now_ms);
    }
  }
  int status() const { return sent.size() < 12 ? 0 : std::stoi(sent.substr(9, 3)); }
};

int StatusOf(const std::string& request) {
  Wire wire;
  wire.Feed(request);
  return wire.status();
}

size_t Count(const std::string& text, const std::string& part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

const std::string kPut =
    "PUT /v1/keys/a%20b?ttl=5 HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nhello";
const std::string kChunkedHead = "PUT /k HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
const std::string kChunked =
    kChunkedHead + "5;x=y\r\nhello\r\n6\r\n world\r\n0\r\nTrailer: dropped\r\n\r\n";
const std::string kGet = "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n";

}  // namespace

TEST_CASE("http: a request is the same wherever its bytes break") {
  const std::string wire_bytes = kPut + kChunked + kGet;
  for (size_t cut = 0; cut <= wire_bytes.size(); ++cut) {
    CAPTURE(cut);
    Wire wire;
    wire.Feed(wire_bytes.substr(0, cut));
    wire.Feed(wire_bytes.substr(cut));
    REQUIRE(wire.handler.seen.size() == 3);
    CHECK(wire.handler.seen[0].method == Method::kPut);
    CHECK(wire.handler.seen[0].path == "/v1/keys/a%20b");
    CHECK(wire.handler.seen[0].query == "ttl=5");
    CHECK(wire.handler.seen[0].body == "hello");
    CHECK(wire.handler.seen[1].body == "hello world");
    CHECK(wire.handler.seen[2].method == Method::kGet);
    CHECK(Count(wire.sent, "HTTP/1.1 200 OK\r\n") == 3);
    CHECK(wire.sent.ends_with("\r\n\r\n/livez|"));
  }
}

TEST_CASE("http: byte by byte is as good as all at once") {
  Wire wire;
  for (const char c : kPut + kChunked + kGet) wire.Feed(std::string(1, c));
  CHECK(wire.handler.seen.size() == 3);

  Wire empty;
  for (const char c : kChunkedHead + "0\r\n\r\n") empty.Feed(std::string(1, c));
  CHECK(empty.status() == 200);
}

TEST_CASE("http: a damaged request is read or refused alike, wherever its bytes break") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  const std::string_view marks = "\r\n \t;=\",:05";
  for (int round = 0; round < 3000; ++round) {
    std::string bytes = round % 2 == 0 ? kPut : kChunked;
    for (uint64_t left = 1 + random() % 2; left > 0; --left) {
      const size_t at = random() % bytes.size();
      const char mark = marks[random() % marks.size()];
      const size_t removed = random() % 3;
      bytes.replace(at, removed, random() % 2, mark);
    }
    bytes += kGet;
    CAPTURE(bytes);
    Wire whole;
    whole.Feed(bytes);
    Wire cut;
    for (size_t at = 0, size = 0; at < bytes.size(); at += size) {
      size = 1 + random() % 8;
      cut.Feed(bytes.substr(at, size));
    }
    REQUIRE(cut.handler.seen.size() == whole.handler.seen.size());
    if (!whole.handler.seen.empty()) CHECK(cut.handler.seen[0].body == whole.handler.seen[0].body);
  }
}

TEST_CASE("http: a trailer does not become a header") {
  Wire wire;
  wire.Feed(kChunkedHead + "0\r\nAuthorization: late\r\n\r\n");
  REQUIRE(wire.handler.seen.size() == 1);
  CHECK_FALSE(wire.handler.seen[0].Find("authorization"));
}

TEST_CASE("http: a head, a chunk's extension and trailers end at their limits") {
  const std::string line = "X: " + std::string(500, 'a') + "\r\n";
  const std::pair<std::string, std::string> cases[] = {{"GET /", "aaaaaaaaaa"},
                                                       {"GET / HTTP/1.1\r\n", line},
                                                       {kChunkedHead + "5;", "aaaaaaaaaa"},
                                                       {kChunkedHead + "0\r\n", line}};
  for (const auto& endless : cases) {
    CAPTURE(endless.first);
    const auto& [begin, piece] = endless;
    Wire wire;
    wire.Feed(begin);
    for (size_t fed = 0; fed < 17 << 10; fed += piece.size()) wire.Feed(piece);
    CHECK(wire.status() == 431);
  }
  std::string head = "GET / HTTP/1.1\r\nHost: x\r\nX: ";
  head.resize(Conversation::Limits().head_bytes_max - 4, 'a');
  CHECK(StatusOf(head + "\r\n\r\n") == 200);
  CHECK(StatusOf(head + "a\r\n\r\n") == 431);
}

TEST_CASE(
    "http: what another server might read otherwise is refused, and nothing behind it is run") {
  const std::string begin = "PUT /k HTTP/1.1\r\nHost: x\r\n";
  const std::string smuggled = "GET /smuggled HTTP/1.1\r\nHost: x\r\n\r\n";
  const std::string cases[] = {
      begin + "Content-Length: 5\r\nContent-Length: 5\r\n\r\nhello",
      begin + "Content-Length: 5\r\nContent-Length: 0\r\n\r\nhello",
      begin + "Content-Length: 5, 5\r\n\r\nhello",
      begin + "Content-Length: +5\r\n\r\nhello",
      begin + "Content-Length: 0x5\r\n\r\nhello",
      begin + "Content-Length: -5\r\n\r\nhello",
      begin + "Content-Length: 5 5\r\n\r\nhello",
      begin + "Content-Length:\r\n\r\nhello",
      begin + "Content-Length: 99999999999999999999\r\n\r\nhello",
      begin + "Content-Length : 5\r\n\r\nhello",
      begin + "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
      begin + "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
      begin +
          "Transfer-Encoding:\x0b"
          "chunked\r\n\r\n0\r\n\r\n",
      begin + "X: a\r\n Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      begin + "X: a\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      begin + "X: a\rTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n5\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n5\r\nhelloX\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n5\rXhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n0x5\r\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n5 junk\r\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n5 5;x=y\r\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n5x\r\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n 5\r\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n-5\r\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\n\r\nhello\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: chunked\r\n\r\nfffffffffffffffff\r\nhello\r\n0\r\n\r\n",
      kChunkedHead + "5;x=\"a\nb\"\r\nhello\r\n0\r\n\r\n",
      kChunkedHead + "5 \r\nhello\r\n0\r\n\r\n",
      kChunkedHead + "0\r\nX: a\n\r\n\r\n",
      begin + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
      begin + "Transfer-Encoding: gzip\r\nContent-Length: 5\r\n\r\nhello",
      begin + "Transfer-Encoding:\r\n\tchunked\r\n\r\n0\r\n\r\n",
      begin + std::string("X: a\0b\r\n\r\n", 10),
      begin + "\x01: a\r\n\r\n",
      begin + ": a\r\n\r\n",
      begin + "no colon\r\n\r\n",
      begin + "Host: y\r\n\r\n",
      "PUT /k HTTP/1.1\r\n\r\n",
      "PUT /k HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      "PUT /k HTTP/2.0\r\nHost: x\r\n\r\n",
      "PUT /k HTTP/1.2\r\nHost: x\r\n\r\n",
      "PUT /k\r\n\r\n",
      "PUT  /k HTTP/1.1\r\nHost: x\r\n\r\n",
      "PUT k HTTP/1.1\r\nHost: x\r\n\r\n",
      "PUT /k#f HTTP/1.1\r\nHost: x\r\n\r\n",
      "PUT /k HTTP/1.1\nHost: x\n\n",
      "\nGET /k HTTP/1.1\r\nHost: x\r\n\r\n",
      "NONSENSE /k HTTP/1.1\r\nHost: x\r\n\r\n",
      "\x16\x03\x01\x02\x01\x01\x01\xfc\x03\x03\r\n\r\n",
      "*1\r\n$4\r\nPING\r\n\r\n",
  };
  for (const std::string& bytes : cases) {
    for (const size_t cut : {size_t{0}, bytes.size() / 2, bytes.size() - 1}) {
      CAPTURE(bytes);
      CAPTURE(cut);
      Wire wire;
      wire.Feed(bytes.substr(0, cut));
      wire.Feed(bytes.substr(cut) + smuggled);
      CHECK(wire.handler.seen.empty());
      CHECK(wire.status() >= 400);
      CHECK(Count(wire.sent, "Content-Length: ") == 1);
      CHECK(wire.sent.find("Connection: close\r\n") != std::string::npos);
      CHECK(wire.conversation.wants_shutdown());
    }
  }
}

TEST_CASE("http: what is not wrong but rare is understood") {
  CHECK(StatusOf("\r\n\r\nGET / HTTP/1.1\r\nHost: x\r\n\r\n") == 200);
  CHECK(StatusOf("GET http://x/livez?a HTTP/1.1\r\nHost: x\r\n\r\n") == 200);
  CHECK(StatusOf("GET http://x HTTP/1.1\r\nHost: x\r\n\r\n") == 200);
  CHECK(StatusOf("GET / HTTP/1.0\r\n\r\n") == 200);
  CHECK(StatusOf("GET / HTTP/1.1\r\nHOST:x\r\nX-Empty:\r\nX-Tab:\ta\t\r\n\r\n") == 200);
  const std::string chunked = "PUT /k HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: Chunked\r\n\r\n";
  CHECK(StatusOf(chunked + "0\r\n\r\n") == 200);
  CHECK(StatusOf(chunked + "5 \t;x=y\r\nhello\r\n0\r\n\r\n") == 200);
}

TEST_CASE("http: errors name their cause by their status") {
  CHECK(StatusOf("NONSENSE / HTTP/1.1\r\nHost: x\r\n\r\n") == 501);
  CHECK(StatusOf("GET / HTTP/2.0\r\nHost: x\r\n\r\n") == 505);
  CHECK(StatusOf("GET /a b HTTP/1.1\r\nHost: x\r\n\r\n") == 400);
  CHECK(StatusOf("GET / HTTP/1.1\nHost: x\n\n") == 400);
  CHECK(StatusOf("GET / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: gzip\r\n\r\n") == 501);
  CHECK(StatusOf("GET / HTTP/1.1\r\nHost: x\r\nExpect: magic\r\n\r\n") == 417);
  CHECK(StatusOf("GET / HTTP/1.1\r\nHost: x\r\nX: " + std::string(20'000, 'a') + "\r\n\r\n") ==
        431);
  std::string many = "GET / HTTP/1.1\r\nHost: x\r\n";
  for (int i = 0; i < 101; ++i) many += "X: y\r\n";
  CHECK(StatusOf(many + "\r\n") == 431);
}

TEST_CASE(
    "http: a body that is larger than allowed is refused, before it is read where that is known") {
  const Conversation::Limits limits{.body_bytes_max = 10};
  Wire known(limits);
  known.Feed("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 11\r\n\r\n");
  CHECK(known.status() == 413);
  Wire chunked(limits);
  chunked.Feed(
      "PUT / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n6\r\n");
  CHECK(chunked.status() == 413);
  CHECK(chunked.handler.seen.empty());
  Wire fits(limits);
  fits.Feed("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n0123456789");
  CHECK(fits.status() == 200);
}

TEST_CASE("http: who asks before it sends a body is told to go on, or why not") {
  const std::string head =
      "PUT /k HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n";
  Wire wire;
  wire.Feed(head);
  CHECK(wire.sent == "HTTP/1.1 100 Continue\r\n\r\n");
  wire.Feed("hello");
  CHECK(wire.handler.seen.size() == 1);
  CHECK(Count(wire.sent, "HTTP/1.1 200 OK\r\n") == 1);

  Wire refused;
  refused.handler.refusal = server::http::TextResponse(401, "who are you?");
  refused.Feed(head);
  CHECK(refused.status() == 401);
  CHECK(refused.handler.seen.empty());
  CHECK(refused.conversation.wants_shutdown());  // The body may be on its way.
}

TEST_CASE("http: whoever refuses knows from the head whether a body follows") {
  const auto saw_body = [](const std::string& header) {
    Wire wire;
    wire.Feed("GET / HTTP/1.1\r\nHost: x\r\n" + header + "\r\n");
    return wire.handler.saw_body;
  };
  CHECK_FALSE(saw_body(""));
  CHECK_FALSE(saw_body("Content-Length: 0\r\n"));
  CHECK(saw_body("Content-Length: 1\r\n"));
  CHECK(saw_body("Transfer-Encoding: chunked\r\n"));
}

TEST_CASE("http: what is held is counted by its buffers, and given back with the answer") {
  constexpr size_t kBytes = 5 << 20;
  Wire wire;
  wire.Feed("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 9000000\r\n\r\n");
  size_t fed = 0;
  for (; fed < kBytes; fed += 64 << 10) wire.Feed(std::string(64 << 10, 'x'));
  // A string that grew incrementally has more capacity than content.
  CHECK(wire.conversation.held_bytes() > fed + (1 << 20));
  CHECK(wire.conversation.receives_body());
  wire.conversation.Abort(503, "no room", 0);
  wire.SendAll();
  CHECK(wire.status() == 503);
  CHECK(wire.conversation.held_bytes() < 1 << 20);

  Wire answer;
  answer.handler.later = true;
  answer.Feed(kGet);
  answer.conversation.Answer({.body = std::string(kBytes, 'x')}, 0);
  CHECK(answer.conversation.held_bytes() >= kBytes);
  answer.SendAll();
  CHECK(answer.conversation.held_bytes() < 1 << 20);
}

TEST_CASE("http: who is told that it is the last answer does not ask again in vain") {
  Wire wire;
  wire.Feed(kGet);
  wire.conversation.BeLast();
  CHECK(wire.conversation.idle());
  wire.Feed(kGet + kGet);
  CHECK(wire.handler.seen.size() == 2);
  CHECK(Count(wire.sent, "Connection: close\r\n") == 1);
  CHECK(wire.conversation.wants_shutdown());
}

TEST_CASE("http: a refused request without a body leaves the connection as it was") {
  Wire wire;
  wire.handler.refusal = server::http::TextResponse(404, "no");
  wire.Feed(kGet + kGet);
  CHECK(Count(wire.sent, "HTTP/1.1 404 ") == 2);
  CHECK(wire.conversation.idle());
}

TEST_CASE("http: the next request of a pipeline waits for the answer, and little is read ahead") {
  Wire wire;
  wire.handler.later = true;
  wire.Feed(kGet + kGet);
  CHECK(wire.handler.seen.size() == 1);
  CHECK(wire.conversation.wants_input());
  while (wire.conversation.wants_input()) wire.Feed(kGet);
  CHECK(wire.conversation.held_bytes() < 130 << 10);  // A buffer may have grown to twice its need.
  CHECK(wire.handler.seen.size() == 1);
  wire.conversation.Answer({.body = "one"}, 0);
  CHECK(wire.handler.seen.size() == 1);  // The response has not been sent.
  wire.SendAll();
  CHECK(wire.handler.seen.size() == 2);
  CHECK(wire.sent.ends_with("one"));
}

TEST_CASE("http: HEAD has the length of what GET would give, and no body") {
  Wire wire;
  wire.Feed("HEAD /abc HTTP/1.1\r\nHost: x\r\n\r\n");
  CHECK(wire.sent.find("Content-Length: 5\r\n") != std::string::npos);
  CHECK(wire.sent.ends_with("\r\n\r\n"));
  wire.Feed(kGet);
  CHECK(wire.sent.ends_with("/livez|"));
}

TEST_CASE("http: connections end as the client asked") {
  Wire closes;
  closes.Feed("GET / HTTP/1.1\r\nHost: x\r\nConnection: Close\r\n\r\n" + kGet);
  CHECK(closes.handler.seen.size() == 1);
  CHECK(closes.sent.find("Connection: close\r\n") != std::string::npos);
  CHECK(closes.conversation.wants_shutdown());

  Wire old;
  old.Feed("GET / HTTP/1.0\r\n\r\n");
  CHECK(old.conversation.wants_shutdown());
  Wire old_kept;
  old_kept.Feed("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  CHECK(old_kept.conversation.idle());

  // A client that half-closes after its request gets the response before the close.
  Wire ends;
  ends.handler.later = true;
  ends.Feed(kGet);
  ends.conversation.OnEnd(0);
  CHECK_FALSE(ends.conversation.closed());
  ends.conversation.Answer({.body = "late"}, 0);
  ends.SendAll();
  CHECK(ends.sent.ends_with("late"));
  CHECK(ends.conversation.closed());
}

TEST_CASE("http: a client that is slow is let go, each step having its own patience") {
  const Conversation::Limits limits;
  Wire idle;
  idle.conversation.Tick(limits.idle_ms - 1);
  CHECK_FALSE(idle.conversation.closed());
  idle.conversation.Tick(limits.idle_ms);
  CHECK(idle.conversation.closed());
  CHECK(idle.sent.empty());

  // Trickling bytes does not extend the head's timeout, which starts at the first byte.
  Wire head;
  for (uint64_t ms = 0; ms < limits.head_ms; ms += 1000) {
    head.Feed("G", ms);
    head.conversation.Tick(ms);
    CHECK(head.sent.empty());
  }
  head.conversation.Tick(limits.head_ms);
  head.SendAll(limits.head_ms);
  CHECK(head.status() == 408);
  CHECK(head.conversation.wants_shutdown());
  head.conversation.Tick(limits.head_ms + limits.linger_ms);
  CHECK(head.conversation.closed());

  // A body may take as long as its size at the slowest rate allows.
  Wire body;
  body.Feed("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");
  body.Feed(std::string(10 * limits.body_bytes_per_s, 'x'), 9000);
  body.conversation.Tick(19'999);
  CHECK(body.status() == 0);
  body.conversation.Tick(20'000);
  body.SendAll(20'000);
  CHECK(body.status() == 408);

  // The client does not read the response.
  Wire answer;
  answer.conversation.Receive(kGet, 0);
  CHECK_FALSE(answer.conversation.TakeOutput().empty());
  answer.conversation.OnProgress(5000);
  answer.conversation.Tick(5000 + limits.send_ms - 1);
  CHECK_FALSE(answer.conversation.closed());
  answer.conversation.Tick(5000 + limits.send_ms);
  CHECK(answer.conversation.closed());
}

TEST_CASE("http: a handler has as long as it wants") {
  Wire wire;
  wire.handler.later = true;
  wire.Feed(kGet);
  wire.conversation.Tick(1'000'000);
  CHECK_FALSE(wire.conversation.closed());
}

TEST_CASE("http: an answer without a body has none of its framing either") {
  const std::string none = server::http::FormatResponse({.status = 204, .body = "x"}, {});
  CHECK(none.find("Content-Length") == std::string::npos);
  CHECK(none.ends_with("\r\n\r\n"));
}

TEST_CASE("http: no header's value ends its line, wherever it comes from") {
  const Response response{.headers = {{"X", std::string("a\r\nSet-Cookie: b\r\n\r\nc\0d", 23)}}};
  const std::string bytes = server::http::FormatResponse(response, {});
  CHECK(bytes.find(std::string("X: a  Set-Cookie: b    c d\r\n")) != std::string::npos);
  CHECK(Count(bytes, "\r\n\r\n") == 1);
}

TEST_CASE("http: each answer says when it was made, and what a cache may do with it") {
  Wire wire;
  wire.Feed(kGet);
  CHECK(wire.sent.find("\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n") != std::string::npos);
  CHECK(wire.sent.find("\r\nCache-Control: no-store\r\n") != std::string::npos);
  CHECK(server::http::FormatDate(1709210096) == "Thu, 29 Feb 2024 12:34:56 GMT");
  for (const int status : {200, 304}) {
    const std::string tagged =
        server::http::FormatResponse({.status = status, .headers = {{"ETag", "\"a\""}}}, {});
    CHECK(tagged.find("\r\nCache-Control: no-cache\r\n") != std::string::npos);
  }
}

TEST_CASE("http: HTTP/1.0 is told whether the connection stays") {
  const auto answer = [](const std::string& headers) {
    Wire wire;
    wire.Feed("GET /a HTTP/1.0\r\n" + headers + "\r\n");
    return std::pair(wire.sent, wire.conversation.idle());
  };
  const auto [kept, stays] = answer("Connection: Keep-Alive\r\n");
  CHECK(kept.find("\r\nConnection: keep-alive\r\n") != std::string::npos);
  CHECK(stays);
  // Repeated header lines form one list.
  for (const char* headers : {"", "Connection: Keep-Alive\r\nConnection: close\r\n"}) {
    const auto [closed, goes_on] = answer(headers);
    CHECK(closed.find("\r\nConnection: close\r\n") != std::string::npos);
    CHECK_FALSE(goes_on);
  }
  Wire newer;  // HTTP/1.1 keeps the connection by default.
  newer.Feed(kGet);
  CHECK(newer.sent.find("\r\nConnection:") == std::string::npos);
}
