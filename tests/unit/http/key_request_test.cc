#include "server/http/protocol/key_request.h"

#include <doctest/doctest.h>

#include "discovery/slots.h"

namespace {

using namespace server::http;  // NOLINT: what is tested.

const std::string kTag(32, 'a');

Request At(Method method, const std::string& path, std::vector<Header> headers = {},
           const std::string& query = "") {
  Request request;
  request.method = method;
  request.path = path;
  request.query = query;
  request.headers = std::move(headers);
  return request;
}

Reply Text(const std::string& text) {
  return {.kind = Reply::Kind::kText, .text = text, .elements = {}};
}
Reply Integer(int64_t value) {
  return {.kind = Reply::Kind::kInteger, .text = {}, .integer = value, .elements = {}};
}
Reply Array(std::vector<Reply> elements) {
  return {.kind = Reply::Kind::kArray, .text = {}, .elements = std::move(elements)};
}
Reply Error(const std::string& text) {
  return {.kind = Reply::Kind::kError, .text = text, .elements = {}};
}

std::string HeaderOf(const Response& response, const std::string& name) {
  for (const Header& header : response.headers) {
    if (header.name == name) return header.value;
  }
  return "(none)";
}

using Words = std::vector<std::string>;

Words CommandOf(const Request& request) {
  const auto parsed = ParseKeyRequest(request);
  REQUIRE(parsed);
  return CommandFor(*parsed, "v");
}

TEST_CASE("keys: without http-tags, the requests of version 0.1 mean what they did") {
  const std::vector<Header> headers = {{"cache-control", "max-age=60, stale-while-revalidate=30"},
                                       {"surrogate-key", "sale-50%"}};
  const auto put = ParseKeyRequest(At(Method::kPut, "/v1/keys/k", headers), /*has_tags=*/false);
  REQUIRE(put);
  CHECK(put->ttl_ms == 0);
  CHECK(put->cache.stale_ms == 0);
  CHECK(put->cache.tags.empty());
  CHECK(ParseKeyRequest(At(Method::kGet, "/v1/keys/k", {}, "wait=x&early=1"), false));
  CHECK(ParseKeyRequest(At(Method::kDelete, "/v1/tags/t"), false).error().status == 403);
  CHECK(!ParseKeyRequest(At(Method::kPut, "/v1/keys/k", {}, "lease=5f0c9e1ab2d47731"), false));
}

TEST_CASE("http data: only cache options lead to commands that version 0.1 does not know") {
  CHECK(CommandOf(At(Method::kPut, "/v1/keys/a}", {{"cache-control", "max-age=5"}})) ==
        Words{"http.put", "a}", "a}", "v", "", "5000", "", ""});
  CHECK(CommandOf(At(Method::kGet, "/v1/keys/a}", {{"cache-control", "no-cache"}})) ==
        Words{"http.get", "a}", "a}", "262144", "", "", "tags"});
  CHECK(CommandOf(At(Method::kPut, "/v1/keys/a}",
                     {{"cache-control", "public, Max-Age=5"},
                      {"cache-control", "stale-while-revalidate=\"7\""},
                      {"surrogate-key", "a  b%20c"},
                      {"surrogate-key", "a\td,e"},
                      {"x-lease", "1f"}})) ==
        Words{"http.store", "a}", "a}", "v", "", "5000", "", "", "1f", "7000", "a", "b c", "d,e"});
  CHECK(CommandOf(At(Method::kHead, "/v1/keys/a}", {}, "lease=2&early=3&wait=4")) ==
        Words{"http.lease", "a}", "a}", "0", "", "2000", "0", "3000", "1"});
  CHECK(CommandOf(At(Method::kDelete, "/v1/tags/b%20c", {}, "stale=9")) ==
        Words{"cache.invalidate", "b c", "stale", "9000"});
}

TEST_CASE("http data: bad cache options are refused") {
  const auto status = [](const Request& request) {
    const auto parsed = ParseKeyRequest(request);
    return parsed ? 0 : parsed.error().status;
  };
  for (const char* query :
       {"lease=0", "lease=3601", "lease=x", "lease=1&wait=61", "lease=1&early=-1"}) {
    CAPTURE(query);
    CHECK(status(At(Method::kGet, "/v1/keys/k", {}, query)) == 400);
  }
  std::string many;
  for (int i = 0; i < 65; ++i) many += " " + std::to_string(i);
  for (const Header& header :
       std::vector<Header>{{"surrogate-key", many},
                           {"surrogate-key", std::string(257, 'x')},
                           {"surrogate-key", "100%"},
                           {"x-lease", ""},
                           {"cache-control", "stale-while-revalidate=1"},
                           {"cache-control", "max-age=1, stale-while-revalidate"}}) {
    CAPTURE(header.value);
    CHECK(status(At(Method::kPut, "/v1/keys/k", {header})) == 400);
  }
  CHECK(status(At(Method::kGet, "/v1/keys/k", {{"if-match", "*"}}, "lease=1")) == 400);
  CHECK(status(At(Method::kPut, "/v1/leases/k", {{"x-lease", "1"}})) == 400);
  CHECK(status(At(Method::kDelete, "/v1/leases/k")) == 400);
  CHECK(status(At(Method::kGet, "/v1/leases/k")) == 405);
  CHECK(status(At(Method::kPut, "/v1/tags/t")) == 405);
  CHECK(status(At(Method::kDelete, "/v1/tags/")) == 400);
  CHECK(status(At(Method::kDelete, "/v1/tags/t", {}, "stale=0")) == 400);
}

TEST_CASE("http data: a tag of any bytes fits into Surrogate-Key, and reads back") {
  std::string tag;
  for (int byte = 0; byte < 256; ++byte) tag += static_cast<char>(byte);
  const std::string encoded = EncodeTag(tag);
  CHECK(IsFieldText(encoded));
  CHECK(encoded.find_first_of(" \t") == std::string::npos);
  CHECK(ParseTag(encoded).value_or("") == tag);
}

TEST_CASE("http data: an interrupted purge does not claim that nothing was done") {
  CHECK(ResponseFor({.resource = Resource::kTag}, Error("TRYAGAIN incomplete")).status == 504);
  CHECK(ResponseFor({.resource = Resource::kTag}, Error("NOPERM no")).status == 403);
}

TEST_CASE("http data: a key's note lies in its slot, whatever its bytes") {
  for (const std::string& key :
       {std::string("k"), std::string("a b/c"), std::string("{tag}k"), std::string("k{tag}"),
        std::string("x{"), std::string("{{x"), std::string("{{x}"), std::string("\0\xff{", 3),
        std::string("http-type/{k}"), std::string("{a}{b}}")}) {
    CAPTURE(key);
    const std::string note = NoteOf(key);
    CHECK_FALSE(note.empty());
    CHECK(note != key);
    CHECK(discovery::SlotOf(note) == discovery::SlotOf(key));
  }
  for (const char* key : {"a}b", "}", "{}", "{}x", "a{}b", "}{"}) CHECK(NoteOf(key).empty());
}

TEST_CASE("http data: requests become commands") {
  const auto get = ParseKeyRequest(At(Method::kGet, "/v1/keys/a%00%2Fb"));
  REQUIRE(get);
  const std::string key("a\0/b", 4);
  CHECK(CommandFor(*get, "") == std::vector<std::string>{"http.get", key, NoteOf(key),
                                                         std::to_string(kValueAtOnceBytes), "", "",
                                                         "tags"});
  const auto head =
      ParseKeyRequest(At(Method::kHead, "/v1/keys/a}", {{"if-none-match", "W/\"" + kTag + "\""}}));
  CHECK(CommandFor(*head, "") ==
        std::vector<std::string>{"http.get", "a}", "a}", "0", "", kTag, "tags"});
  const auto put = ParseKeyRequest(
      At(Method::kPut, "/v1/keys/k",
         {{"content-type", "text/html; charset=utf-8"}, {"x-ttl", "9"}, {"if-none-match", "*"}},
         "ttl=5"));
  CHECK(CommandFor(*put, "value") == std::vector<std::string>{"http.put", "k", NoteOf("k"), "value",
                                                              "text/html; charset=utf-8", "5000",
                                                              "", "*"});
  const auto plain = ParseKeyRequest(At(
      Method::kPut, "/v1/keys/k", {{"content-type", "application/octet-stream"}, {"x-ttl", "9"}}));
  CHECK(CommandFor(*plain, "v") ==
        std::vector<std::string>{"http.put", "k", NoteOf("k"), "v", "", "9000", "", ""});
  const auto gone = ParseKeyRequest(At(
      Method::kDelete, "/v1/keys/k", {{"if-match", "\"" + kTag + "\", \"xyz\" ,W/\"b\", \"c\""}}));
  CHECK(CommandFor(*gone, "") ==
        std::vector<std::string>{"http.delete", "k", NoteOf("k"), kTag + ",c", ""});
}

TEST_CASE("http data: a condition in several lines is one") {
  const auto get = ParseKeyRequest(
      At(Method::kGet, "/v1/keys/k", {{"if-none-match", "\"a\""}, {"if-none-match", "\"b\""}}));
  CHECK(get->none_match == "a,b");
}

TEST_CASE("http data: a content encoding is kept with the content type, or refused") {
  const auto kept = [](std::vector<Header> headers) {
    const auto put = ParseKeyRequest(At(Method::kPut, "/v1/keys/k", std::move(headers)));
    return put ? CommandFor(*put, "v").at(4) : std::to_string(put.error().status);
  };
  const auto got = [](const std::string& stored) {
    const Response response = ResponseFor(
        {.method = Method::kGet},
        Array({Integer(1), Text(kTag), Text(stored), Integer(-1), Integer(1), Text("v")}));
    return HeaderOf(response, "Content-Type") + " " + HeaderOf(response, "Content-Encoding");
  };
  const std::string text = kept(
      {{"content-type", "text/css"}, {"content-encoding", "gzip"}, {"content-encoding", "br"}});
  CHECK(got(text) == "text/css gzip, br");
  CHECK(got(kept({{"content-encoding", " gzip ,identity"}})) == "application/octet-stream gzip");
  CHECK(got(kept({{"content-encoding", "identity"}})) == "application/octet-stream (none)");
  CHECK(got(kept({{"content-encoding", "Identity, GZip"}})) == "application/octet-stream gzip");
  CHECK(kept({{"content-encoding", "g z"}}) == "400");
  CHECK(got("text/css\nSet-Cookie: a") == "text/css (none)");  // Stored by a Redis client.
  const auto nowhere =
      ParseKeyRequest(At(Method::kPut, "/v1/keys/a}b", {{"content-encoding", "gzip"}}));
  REQUIRE_FALSE(nowhere);
  CHECK(nowhere.error().status == 415);
}

TEST_CASE("http data: a condition that names nothing of ours still is one") {
  for (const char* header : {"\"xyz\"", "nonsense", "\"", "", "W/\"abc\"", ","}) {
    CAPTURE(header);
    CHECK(ParseKeyRequest(At(Method::kPut, "/v1/keys/k", {{"if-match", header}}))->match == "-");
  }
}

TEST_CASE("http data: what cannot be meant is refused") {
  const auto status = [](const Request& request) {
    const auto parsed = ParseKeyRequest(request);
    return parsed ? 200 : parsed.error().status;
  };
  CHECK(status(At(Method::kGet, "/v1/keys/")) == 400);
  CHECK(status(At(Method::kGet, "/v1/keys/%zz")) == 400);
  CHECK(status(At(Method::kOther, "/v1/keys/k")) == 405);
  CHECK(status(At(Method::kPost, "/v1/keys/k")) == 405);
  // The keys that store content types.
  for (const char* note :
       {"http-type/%7Bk%7D", "http-type/{k}", "http-type:{a}b", "%68ttp-type:"}) {
    CAPTURE(note);
    CHECK(status(At(Method::kGet, std::string("/v1/keys/") + note)) == 403);
    CHECK(status(At(Method::kPut, std::string("/v1/keys/") + note)) == 403);
  }
  CHECK(status(At(Method::kPut, "/v1/keys/http-types")) == 200);
  CHECK(status(At(Method::kPut, "/v1/keys/k", {{"content-range", "bytes 0-1/2"}})) == 400);
  CHECK(status(At(Method::kPut, "/v1/keys/k", {{"content-type", std::string(257, 'x')}})) == 400);
  for (const char* ttl :
       {"ttl=", "ttl=0", "ttl=-1", "ttl=x", "ttl=1.5", "ttl=99999999999999999999"}) {
    CAPTURE(ttl);
    CHECK(status(At(Method::kPut, "/v1/keys/k", {}, ttl)) == 400);
  }
}

TEST_CASE("http data: replies become responses") {
  const KeyRequest get{.method = Method::kGet};
  const Response found = ResponseFor(get, Array({Integer(1), Text(kTag), Text("text/plain"),
                                                 Integer(1001), Integer(5), Text("hello")}));
  CHECK(found.status == 200);
  CHECK(found.body == "hello");
  CHECK(HeaderOf(found, "ETag") == "\"" + kTag + "\"");
  CHECK(HeaderOf(found, "Content-Type") == "text/plain");
  CHECK(HeaderOf(found, "X-TTL") == "2");
  const Response head =
      ResponseFor({.method = Method::kHead},
                  Array({Integer(1), Text(kTag), Text(""), Integer(-1), Integer(5), Reply()}));
  CHECK(head.body_bytes == 5);
  CHECK(HeaderOf(head, "Content-Type") == "application/octet-stream");
  CHECK(HeaderOf(head, "X-TTL") == "(none)");
  CHECK(
      ResponseFor(get, Array({Integer(-2), Text(kTag), Text(""), Integer(-1), Integer(5), Reply()}))
          .status == 304);
  CHECK(ResponseFor(get, Array({Integer(0)})).status == 404);
  CHECK(ResponseFor(get, Array({Integer(-1)})).status == 412);
  CHECK(ResponseFor(get, Array({Integer(1)})).status == 500);
  CHECK(ResponseFor(get, Array({})).status == 500);
  CHECK(ResponseFor(get, Text("OK")).status == 500);

  const KeyRequest put{.method = Method::kPut};
  CHECK(ResponseFor(put, Array({Integer(1), Text(kTag)})).status == 201);
  CHECK(ResponseFor(put, Array({Integer(0), Text(kTag)})).status == 204);
  const Response refused = ResponseFor(put, Array({Integer(-1), Text(kTag)}));
  CHECK(refused.status == 412);
  CHECK(HeaderOf(refused, "ETag") == "\"" + kTag + "\"");

  const KeyRequest gone{.method = Method::kDelete};
  CHECK(ResponseFor(gone, Integer(1)).status == 204);
  CHECK(ResponseFor(gone, Integer(0)).status == 404);
  CHECK(ResponseFor(gone, Integer(-1)).status == 412);
}

TEST_CASE("http data: a stored content type that is none is not sent") {
  const auto sent = [](const std::string& stored) {
    return HeaderOf(
        ResponseFor({.method = Method::kGet}, Array({Integer(1), Text(kTag), Text(stored),
                                                     Integer(-1), Integer(1), Text("v")})),
        "Content-Type");
  };
  CHECK(sent("text/html; charset=utf-8") == "text/html; charset=utf-8");
  for (const std::string& stored :
       {std::string("text/html\r\nSet-Cookie: a=b"), std::string("\na"), std::string("a\0b", 3),
        std::string("\x7f"), std::string(257, 'x')}) {
    CAPTURE(stored);
    CHECK(sent(stored) == "application/octet-stream");
  }
}

TEST_CASE("http data: a large value is left out at first, and asked for as a whole") {
  KeyRequest get{.method = Method::kGet, .key = "k", .note = "n"};
  const Reply large =
      Array({Integer(1), Text(kTag), Text(""), Integer(-1), Integer(9'999'999), Reply()});
  CHECK(BytesLeftOut(get, large) == 9'999'999);
  CHECK(BytesLeftOut({.method = Method::kHead}, large) == 0);
  CHECK(BytesLeftOut(get, Array({Integer(1), Text(kTag), Text(""), Integer(-1), Integer(1),
                                 Text("v")})) == 0);
  CHECK(BytesLeftOut(get, Array({Integer(-2), Text(kTag), Text(""), Integer(-1), Integer(5),
                                 Reply()})) == 0);
  CHECK(BytesLeftOut(get, Array({Integer(0)})) == 0);
  CHECK(BytesLeftOut(get, Error("ERR x")) == 0);
  get.whole = true;
  CHECK(BytesLeftOut(get, large) == 0);
  CHECK(CommandFor(get, "") == std::vector<std::string>{"http.get", "k", "n", "1", "", "", "tags"});
}

TEST_CASE("http data: errors keep their meaning: not done, not known, not allowed") {
  const KeyRequest put{.method = Method::kPut};
  const auto of = [&](const std::string& error) { return ResponseFor(put, Error(error)); };
  CHECK(of("CLUSTERDOWN no leader").status == 503);
  CHECK(of("BUSY Redis is busy running a script").status == 503);
  CHECK(HeaderOf(of("TRYAGAIN x"), "Retry-After") == "1");
  CHECK(of("UNCERTAIN x").status == 504);
  CHECK(of("OOM x").status == 507);
  CHECK(of("NOAUTH x").status == 401);
  CHECK(HeaderOf(of("WRONGPASS x"), "WWW-Authenticate").starts_with("Basic realm="));
  CHECK(of("WRONGTYPE x").status == 409);
  CHECK(of("MOVED 7 10.0.0.1:6379").status == 421);
  CHECK(HeaderOf(of("MOVED 7 10.0.0.1:6379"), "X-Leader") == "10.0.0.1:6379");
  CHECK(of("ERR whatever").status == 500);
  CHECK(LostResponse(Method::kPut).status == 504);
  CHECK(LostResponse(Method::kGet).status == 503);
}

TEST_CASE("http data: replies are read wherever their bytes break") {
  const std::string wire =
      "+OK\r\n-ERR x\r\n:-7\r\n$-1\r\n*2\r\n:1\r\n$3\r\na\r\n\r\n*-1\r\n$0\r\n\r\n";
  for (size_t cut = 0; cut <= wire.size(); ++cut) {
    CAPTURE(cut);
    ReplyReader reader;
    std::vector<Reply> replies;
    for (const std::string& part : {wire.substr(0, cut), wire.substr(cut)}) {
      reader.Feed(part);
      while (auto reply = reader.Next()) replies.push_back(std::move(*reply));
    }
    CHECK_FALSE(reader.broken());
    REQUIRE(replies.size() == 7);
    CHECK(replies[0].text == "OK");
    CHECK(replies[1].kind == Reply::Kind::kError);
    CHECK(replies[2].integer == -7);
    CHECK(replies[3].kind == Reply::Kind::kNil);
    CHECK(replies[4].elements.at(1).text == "a\r\n");
    CHECK(replies[5].kind == Reply::Kind::kNil);
    CHECK(replies[6].kind == Reply::Kind::kText);
  }
  for (const char* broken : {"?\r\n", ":x\r\n", "$1\r\nabc\r\n", "*9999\r\n", "$99999999999\r\n"}) {
    CAPTURE(broken);
    ReplyReader reader;
    reader.Feed(broken);
    CHECK_FALSE(reader.Next());
    CHECK(reader.broken());
  }
}

}  // namespace
