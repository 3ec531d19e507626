// CLIENT: inspects and controls connections.
#pragma once

#include <string_view>

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/moving_notice.h"
#include "server/commands/session/session_call.h"
#include "server/commands/session/session_tracking.h"

namespace server::commands {

// Whether the connection may keep a name or a version. Returns false after an error reply.
bool MayKeepClientText(SessionCall& call, std::string_view text);
// True if the text is printable and has no spaces, which separate the fields of CLIENT LIST.
bool IsClientText(std::string_view text);
inline constexpr std::string_view kBadClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";

void ClientCapa(SessionCall& call);
void ClientClose(SessionCall& call);
void ClientGetName(SessionCall& call);
void ClientId(SessionCall& call);
void ClientImportSource(SessionCall& call);
void ClientInfo(SessionCall& call);
void ClientKill(SessionCall& call);
void ClientList(SessionCall& call);
void ClientNoEvict(SessionCall& call);
void ClientNoTouch(SessionCall& call);
void ClientPause(SessionCall& call);
void ClientPipelineOrder(SessionCall& call);
void ClientReply(SessionCall& call);
void ClientSetInfo(SessionCall& call);
void ClientSetName(SessionCall& call);
void ClientUnblock(SessionCall& call);
void ClientUnpause(SessionCall& call);

inline constexpr Flags kClientFlags = kNoScript | kLoading | kStale | kConnection | kKeepsCaching;

// clang-format off
inline constexpr Command kClientSubcommands[] = {
    {"client|caching", 3, kClientFlags | kPrepares | Verb::kTrack, {}, nullptr, ClientCaching,
     "connection", "6.0.0", "Decides whether the keys of the next command are tracked"},
    {"client|capa", -3, kClientFlags | kAllowBusy, {}, nullptr, ClientCapa,
     "connection", "8.0.0", "Declares that this client follows a replica's REDIRECT"},
    {"client|close", 4, kAdmin | kClientFlags | kNoMulti | Verb::kAdminister,
     {}, nullptr, ClientClose, "connection", "", "Closes one connection of the named node",
     {}, "client|kill"},
    {"client|getname", 2, kClientFlags | kAllowSentinel, {}, nullptr, ClientGetName,
     "connection", "2.6.9", "Shows this connection's name"},
    {"client|getredir", 2, kClientFlags, {}, nullptr, ClientGetRedir,
     "connection", "6.0.0", "Shows which client receives this connection's invalidations"},
    {"client|help", 2, kLoading | kStale | kConnection | kKeepsCaching, {}, nullptr, Help,
     "connection", "5.0.0", "Lists the subcommands"},
    {"client|id", 2, kClientFlags | kAllowSentinel, {}, nullptr, ClientId,
     "connection", "5.0.0", "Shows this connection's id"},
    {"client|import-source", 3, kClientFlags, {}, nullptr, ClientImportSource,
     "connection", "8.1.0", "Accepts only OFF, because there is no import mode"},
    {"client|info", 2, kClientFlags, {}, nullptr, ClientInfo,
     "connection", "6.2.0", "Describes this connection"},
    {"client|kill", -3, kAdmin | kClientFlags | kRelayed | Verb::kAdminister,
     {}, nullptr, ClientKill,
     "connection", "2.4.0", "Closes the connections that match"},
    {"client|list", -2, kAdmin | kClientFlags | kRelayed, {}, nullptr, ClientList,
     "connection", "2.4.0", "Describes the connections, one a line"},
    {"client|maint_notifications", -3, kClientFlags | kAllowBusy, {}, nullptr,
     ClientMaintNotifications,
     "connection", "7.0.0", "Asks for a notice to reconnect before this node stops"},
    {"client|no-evict", 3, kAdmin | kClientFlags, {}, nullptr, ClientNoEvict,
     "connection", "7.0.0", "Exempts this connection from maxmemory-clients"},
    {"client|no-touch", 3, kClientFlags | kPrepares, {}, nullptr, ClientNoTouch,
     "connection", "7.2.0", "Keeps this connection's commands from marking keys as used"},
    {"client|pause", -3, kAdmin | kClientFlags | Verb::kAdminister, {}, nullptr, ClientPause,
     "connection", "3.0.0", "Holds back all commands, or writes, for some milliseconds"},
    {"client|pipeline-order", 3, kClientFlags, {}, nullptr, ClientPipelineOrder,
     "connection", "7.0.0", "Overrides the setting pipeline-order for this connection"},
    {"client|reply", 3, kClientFlags | kOwnConnection, {}, nullptr, ClientReply,
     "connection", "3.2.0", "Turns this connection's replies off or on, or skips the next"},
    {"client|setinfo", 4, kClientFlags | kAllowSentinel, {}, nullptr, ClientSetInfo,
     "connection", "7.2.0", "Records the name or version of the client library"},
    {"client|setname", 3, kClientFlags | kAllowSentinel, {}, nullptr, ClientSetName,
     "connection", "2.6.9", "Names this connection"},
    {"client|tracking", -3, kClientFlags | kPrepares | kOwnConnection | Verb::kTrack,
     {}, nullptr, ClientTracking,
     "connection", "6.0.0", "Turns invalidation messages for a client's cache on or off"},
    {"client|trackinginfo", 2, kClientFlags, {}, nullptr, ClientTrackingInfo,
     "connection", "6.2.0", "Shows this connection's tracking options"},
    {"client|unblock", -3, kAdmin | kClientFlags | kRelayed, {}, nullptr, ClientUnblock,
     "connection", "5.0.0", "Ends another client's wait in a blocking command"},
    {"client|unpause", 2, kAdmin | kClientFlags | Verb::kAdminister, {}, nullptr, ClientUnpause,
     "connection", "6.2.0", "Ends a pause early"},
};
// clang-format on

// clang-format off
inline constexpr Command kClientCommands[] = {
    {"client", -2, 0, {}, nullptr, nullptr,
     "connection", "2.4.0", "Inspects and controls connections", kClientSubcommands},
};
// clang-format on

}  // namespace server::commands
