#include "server/commands/session/session_client_filter.h"

#include <algorithm>
#include <expected>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/session/client_description.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

using Condition = ClientFilter::Condition;
using ParsedCondition = std::expected<Condition, std::string>;

std::unexpected<std::string> BadFilter(std::string_view error) {
  return std::unexpected(std::string(error));
}

template <auto kField>
ParsedCondition TextIs(const SessionCall&, std::string_view value) {
  return
      [wanted = std::string(value)](const Session& session) { return kField(session) == wanted; };
}

ParsedCondition UserIs(const SessionCall& call, std::string_view name) {
  if (call.node.state.users->Find(name) == nullptr)
    return BadFilter("ERR No such user '" + Excerpt(name) + "'");
  return [user = std::string(name)](const Session& session) { return session.login.user == user; };
}

// The link to a master is not a session.
ParsedCondition TypeIs(const SessionCall&, std::string_view value) {
  const std::string type = base::ToLower(value);
  if (type == "master" || type == "primary") return [](const Session&) { return false; };
  if (type == "slave" || type == "replica") return &Session::is_replica;
  if (type != "normal" && type != "pubsub")
    return BadFilter("ERR Unknown client type '" + Excerpt(value) + "'");
  return [subscribes = type == "pubsub"](const Session& session) {
    return !session.is_replica() && session.subscriptions.any() == subscribes;
  };
}

ParsedCondition NotSinceSeconds(const SessionCall& call, std::string_view value,
                                const std::string& option, int64_t ClientDetails::*time_ms) {
  const std::optional<int64_t> seconds = ParseInteger(value);
  if (!seconds) return BadFilter("ERR " + option + " is not an integer or out of range");
  if (*seconds <= 0) return BadFilter("ERR " + option + " should be greater than 0");
  return [now_ms = call.node.wall_ms(), seconds = *seconds, time_ms](const Session& session) {
    return (now_ms - session.info.*time_ms) / 1000 >= seconds;
  };
}

ParsedCondition AgeIsAtLeast(const SessionCall& call, std::string_view value) {
  return NotSinceSeconds(call, value, "maxage", &ClientDetails::created_ms);
}

ParsedCondition IdleIsAtLeast(const SessionCall& call, std::string_view value) {
  return NotSinceSeconds(call, value, "idle", &ClientDetails::last_active_ms);
}

ParsedCondition DatabaseIs(const SessionCall& call, std::string_view value) {
  const std::optional<int64_t> index = ParseInteger(value);
  if (!index) return BadFilter("ERR DB is not an integer or out of range");
  const int64_t databases = call.node.settings().databases;
  if (*index < 0 || *index >= databases)
    return BadFilter("ERR DB number should be between 0 and " + std::to_string(databases - 1));
  return [index = *index](const Session& session) { return session.database == index; };
}

ParsedCondition HasFlags(const SessionCall&, std::string_view letters) {
  if (letters.find_first_not_of("OSMPxbtRBdcuAUreTIiEN") != std::string_view::npos)
    return BadFilter("ERR Unknown flags found in the provided filter: " + std::string(letters));
  return [wanted = std::string(letters)](const Session& session) {
    return wanted.find_first_not_of(FlagLetters(session)) == std::string::npos;
  };
}

ParsedCondition HasCapabilities(const SessionCall&, std::string_view letters) {
  if (letters.find_first_not_of('r') != std::string_view::npos)
    return BadFilter("ERR Unknown capa found in the provided filter: " + std::string(letters));
  return [any = letters.empty()](const Session& session) { return any || session.modes.redirects; };
}

ParsedCondition SkipsCaller(const SessionCall& call, std::string_view value) {
  const bool skips = EqualsIgnoreCase(value, "yes");
  if (!skips && !EqualsIgnoreCase(value, "no")) return BadFilter(kSyntaxError);
  return [skips, own = call.session.id](const Session& each) { return !skips || each.id != own; };
}

