#include "server/http/protocol/key_request.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/text.h"
#include "server/http/protocol/target.h"

namespace server::http {
namespace {

constexpr size_t kContentTypeMax = 256;
constexpr std::string_view kDefaultType = "application/octet-stream";
constexpr std::string_view kNoTag = "-";                       // Matches no stored value.
constexpr std::string_view kNotePrefix = "http-type:";         // For keys with a hash tag.
constexpr std::string_view kBracedNotePrefix = "http-type/{";  // For other keys.

// Separates the stored content type from the encoding. Neither can contain it. A node that predates
// encodings treats the combined text as an invalid content type.
constexpr char kBeforeEncoding = '\n';

using Failure = std::unexpected<HttpError>;

// By Resource.
constexpr std::string_view kResourcePaths[] = {"/v1/keys/", "/v1/leases/", "/v1/tags/"};

// Returns the Redis Cluster hash tag, or an empty string if the whole key is hashed.
std::string_view HashTag(std::string_view key) {
  const size_t open = key.find('{');
  if (open == std::string_view::npos) return {};
  const size_t close = key.find('}', open + 1);
  if (close == std::string_view::npos) return {};
  return key.substr(open + 1, close - open - 1);
}

// Converts If-Match or If-None-Match (RFC 9110 §8.8.3) to "*" or comma-separated tags. A weak tag
// counts as a strong one if `weak_counts`, and otherwise matches nothing.
std::string TagsOf(std::string_view header, bool weak_counts) {
  std::string tags;
  while (!header.empty()) {
    const size_t begin = header.find_first_not_of(" \t,");
    if (begin == std::string_view::npos) break;
    header.remove_prefix(begin);
    if (header.front() == '*') return "*";
    const bool weak = header.starts_with("W/");
    if (weak) header.remove_prefix(2);
    const size_t close = header.starts_with('"') ? header.find('"', 1) : std::string_view::npos;
    if (close == std::string_view::npos) break;  // Malformed: it matches nothing.
    const std::string_view tag = header.substr(1, close - 1);
    header.remove_prefix(close + 1);
    const bool hex = !tag.empty() && tag.find_first_not_of("0123456789abcdef") == std::string::npos;
    if (!hex || (weak && !weak_counts)) continue;
    tags += (tags.empty() ? "" : ",") + std::string(tag);
  }
  return tags.empty() ? std::string(kNoTag) : tags;
}

std::string Quoted(const std::string& tag) { return "\"" + tag + "\""; }

void AddTtl(int64_t ttl_ms, Response& response) {
  if (ttl_ms >= 0) response.headers.push_back({"X-TTL", std::to_string((ttl_ms + 999) / 1000)});
}

bool IsInteger(const std::vector<Reply>& elements, size_t index) {
  return index < elements.size() && elements[index].kind == Reply::Kind::kInteger;
}

Response Unexpected() { return TextResponse(500, "the command's reply was not understood"); }
Response PreconditionFailed() { return TextResponse(412, "the precondition does not hold"); }
Response LeaseLost() { return TextResponse(412, "the lease has lapsed or was overtaken"); }
Response NotFound() { return TextResponse(404, "there is no such key"); }

// The argument of http.get that selects whether to return the value.
std::string ValueWanted(const KeyRequest& request) {
  if (request.method == Method::kHead) return "0";
  return request.whole ? "1" : std::to_string(kValueAtOnceBytes);
}

// The stored type is untrusted, because any RESP client can write it.
bool IsContentType(std::string_view type) {
  return !type.empty() && type.size() <= kContentTypeMax && IsFieldText(type);
}

// Returns the comma-separated codings (RFC 9110 §8.4) without `identity`, or nullopt if the header
// is malformed.
std::optional<std::string> CodingsOf(std::string_view header) {
  std::string codings;
  while (!header.empty()) {
    const std::string_view coding = base::Trim(base::TakePart(header, ','), " \t");
    if (coding.empty() || coding == "identity") continue;
    if (!IsToken(coding)) return std::nullopt;
    codings += (codings.empty() ? "" : ", ") + std::string(coding);
  }
  if (codings.size() > kContentTypeMax) return std::nullopt;
  return codings;
}

// Adds the headers for a value's stored content type and encoding.
void AddKind(const std::string& kept, Response& response) {
  const size_t end = std::min(kept.find(kBeforeEncoding), kept.size());
  const std::string type = kept.substr(0, end);
  response.headers.push_back(
      {"Content-Type", IsContentType(type) ? type : std::string(kDefaultType)});
  const auto codings = CodingsOf(std::string_view(kept).substr(std::min(end + 1, kept.size())));
  if (codings && !codings->empty()) response.headers.push_back({"Content-Encoding", *codings});
}

void AddSurrogateKey(const std::vector<Reply>& tags, Response& response) {
  std::string words;
  for (const Reply& tag : tags) words += (words.empty() ? "" : " ") + EncodeTag(tag.text);
  if (!words.empty()) response.headers.push_back({"Surrogate-Key", std::move(words)});
}

Response Got(const KeyRequest& request, std::vector<Reply> elements) {
  if (!IsInteger(elements, 0)) return Unexpected();
  const int64_t outcome = elements[0].integer;
  if (outcome == 0) return NotFound();
  if (outcome == -1) return PreconditionFailed();
  if (elements.size() < 6 || !IsInteger(elements, 3) || !IsInteger(elements, 4)) {
    return Unexpected();
  }
  constexpr size_t kUsualHeaders = 6;
  Response response;
  response.headers.reserve(kUsualHeaders);
  response.headers.push_back({"ETag", Quoted(elements[1].text)});
  AddTtl(elements[3].integer, response);
  if (elements.size() > 6) AddSurrogateKey(elements[6].elements, response);
  // A stored page gets an origin of its own, because the console's would let it run commands.
  response.headers.push_back(
      {"Content-Security-Policy", "sandbox allow-scripts allow-forms allow-popups"});
  if (outcome == -2) {
    response.status = 304;
    return response;
  }
  AddKind(elements[2].text, response);
  // The writer declared the type, so browsers must not guess another.
  response.headers.push_back({"X-Content-Type-Options", "nosniff"});
  if (request.method == Method::kHead) {
    response.body_bytes = static_cast<uint64_t>(elements[4].integer);
  } else {
    response.body = std::move(elements[5].text);
  }
  return response;
}

// Converts the reply of http.lease.
Response GotWithLease(const KeyRequest& request, Reply reply) {
  if (IsLeasedElsewhere(request, reply)) {
    Response response = TextResponse(503, "another client is computing the value");
    response.headers.push_back({"Retry-After", "1"});
    response.headers.push_back({"X-Cache", "miss"});
    return response;
  }
  if (reply.elements.size() != 3) return Unexpected();
  Response response = Got(request, std::move(reply.elements[2].elements));
  response.headers.push_back({"X-Cache", reply.elements[0].text});
  const std::string& token = reply.elements[1].text;
  if (!token.empty()) response.headers.push_back({"X-Lease", token});
  // A proxy that kept the response would give the token to further clients.
  response.headers.push_back({"Cache-Control", "no-store"});
  return response;
}

Response WasPut(const std::vector<Reply>& elements) {
  if (elements.size() != 2 || !IsInteger(elements, 0)) return Unexpected();
  if (elements[0].integer == -3) return LeaseLost();
  Response response = elements[0].integer < 0 ? PreconditionFailed() : Response();
  if (elements[0].integer == 1) response.status = 201;
  if (elements[0].integer == 0) response.status = 204;
  if (!elements[1].text.empty()) response.headers.push_back({"ETag", Quoted(elements[1].text)});
  return response;
}

Response WasDeleted(int64_t outcome) {
  if (outcome == 1) return {.status = 204};
  return outcome == 0 ? NotFound() : PreconditionFailed();
}

Response WasPurged(const Reply& reply) {
  if (reply.kind == Reply::Kind::kInteger) return TextResponse(200, std::to_string(reply.integer));
  const Response response = ErrorResponse(reply.text);
  // 503 would promise that nothing was done, but a purge works in steps.
  return response.status == 503 ? TextResponse(504, reply.text) : response;
}

bool Allows(Resource resource, Method method) {
  if (resource == Resource::kKey) return method != Method::kPost && method != Method::kOther;
  return method == Method::kDelete || (resource == Resource::kLease && method == Method::kPut);
}

ParsedOptions OptionsOf(Resource resource, const Request& request, bool has_tags) {
  if (resource == Resource::kTag) return ParsePurgeOptions(request);
  if (resource == Resource::kLease) return ParseRenewalOptions(request);
  if (request.method == Method::kDelete) return CacheOptions();
  if (request.method != Method::kPut) return ParseReadOptions(request);
  return ParseStoreOptions(request, has_tags);
}

std::expected<std::string, HttpError> ParseKey(std::string_view encoded) {
  std::optional<std::string> key = PercentDecode(encoded);
  if (!key || key->empty()) return Failure(HttpError{.what = "the key is empty or malformed"});
  if (key->starts_with(kNotePrefix) || key->starts_with(kBracedNotePrefix)) {
    return Failure(HttpError{.status = 403, .what = "content types are kept under such keys"});
  }
  return std::move(*key);
}

// Adds what only the PUT of a key has.
std::expected<KeyRequest, HttpError> ParsePut(const Request& request, KeyRequest parsed) {
  parsed.content_type = request.Find("content-type").value_or("");
  if (parsed.content_type.size() > kContentTypeMax) {
    return Failure(HttpError{.what = "the Content-Type is too long"});
  }
  if (parsed.content_type == kDefaultType) parsed.content_type.clear();
  const auto codings = CodingsOf(base::ToLower(request.FindList("content-encoding").value_or("")));
  if (!codings) return Failure(HttpError{.what = "the Content-Encoding is malformed"});
  if (!codings->empty() && parsed.note == parsed.key) {
    return Failure(HttpError{.status = 415, .what = "no Content-Encoding is kept for such a key"});
  }
  parsed.content_encoding = *codings;
  if (request.Find("content-range")) return Failure(HttpError{.what = "values are put as a whole"});
  const auto ttl_ms = ParseTtl(request, parsed.cache);
  if (!ttl_ms) return Failure(ttl_ms.error());
  parsed.ttl_ms = *ttl_ms;
  return parsed;
}

std::vector<std::string> ReadCommand(const KeyRequest& request) {
  const CacheOptions& cache = request.cache;
  if (cache.lease_ms > 0) {
    return {"http.lease",
            request.key,
            request.note,
            ValueWanted(request),
            request.none_match,
            std::to_string(cache.lease_ms),
            std::to_string(request.waits ? cache.wait_ms : 0),
            std::to_string(cache.early_ms),
            cache.accepts_stale ? "1" : "0"};
  }
  return {"http.get",    request.key,        request.note, ValueWanted(request),
          request.match, request.none_match, "tags"};
}

std::vector<std::string> PutCommand(const KeyRequest& request, std::string value) {
  std::string kind = request.content_type;
  if (!request.content_encoding.empty()) kind += kBeforeEncoding + request.content_encoding;
  std::vector<std::string> command = {
      "http.put",    request.key,       request.note, "", kind, std::to_string(request.ttl_ms),
      request.match, request.none_match};
  command[3] = std::move(value);  // An initializer list would copy it.
  const CacheOptions& cache = request.cache;
  if (cache.token.empty() && cache.stale_ms == 0 && cache.tags.empty()) return command;
  command[0] = "http.store";
  command.push_back(cache.token);
  command.push_back(std::to_string(cache.stale_ms));
  command.insert(command.end(), cache.tags.begin(), cache.tags.end());
  return command;
}

struct ErrorStatus {
  std::string_view prefix;
  int status;
};

// The first match wins.
constexpr ErrorStatus kErrorStatuses[] = {
    {"NOAUTH", 401},
    {"WRONGPASS", 401},
    {"NOPERM", 403},
    {"WRONGTYPE", 409},
    {"MOVED", 421},
    {"CLUSTERDOWN", 503},
    {"LOADING", 503},
    {"TRYAGAIN", 503},
    {"BUSY", 503},
    {"UNBLOCKED", 503},
    {"ERR max number of clients", 503},
    {"UNCERTAIN", 504},
    {"OOM", 507},
    {"MISCONF", 507},
    {"ERR unknown command", 501},
    {"ERR This command can be used once", 501},
};

}  // namespace

std::string NoteOf(std::string_view key) {
  if (!HashTag(key).empty()) return std::string(kNotePrefix) + std::string(key);
  if (key.find('}') != std::string_view::npos) return {};
  return std::string(kBracedNotePrefix) + std::string(key) + "}";
}

std::optional<Resource> ResourceOf(std::string_view path) {
  for (size_t i = 0; i < std::size(kResourcePaths); ++i) {
    if (path.starts_with(kResourcePaths[i])) return static_cast<Resource>(i);
  }
  return std::nullopt;
}

std::string_view MethodsOf(Resource resource) {
  if (resource == Resource::kKey) return "GET, HEAD, PUT, DELETE";
  return resource == Resource::kLease ? "PUT, DELETE" : "DELETE";
}

std::expected<KeyRequest, HttpError> ParseKeyRequest(const Request& request, bool has_tags) {
  const std::optional<Resource> resource = ResourceOf(request.path);
  if (!resource) return Failure(HttpError{.status = 404, .what = "there is nothing here"});
  if (!Allows(*resource, request.method)) {
    return Failure(HttpError{.status = 405, .what = "only " + std::string(MethodsOf(*resource))});
  }
  const std::string_view encoded =
      std::string_view(request.path).substr(kResourcePaths[static_cast<size_t>(*resource)].size());
  auto name = *resource == Resource::kTag ? ParseTag(encoded) : ParseKey(encoded);
  if (!name) return Failure(name.error());
  if (*resource == Resource::kTag && !has_tags)
    return Failure(HttpError{.status = 403, .what = "purging needs the setting http-tags"});
  ParsedOptions options = OptionsOf(*resource, request, has_tags);
  if (!options) return Failure(options.error());
  KeyRequest parsed{.resource = *resource,
                    .method = request.method,
                    .key = std::move(*name),
                    .cache = std::move(*options)};
  if (*resource != Resource::kKey) {
    if (request.has_body) return Failure(HttpError{.status = 413, .what = "no body is taken here"});
    return parsed;
  }
  parsed.note = NoteOf(parsed.key);
  if (parsed.note.empty()) parsed.note = parsed.key;
  if (const auto header = request.FindList("if-match")) parsed.match = TagsOf(*header, false);
  if (const auto header = request.FindList("if-none-match"))
    parsed.none_match = TagsOf(*header, true);
  if (request.method != Method::kPut) return parsed;
  return ParsePut(request, std::move(parsed));
}

uint64_t BytesLeftOut(const KeyRequest& request, const Reply& reply) {
  if (request.method != Method::kGet || request.whole) return 0;
  const bool is_nested = request.cache.lease_ms > 0 && reply.elements.size() == 3;
  const std::vector<Reply>& elements = is_nested ? reply.elements[2].elements : reply.elements;
  if (elements.size() < 6) return 0;
  const bool left_out = elements[0].integer == 1 && elements[5].kind == Reply::Kind::kNil;
  return left_out ? static_cast<uint64_t>(elements[4].integer) : 0;
}

bool IsLeasedElsewhere(const KeyRequest& request, const Reply& reply) {
  return request.cache.lease_ms > 0 && reply.kind == Reply::Kind::kNil;
}

std::vector<std::string> CommandFor(const KeyRequest& request, std::string value) {
  const CacheOptions& cache = request.cache;
  if (request.resource == Resource::kLease) {
    return {"cache.renew", request.key, cache.token, std::to_string(cache.lease_ms)};
  }
  if (request.resource == Resource::kTag) {
    if (cache.stale_ms == 0) return {"cache.invalidate", request.key};
    return {"cache.invalidate", request.key, "stale", std::to_string(cache.stale_ms)};
  }
  if (request.method == Method::kDelete) {
    return {"http.delete", request.key, request.note, request.match, request.none_match};
  }
  return request.method == Method::kPut ? PutCommand(request, std::move(value))
                                        : ReadCommand(request);
}

Response ResponseFor(const KeyRequest& request, Reply reply) {
  if (request.resource == Resource::kTag) return WasPurged(reply);
  if (reply.kind == Reply::Kind::kError) return ErrorResponse(reply.text);
  if (request.resource == Resource::kLease) {
    return reply.integer == 1 ? Response{.status = 204} : LeaseLost();
  }
  if (request.method == Method::kDelete) {
    return reply.kind == Reply::Kind::kInteger ? WasDeleted(reply.integer) : Unexpected();
  }
  if (request.cache.lease_ms > 0) return GotWithLease(request, std::move(reply));
  if (reply.kind != Reply::Kind::kArray) return Unexpected();
  return request.method == Method::kPut ? WasPut(reply.elements)
                                        : Got(request, std::move(reply.elements));
}

Response ErrorResponse(const std::string& error) {
  const auto* row = std::find_if(std::begin(kErrorStatuses), std::end(kErrorStatuses),
                                 [&](const ErrorStatus& e) { return error.starts_with(e.prefix); });
  Response response = TextResponse(row == std::end(kErrorStatuses) ? 500 : row->status, error);
  if (response.status == 401) {
    response.headers.push_back(
        {"WWW-Authenticate", "Basic realm=\"loomcache\", charset=\"UTF-8\""});
  }
  if (response.status == 503) response.headers.push_back({"Retry-After", "1"});
  if (response.status == 421) {  // "MOVED slot host:port"
    response.headers.push_back({"X-Leader", error.substr(error.rfind(' ') + 1)});
  }
  return response;
}

Response LostResponse(Method method) {
  const bool reads = method == Method::kGet || method == Method::kHead;
  return reads ? TextResponse(503, "the connection to the keyspace was lost")
               : TextResponse(504,
                              "the connection to the keyspace was lost: whether it was done is "
                              "not known");
}

}  // namespace server::http
