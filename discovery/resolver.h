// The interface for asynchronous DNS lookups. server/platform/io/dns_resolver.h implements it, and
// tests use a scripted one.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace discovery {

// One SRV record (RFC 2782). Priority and weight are omitted, because we dial every target.
struct SrvRecord {
  std::string target;  // Without the trailing dot. Empty for ".", which means no service.
  uint16_t port = 0;
  bool operator==(const SrvRecord&) const = default;
};

enum class Lookup {
  kFound,       // At least one record.
  kNoSuchName,  // NXDOMAIN.
  kNoRecords,   // The name exists, but has no record of this type.
  kFailed,      // SERVFAIL, a timeout or a malformed response.
};

template <typename Record>
struct Answer {
  Lookup outcome = Lookup::kFailed;
  std::vector<Record> records = {};
  uint32_t ttl_s = 0;    // The lowest TTL among the records.
  std::string why = {};  // A readable reason if nothing was found.
};
using SrvAnswer = Answer<SrvRecord>;
using AddressAnswer = Answer<std::string>;  // Numeric IPv4 and IPv6 addresses.

class Resolver {
 public:
  virtual ~Resolver() = default;

  // Each lookup calls `done` once within a bounded time, possibly before it returns. Destroying the
  // resolver cancels the call. Names are completed with the search domains as usual.
  virtual void AskSrv(const std::string& name, std::function<void(const SrvAnswer&)> done) = 0;
  // Also from /etc/hosts.
  virtual void AskAddresses(const std::string& name,
                            std::function<void(const AddressAnswer&)> done) = 0;
};

}  // namespace discovery
