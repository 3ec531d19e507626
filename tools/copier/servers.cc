#include "tools/copier/servers.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/parse_number.h"

namespace copier {
namespace {

template <typename Clock>
int64_t MillisecondsOf() {
  return std::chrono::floor<std::chrono::milliseconds>(Clock::now().time_since_epoch()).count();
}

}  // namespace

int64_t UnixMs() { return MillisecondsOf<std::chrono::system_clock>(); }
int64_t SteadyMs() { return MillisecondsOf<std::chrono::steady_clock>(); }
void SleepMs(int ms) { poll(nullptr, 0, ms); }

Reply ErrorReply(std::string text) {
  return {.type = Reply::Type::kError, .text = std::move(text)};
}

bool IsTransient(std::string_view error_reply) {
  constexpr std::string_view kCodes[] = {"MOVED",      "ASK",      "CLUSTERDOWN", "TRYAGAIN",
                                         "LOADING",    "BUSY",     "MASTERDOWN",  "NOMASTERLINK",
                                         "NOREPLICAS", "UNCERTAIN"};
  return std::ranges::count(kCodes, error_reply.substr(0, error_reply.find(' '))) > 0;
}

bool IsTransient(const client::Error& error) {
  return error.code == Code::kRefused ? IsTransient(error.what) : error.code != Code::kInvalid;
}

bool HasCode(const client::Error& error, std::string_view code) {
  return error.code == Code::kRefused && error.what.substr(0, error.what.find(' ')) == code;
}

std::string Field(const Info& info, std::string_view name) {
  const auto found = info.find(name);
  return found == info.end() ? "" : found->second;
}

int64_t NumberField(const Info& info, std::string_view name) {
  return base::ParseNumber<int64_t>(Field(info, name)).value_or(0);
}

std::string NamedValue(const std::string& text, const std::string& name, char separator) {
  const size_t at = (separator + text).find(separator + name + "=");
  if (at == std::string::npos) return "";
  const size_t start = at + name.size() + 1;
  return text.substr(start, text.find(separator, start) - start);
}

std::vector<Address> RelatedServers(const Info& info) {
  std::vector<Address> found;
  const auto add = [&](const std::string& host, const std::string& digits) {
    const uint16_t port = base::ParseNumber<uint16_t>(digits).value_or(0);
    if (port != 0) found.push_back({.host = host, .port = port});
  };
  add(Field(info, "master_host"), Field(info, "master_port"));
  for (const auto& [name, value] : info) {
    if (name.starts_with("slave"))
      add(NamedValue(value, "ip", ','), NamedValue(value, "port", ','));
  }
  return found;
}

void AddUnknown(std::vector<Address>& known, const std::vector<Address>& more) {
  for (const Address& address : more) {
    if (std::ranges::count(known, address) == 0) known.push_back(address);
  }
}

Result<Info> AskInfo(Connection& connection, const std::string& section) {
  const Result<Reply> reply = connection.Call({"INFO", section});
  if (!reply) return std::unexpected(reply.error());
  return client::ParseInfo(reply->text);
}

std::string AskSetting(Connection& connection, const std::string& name) {
  const Result<Reply> reply = connection.Call({"CONFIG", "GET", name});
  return reply ? reply->At(1).text : "";
}

Result<Layout> AskLayout(Connection& connection) {
  const Result<Reply> reply = connection.Call({"CLUSTER", "SLOTS"});
  if (!reply) return std::unexpected(reply.error());
  Layout layout;
  for (const Reply& range : reply->elements) {
    const int64_t first = range.At(0).integer;
    const int64_t last = range.At(1).integer;
    if (first < 0 || last < first || last >= discovery::kSlots) continue;
    for (size_t at = 2; at < range.elements.size(); ++at) {
      const std::string& host = range.At(at).At(0).text;
      const Address member{.host = host.empty() ? connection.address().host : host,
                           .port = static_cast<uint16_t>(range.At(at).At(1).integer)};
      if (member.port == 0) continue;
      AddUnknown(layout.nodes, {member});
      if (at > 2) continue;
      SlotSet& slots = layout.masters[member];
      slots = slots.With({static_cast<uint16_t>(first), static_cast<uint16_t>(last)});
    }
  }
  return layout;
}

}  // namespace copier
