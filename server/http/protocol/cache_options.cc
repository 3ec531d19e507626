#include "server/http/protocol/cache_options.h"

#include <algorithm>
#include <optional>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/http/protocol/target.h"

namespace server::http {
namespace {

constexpr int64_t kTtlSecondsMax = 100LL * 366 * 86400;
constexpr int64_t kLeaseSecondsMax = 3600;
constexpr int64_t kWaitSecondsMax = 60;  // A waiter occupies one of few connections.
constexpr size_t kTokenBytes = 16;
constexpr size_t kTagsMax = 64;
constexpr size_t kTagBytesMax = 256;
constexpr std::string_view kStaleDirective = "stale-while-revalidate";

std::unexpected<HttpError> BadOption(std::string what) {
  return std::unexpected(HttpError{.what = std::move(what)});
}

std::optional<int64_t> SecondsAsMs(std::string_view text, int64_t least, int64_t most) {
  const std::optional<int64_t> seconds = base::ParseNumber<int64_t>(text);
  if (!seconds || *seconds < least || *seconds > most) return std::nullopt;
  return *seconds * 1000;
}

// Returns the parameter in milliseconds, or 0 if it is absent.
std::expected<int64_t, HttpError> Duration(const Request& request, std::string_view name,
                                           int64_t least, int64_t most) {
  const std::optional<std::string_view> text = FindParameter(request.query, name);
  if (!text) return 0;
  if (const std::optional<int64_t> ms = SecondsAsMs(*text, least, most)) return *ms;
  return BadOption(std::string(name) + " is a number of seconds from " + std::to_string(least) +
                   " to " + std::to_string(most));
}

// Removes and returns the next word. Returns an empty one at the end.
std::string_view TakeWord(std::string_view& text, std::string_view separators) {
  text.remove_prefix(std::min(text.find_first_not_of(separators), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(word.size());
  return word;
}

// Returns the argument of a Cache-Control directive (RFC 9111 §5.2), which may be empty.
std::optional<std::string> Directive(const Request& request, std::string_view name) {
  const std::string header = base::ToLower(request.FindList("cache-control").value_or(""));
  std::string_view rest = header;
  while (!rest.empty()) {
    std::string_view directive = TakeWord(rest, ", \t");
    if (TakeWord(directive, "=") == name) return std::string(TakeWord(directive, "=\""));
  }
  return std::nullopt;
}

// An age of 0 gives the shortest time to live, and an excessive one the longest (RFC 9111 §1.2.2).
std::expected<int64_t, HttpError> AgeAsTtlMs(std::string_view name, std::string_view age) {
  if (age.empty() || age.find_first_not_of("0123456789") != std::string_view::npos)
    return BadOption(std::string(name) + " is a number of seconds");
  return std::max<int64_t>(SecondsAsMs(age, 0, kTtlSecondsMax).value_or(kTtlSecondsMax * 1000), 1);
}

std::expected<std::vector<std::string>, HttpError> SurrogateKeys(const Request& request) {
  std::vector<std::string> tags;
  for (const Header& header : request.headers) {
    if (header.name != "surrogate-key") continue;
    std::string_view rest = header.value;
    for (auto word = TakeWord(rest, " \t"); !word.empty(); word = TakeWord(rest, " \t")) {
      auto tag = ParseTag(word);
      if (!tag) return std::unexpected(tag.error());
      if (std::ranges::find(tags, *tag) == tags.end()) tags.push_back(std::move(*tag));
      if (tags.size() > kTagsMax) return BadOption("a key has at most 64 tags");
    }
  }
  return tags;
}

}  // namespace

ParsedOptions ParseReadOptions(const Request& request) {
  const auto lease_ms = Duration(request, "lease", 1, kLeaseSecondsMax);
  if (!lease_ms) return std::unexpected(lease_ms.error());
  if (*lease_ms == 0) return CacheOptions();
  const auto wait_ms = Duration(request, "wait", 0, kWaitSecondsMax);
  if (!wait_ms) return std::unexpected(wait_ms.error());
  const auto early_ms = Duration(request, "early", 0, kTtlSecondsMax);
  if (!early_ms) return std::unexpected(early_ms.error());
  if (request.Find("if-match")) {
    return BadOption("If-Match cannot be combined with a lease");
  }
  return CacheOptions{.lease_ms = *lease_ms,
                      .wait_ms = *wait_ms,
                      .early_ms = *early_ms,
                      .accepts_stale = !Directive(request, "no-cache")};
}

ParsedOptions ParseStoreOptions(const Request& request, bool has_tags) {
  CacheOptions options;
  // Storing without the check of a lease could bring old data back.
  if (const auto token = request.Find("x-lease")) {
    if (token->empty()) return BadOption("X-Lease is empty");
    options.token = *token;
  } else if (FindParameter(request.query, "lease").value_or("").size() == kTokenBytes) {
    return BadOption("the token of a lease belongs in the header X-Lease");
  } else if (!has_tags) {
    return options;  // Version 0.1 ignores the other headers, so its clients may send any.
  }
  options.obeys_max_age = true;
  auto tags = SurrogateKeys(request);
  if (!tags) return std::unexpected(tags.error());
  options.tags = std::move(*tags);
  if (const auto stale = Directive(request, kStaleDirective)) {
    const std::optional<int64_t> stale_ms = SecondsAsMs(*stale, 0, kTtlSecondsMax);
    if (!stale_ms) return BadOption("stale-while-revalidate is a number of seconds");
    options.stale_ms = *stale_ms;
  }
  return options;
}

ParsedOptions ParseRenewalOptions(const Request& request) {
  const std::string token(request.Find("x-lease").value_or(""));
  if (token.empty()) return BadOption("X-Lease is missing");
  if (request.method == Method::kDelete) return CacheOptions{.token = token};
  const auto lease_ms = Duration(request, "lease", 1, kLeaseSecondsMax);
  if (!lease_ms) return std::unexpected(lease_ms.error());
  if (*lease_ms == 0) return BadOption("the parameter lease is missing");
  return CacheOptions{.lease_ms = *lease_ms, .token = token};
}

ParsedOptions ParsePurgeOptions(const Request& request) {
  const auto stale_ms = Duration(request, "stale", 1, kTtlSecondsMax);
  if (!stale_ms) return std::unexpected(stale_ms.error());
  return CacheOptions{.stale_ms = *stale_ms};
}

std::expected<int64_t, HttpError> ParseTtl(const Request& request, const CacheOptions& options) {
  std::optional<std::string> ttl(FindParameter(request.query, "ttl"));
  if (!ttl) ttl = request.Find("x-ttl");
  if (!ttl && options.obeys_max_age) {
    // RFC 9111 §4.2.1: a shared cache prefers s-maxage.
    for (const std::string_view name : {"s-maxage", "max-age"}) {
      if (const auto age = Directive(request, name)) return AgeAsTtlMs(name, *age);
    }
  }
  if (!ttl && options.stale_ms > 0) return BadOption("stale-while-revalidate needs a time to live");
  if (!ttl) return 0;
  if (const std::optional<int64_t> ms = SecondsAsMs(*ttl, 1, kTtlSecondsMax)) return *ms;
  return BadOption("the time to live is a number of seconds, from 1");
}

std::expected<std::string, HttpError> ParseTag(std::string_view encoded) {
  std::optional<std::string> tag = PercentDecode(encoded);
  if (!tag || tag->empty() || tag->size() > kTagBytesMax) {
    return BadOption("a tag is percent-encoded, and has 1 to 256 bytes");
  }
  return std::move(*tag);
}

std::string EncodeTag(std::string_view tag) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : tag) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > ' ' && byte < 0x7f && c != '%') {
      encoded += c;
    } else {
      encoded += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return encoded;
}

}  // namespace server::http
