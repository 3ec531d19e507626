// The C library parses the message, because c-ares before 1.22 drops the TTL of SRV records.
#include "discovery/dns_message.h"

#include <arpa/nameser.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "base/ascii.h"

namespace discovery {
namespace {

constexpr size_t kRecordsMax = 1024;   // More nodes than a cluster can have.
constexpr uint32_t kTtlMax = 604'800;  // A week (RFC 8767). A TTL with the top bit set is 0.

// Other characters would confuse logs and resolvers.
bool IsHostName(const std::string& name) {
  return std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_';
  });
}

//   priority u16 | weight u16 | port u16 | target
std::optional<SrvRecord> ReadSrvRecord(const ns_msg& message, const ns_rr& record) {
  constexpr int kPortAt = 4;
  constexpr int kTargetAt = 6;
  if (ns_rr_rdlen(record) <= kTargetAt) return std::nullopt;
  char name[NS_MAXDNAME];
  const int size = ns_name_uncompress(ns_msg_base(message), ns_msg_end(message),
                                      ns_rr_rdata(record) + kTargetAt, name, sizeof name);
  if (kTargetAt + size != ns_rr_rdlen(record)) return std::nullopt;
  std::string target = base::ToLower(name);
  if (!IsHostName(target)) return std::nullopt;
  if (target == ".") target.clear();
  return SrvRecord{.target = std::move(target),
                   .port = static_cast<uint16_t>(ns_get16(ns_rr_rdata(record) + kPortAt))};
}

SrvAnswer Malformed() { return {.outcome = Lookup::kFailed, .why = "the answer is malformed"}; }

SrvAnswer WithoutRecords(int response_code) {
  if (response_code == ns_r_noerror)
    return {.outcome = Lookup::kNoRecords, .why = "there are no records"};
  if (response_code == ns_r_nxdomain)
    return {.outcome = Lookup::kNoSuchName, .why = "there is no such name"};
  return {.outcome = Lookup::kFailed,
          .why = "the server answers with code " + std::to_string(response_code)};
}

}  // namespace

SrvAnswer ReadSrvAnswer(std::span<const uint8_t> message) {
  ns_msg parsed;
  if (ns_initparse(message.data(), static_cast<int>(message.size()), &parsed) != 0)
    return Malformed();
  if (ns_msg_getflag(parsed, ns_f_qr) == 0) return Malformed();
  const int response_code = ns_msg_getflag(parsed, ns_f_rcode);
  if (response_code != ns_r_noerror) return WithoutRecords(response_code);

  SrvAnswer answer{.outcome = Lookup::kFound, .ttl_s = kTtlMax};
  for (int i = 0; i < ns_msg_count(parsed, ns_s_an); ++i) {
    ns_rr record;
    if (ns_parserr(&parsed, ns_s_an, i, &record) != 0) return Malformed();
    const bool is_srv = record.type == ns_t_srv && record.rr_class == ns_c_in;
    if (is_srv || record.type == ns_t_cname) {
      answer.ttl_s = std::min(answer.ttl_s, record.ttl > INT32_MAX ? 0U : record.ttl);
    }
    if (!is_srv) continue;
    std::optional<SrvRecord> srv = ReadSrvRecord(parsed, record);
    if (!srv) return Malformed();
    const bool is_new = std::ranges::find(answer.records, *srv) == answer.records.end();
    if (is_new && answer.records.size() < kRecordsMax) answer.records.push_back(std::move(*srv));
  }
  return answer.records.empty() ? WithoutRecords(ns_r_noerror) : answer;
}

}  // namespace discovery
