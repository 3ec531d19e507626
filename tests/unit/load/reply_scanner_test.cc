#include "tests/bench/load/reply_scanner.h"

#include <doctest/doctest.h>

#include <string>

using load::ReplySize;

TEST_CASE("reply scanner: every kind of reply ends where it ends") {
  for (const std::string reply :
       {"+OK\r\n", "-ERR no\r\n", ":12\r\n", "$5\r\nhello\r\n", "$0\r\n\r\n", "$-1\r\n", "*0\r\n",
        "*-1\r\n", "*2\r\n:1\r\n:2\r\n", "*2\r\n*1\r\n$1\r\na\r\n*1\r\n+b\r\n"}) {
    CAPTURE(reply);
    CHECK(ReplySize(reply + "+next\r\n") == reply.size());
    for (size_t cut = 0; cut < reply.size(); ++cut) {
      CAPTURE(cut);
      CHECK_FALSE(ReplySize(reply.substr(0, cut)));
    }
  }
}

TEST_CASE("reply scanner: values, misses and errors are told apart in both protocols") {
  using Kind = load::Reply::Kind;
  struct Case {
    decltype(&load::ScanResp) scan;
    std::string bytes;
    Kind kind;
    std::string text;
  };
  for (const Case& each : {
           Case{load::ScanResp, "$3\r\na\r\n\r\n", Kind::kValue, "a\r\n"},
           Case{load::ScanResp, "$-1\r\n", Kind::kMiss, ""},
           Case{load::ScanResp, "-OOM no\r\n", Kind::kError, "-OOM no"},
           Case{load::ScanResp, "+OK\r\n", Kind::kOther, ""},
           Case{load::ScanMemcached, "VALUE k 0 3\r\na\r\n\r\nEND\r\n", Kind::kValue, "a\r\n"},
           Case{load::ScanMemcached, "END\r\n", Kind::kMiss, ""},
           Case{load::ScanMemcached, "SERVER_ERROR no\r\n", Kind::kError, "SERVER_ERROR no"},
           Case{load::ScanMemcached, "STORED\r\n", Kind::kOther, ""},
       }) {
    CAPTURE(each.bytes);
    const auto reply = each.scan(each.bytes);
    REQUIRE(reply);
    CHECK(reply->kind == each.kind);
    CHECK(reply->size == each.bytes.size());
    CHECK(std::string(reply->text) == each.text);
    for (size_t cut = 0; cut < each.bytes.size(); ++cut) {
      CHECK_FALSE(each.scan(each.bytes.substr(0, cut)));
    }
  }
}