struct FilterRow {
  std::string_view name;
  ParsedCondition (*parse)(const SessionCall& call, std::string_view value);
  bool may_negate = true;  // With the prefix NOT-.
};

const std::string& AddressOf(const Session& session) { return session.origin.address; }
const std::string& LocalAddressOf(const Session& session) { return session.origin.local_address; }
std::string HostOf(const Session& session) { return ClientOrigin::HostOf(session.origin.address); }
const std::string& ClientNameOf(const Session& session) { return session.info.name; }
const std::string& LibraryOf(const Session& session) { return session.info.library_name; }
const std::string& VersionOf(const Session& session) { return session.info.library_version; }

constexpr FilterRow kFilters[] = {
    {"addr", TextIs<AddressOf>},
    {"laddr", TextIs<LocalAddressOf>},
    {"ip", TextIs<HostOf>},
    {"name", TextIs<ClientNameOf>},
    {"lib-name", TextIs<LibraryOf>},
    {"lib-ver", TextIs<VersionOf>},
    {"user", UserIs},
    {"type", TypeIs},
    {"db", DatabaseIs},
    {"flags", HasFlags},
    {"capa", HasCapabilities},
    {"maxage", AgeIsAtLeast, false},
    {"idle", IdleIsAtLeast, false},
    {"skipme", SkipsCaller, false},
};

// Takes the ids from the front of `rest`. CLIENT LIST accepts any number, as in Redis.
ParsedCondition TakeIds(std::span<const std::string_view>& rest, ClientFilter::Use use) {
  const bool lists = use == ClientFilter::Use::kList;
  const std::string_view error =
      lists ? "ERR Invalid client ID" : "ERR client-id should be greater than 0";
  std::set<uint64_t> ids;
  for (; !rest.empty(); rest = rest.subspan(1)) {
    const std::optional<int64_t> id = ParseInteger(rest.front());
    if (!id && !ids.empty() && (!lists || rest.size() > 1)) break;  // The next option.
    if (!id || (*id < 1 && !lists)) return BadFilter(error);
    ids.insert(static_cast<uint64_t>(*id));
  }
  return [ids = std::move(ids)](const Session& session) { return ids.contains(session.id); };
}

// `option` is in lower case, and `rest` is not empty.
ParsedCondition TakeCondition(const SessionCall& call, std::string_view option,
                              std::span<const std::string_view>& rest, ClientFilter::Use use) {
  const bool negated = option.starts_with("not-");
  if (negated) option.remove_prefix(4);
  const FilterRow* row = std::ranges::find(kFilters, option, &FilterRow::name);
  ParsedCondition condition = BadFilter(kSyntaxError);
  if (option == "id") {
    condition = TakeIds(rest, use);
  } else if (row != std::end(kFilters) && (row->may_negate || !negated)) {
    condition = row->parse(call, rest.front());
    rest = rest.subspan(1);
  }
  if (condition && negated) return std::not_fn(*condition);
  return condition;
}

}  // namespace

std::optional<ClientFilter> ClientFilter::Parse(SessionCall& call, Use use) {
  ClientFilter filter;
  std::span<const std::string_view> rest = call.args.subspan(2);
  if (use == Use::kKill && rest.size() == 1) {  // The oldest form names an address.
    filter.conditions_["addr"] = *TextIs<AddressOf>(call, rest.front());
    return filter;
  }
  if (use == Use::kKill) filter.conditions_["skipme"] = *SkipsCaller(call, "yes");
  while (!rest.empty()) {
    const std::string option = base::ToLower(rest.front());
    rest = rest.subspan(1);
    const ParsedCondition condition =
        rest.empty() ? BadFilter(kSyntaxError) : TakeCondition(call, option, rest, use);
    if (!condition) return call.reply.Fail(condition.error());
    filter.conditions_[option] = *condition;
  }
  return filter;
}

bool ClientFilter::Matches(const Session& session) const {
  return std::ranges::all_of(conditions_, [&](const auto& each) { return each.second(session); });
}

}  // namespace server::commands
