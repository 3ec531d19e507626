// What names stand for, asked of somebody who may take his time. Real answers come from
// server/io/dns_resolver.h; tests script theirs.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace discovery {

// One SRV record (RFC 2782). Priority and weight are for clients that choose; we dial everybody.
struct SrvRecord {
  std::string target;  // Without the last dot; empty where the record says "not here" (".").
  uint16_t port = 0;
  bool operator==(const SrvRecord&) const = default;
};

enum class Lookup {
  kFound,       // At least one record.
  kNoSuchName,  // NXDOMAIN.
  kNoRecords,   // The name is there, and has none of this type.
  kFailed,      // SERVFAIL, nobody answered in time, nonsense: nothing is known.
};

template <typename Record>
struct Answer {
  Lookup outcome = Lookup::kFailed;
  std::vector<Record> records = {};
  uint32_t ttl_s = 0;    // Of the record that is to be forgotten first.
  std::string why = {};  // For a person, where nothing was found.
};
using SrvAnswer = Answer<SrvRecord>;
using AddressAnswer = Answer<std::string>;  // Numeric IPv4 and IPv6 addresses.

class Resolver {
 public:
  virtual ~Resolver() = default;

  // Each calls `done` once, within a bounded time, possibly before it returns; or never, when the
  // resolver itself is gone. Names are completed with the search domains as usual.
  virtual void AskSrv(const std::string& name, std::function<void(const SrvAnswer&)> done) = 0;
  // Also from /etc/hosts.
  virtual void AskAddresses(const std::string& name,
                            std::function<void(const AddressAnswer&)> done) = 0;
};

}  // namespace discovery
