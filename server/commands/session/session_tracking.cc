#include "server/commands/session/session_tracking.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/api/services.h"
#include "server/call/client_id.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"

namespace server::commands {
namespace {

using Mode = TrackingState::Mode;

struct Options {
  uint64_t redirect = 0;                       // 0: to this client.
  std::optional<ClientAddress> listener;       // Where that client is.
  raft::NodeId listener_node = raft::kNobody;  // Set if it may be a client of that node.
  std::vector<std::string> prefixes;
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  bool no_loop = false;
};

constexpr std::string_view kNoListenerError =
    "ERR The client ID you want redirect to does not exist";

// The other node whose clients have such ids, if there is one.
raft::NodeId NodeOfClient(const Topology& topology, uint64_t client) {
  for (const ClusterNode& node : topology.nodes) {
    if (node.id != topology.self && ClientTagOfNode(node.id) == ClientTagOf(client)) return node.id;
  }
  return raft::kNobody;
}

// Empty after an error reply.
std::optional<Options> Parse(SessionCall& call) {
  Options options;
  for (size_t i = 3; i < call.args.size(); ++i) {
    const bool has_next = i + 1 < call.args.size();
    if (EqualsIgnoreCase(call.args[i], "redirect") && has_next) {
      if (options.listener)
        return call.reply.Fail("ERR A client can only redirect to a single other client");
      const std::optional<int64_t> id = ParseInteger(call.args[++i]);
      if (!id) return call.reply.Fail(kNotAnInteger);
      options.redirect = static_cast<uint64_t>(*id);
      options.listener = call.node.clients.AddressOf(options.redirect);
      if (options.listener) continue;
      if (call.covers_cluster())
        options.listener_node = NodeOfClient(*call.node.topology(), options.redirect);
      if (options.listener_node == raft::kNobody) return call.reply.Fail(kNoListenerError);
      options.listener = call.session.address;
    } else if (EqualsIgnoreCase(call.args[i], "bcast")) {
      options.broadcast = true;
    } else if (EqualsIgnoreCase(call.args[i], "optin")) {
      options.opt_in = true;
    } else if (EqualsIgnoreCase(call.args[i], "optout")) {
      options.opt_out = true;
    } else if (EqualsIgnoreCase(call.args[i], "noloop")) {
      options.no_loop = true;
    } else if (EqualsIgnoreCase(call.args[i], "prefix") && has_next) {
      options.prefixes.emplace_back(call.args[++i]);
    } else {
      return call.reply.Fail(kSyntaxError);
    }
  }
  return options;
}

bool Overlap(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// Sorting puts each prefix directly before those that begin with it.
std::set<std::string_view> OverlappingPrefixes(const Options& options, const Tracker* before) {
  std::vector<std::string_view> all(options.prefixes.begin(), options.prefixes.end());
  if (before != nullptr) all.insert(all.end(), before->prefixes.begin(), before->prefixes.end());
  std::ranges::sort(all);
  std::set<std::string_view> overlapping;
  for (size_t shortest = 0, at = 1; at < all.size(); ++at) {
    if (all[at].starts_with(all[shortest])) {
      overlapping.insert({all[shortest], all[at]});
    } else {
      shortest = at;
    }
  }
  return overlapping;
}

std::string PrefixError(const Options& options, const Tracker* before) {
  const auto text = [](std::string_view prefix, std::string_view other, std::string_view which) {
    return "ERR Prefix '" + Excerpt(prefix) + "' overlaps with " + std::string(which) +
           " prefix '" + Excerpt(other) + "'. Prefixes for a single client must not overlap.";
  };
  const std::set<std::string_view> overlapping = OverlappingPrefixes(options, before);
  for (size_t i = 0; i < options.prefixes.size(); ++i) {
    const std::string& prefix = options.prefixes[i];
    if (!overlapping.contains(prefix)) continue;
    if (before != nullptr) {
      for (const std::string& other : before->prefixes) {
        if (Overlap(other, prefix)) return text(prefix, other, "an existing");
      }
    }
    for (size_t j = i + 1; j < options.prefixes.size(); ++j) {
      if (Overlap(options.prefixes[j], prefix)) {
        return text(prefix, options.prefixes[j], "another provided");
      }
    }
  }
  return {};
}

// The error if the options conflict with each other or with the active ones, in Redis's order.
std::string Objection(const Session& session, const Options& options) {
  if (!options.broadcast && !options.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  const Tracker* before = session.tracking.tracker.get();
  if (before != nullptr && options.broadcast != !before->prefixes.empty()) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  if (options.broadcast && (options.opt_in || options.opt_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (options.opt_in && options.opt_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if (before != nullptr && ((options.opt_in && session.tracking.mode == Mode::kOptOut) ||
                            (options.opt_out && session.tracking.mode == Mode::kOptIn))) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  return options.broadcast ? PrefixError(options, before) : std::string();
}

// Tracking is on meanwhile, because later commands of the pipeline may not wait.
void ConfirmListener(Services& node, const std::shared_ptr<const Tracker>& tracker,
                     const std::function<void(std::string)>& answer) {
  const auto on_replies = [&node, tracker, answer](const std::vector<std::string>& lists) {
    if (std::ranges::any_of(lists, [](const auto& list) { return list != "$0\r\n\r\n"; }))
      return answer(OkReply());
    node.clients.ForEachSession(
        [tracker](Session& session, std::string&) {
          if (session.tracking.tracker == tracker) EndTracking(session);
        },
        [answer](const std::string&) { answer(ErrorReply(kNoListenerError)); });
  };
  node.relay->Ask(node.state.index,
                  {{"client", "list", "id", std::to_string(tracker->listener_client)}}, on_replies);
}

void Begin(SessionCall& call, const Options& options) {
  Session& session = call.session;
  auto tracker = std::make_shared<Tracker>();
  if (!session.tracking.client) session.tracking.client = std::make_shared<TrackingClient>();
  tracker->state = session.tracking.client;
  tracker->client = session.id;
  tracker->address = session.address;
  tracker->listener = options.listener.value_or(session.address);
  tracker->redirected = options.listener.has_value();
  tracker->listener_node = options.listener_node;
  tracker->listener_client = options.redirect;
  tracker->covers_cluster = call.covers_cluster();
  tracker->prefixes = options.prefixes;
  if (options.broadcast && options.prefixes.empty()) tracker->prefixes.emplace_back();
  if (session.tracking.tracker && options.broadcast) {  // Further prefixes.
    const std::vector<std::string>& before = session.tracking.tracker->prefixes;
    tracker->prefixes.insert(tracker->prefixes.end(), before.begin(), before.end());
  }
  std::ranges::sort(tracker->prefixes);
  EndTracking(session);
  session.tracking.client->no_loop.store(options.no_loop);
  session.tracking.client->on.store(true);
  session.tracking.tracker = tracker;
  session.tracking.mode = options.opt_in    ? Mode::kOptIn
                          : options.opt_out ? Mode::kOptOut
                                            : Mode::kAll;
  session.tracking.redirects_to = options.redirect;
  call.node.tracking.Track(tracker, [&node = call.node, tracker, answer = session.Defer()] {
    if (tracker->listener_node == raft::kNobody) return answer(OkReply());
    ConfirmListener(node, tracker, answer);
  });
}

}  // namespace

void EndTracking(Session& session) {
  if (session.tracking.tracker) {
    session.tracking.tracker->replaced.store(true);
    session.tracking.client->on.store(false);
  }
  session.tracking.tracker.reset();
  session.tracking.redirect_is_broken = false;
  session.tracking.mode = Mode::kAll;
  session.tracking.caching.reset();
  session.tracking.redirects_to = 0;
}

void ClientTracking(SessionCall& call) {
  const std::optional<Options> options = Parse(call);
  if (!options) return;
  const bool on = EqualsIgnoreCase(call.args[2], "on");
  if (!on && !EqualsIgnoreCase(call.args[2], "off")) return call.reply.Error(kSyntaxError);
  if (!on) {
    EndTracking(call.session);
    return call.reply.Ok();
  }
  const std::string objection = Objection(call.session, *options);
  if (!objection.empty()) return call.reply.Error(objection);
  Begin(call, *options);
}

void ClientCaching(SessionCall& call) {
  Session& session = call.session;
  if (!session.tracking.tracker) {
    return call.reply.Error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  if (EqualsIgnoreCase(call.args[2], "yes")) {
    if (session.tracking.mode != Mode::kOptIn) {
      return call.reply.Error(
          "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
    }
    session.tracking.caching = true;
  } else if (EqualsIgnoreCase(call.args[2], "no")) {
    if (session.tracking.mode != Mode::kOptOut) {
      return call.reply.Error(
          "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
    }
    session.tracking.caching = false;
  } else {
    return call.reply.Error(kSyntaxError);
  }
  call.reply.Ok();
}

void ClientGetRedir(SessionCall& call) {
  const Session& session = call.session;
  call.reply.Integer(session.tracking.tracker ? static_cast<int64_t>(session.tracking.redirects_to)
                                              : -1);
}

void ClientTrackingInfo(SessionCall& call) {
  const Session& session = call.session;
  const Tracker* tracker = session.tracking.tracker.get();
  std::vector<std::string_view> flags{tracker != nullptr ? "on" : "off"};
  if (tracker != nullptr) {
    if (!tracker->prefixes.empty()) flags.emplace_back("bcast");
    if (session.tracking.mode == Mode::kOptIn) {
      flags.emplace_back("optin");
      if (session.tracking.caching) flags.emplace_back("caching-yes");
    }
    if (session.tracking.mode == Mode::kOptOut) {
      flags.emplace_back("optout");
      if (session.tracking.caching) flags.emplace_back("caching-no");
    }
    if (tracker->state->no_loop.load()) flags.emplace_back("noloop");
    if (session.tracking.redirect_is_broken) flags.emplace_back("broken_redirect");
  }
  call.reply.Map(3);
  call.reply.Bulk("flags");
  call.reply.Set(flags.size());
  for (const std::string_view flag : flags) call.reply.Bulk(flag);
  call.reply.Bulk("redirect");
  call.reply.Integer(tracker != nullptr ? static_cast<int64_t>(session.tracking.redirects_to) : -1);
  call.reply.Bulk("prefixes");
  const size_t count = tracker != nullptr ? tracker->prefixes.size() : 0;
  call.reply.Array(count);
  for (size_t i = 0; i < count; ++i) call.reply.Bulk(tracker->prefixes[i]);
}

}  // namespace server::commands
