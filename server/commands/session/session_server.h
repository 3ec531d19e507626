// Commands that concern the node: saving, shutting down and reporting.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"
#include "server/commands/session/session_settings.h"

namespace server::commands {

void BackgroundRewrite(SessionCall& call);
void BackgroundSave(SessionCall& call);
void Debug(SessionCall& call);
void Failover(SessionCall& call);
void Info(SessionCall& call);
void LastSave(SessionCall& call);
void Lolwut(SessionCall& call);
void Monitor(SessionCall& call);
void Save(SessionCall& call);
void Shutdown(SessionCall& call);
void Time(SessionCall& call);
void Wait(SessionCall& call);
void WaitAof(SessionCall& call);

// clang-format off
inline constexpr Command kServerCommands[] = {
    {"time", 1, kLoading | kStale | kFast | kReadsClock, {}, nullptr, Time,
     "server", "2.6.0", "Reads the server's clock"},
    {"wait", 3, kBlocking | kConnection, {}, nullptr, Wait,
     "generic", "3.0.0", "Waits until enough followers have this connection's writes"},
    {"waitaof", 4, kBlocking | kConnection, {}, nullptr, WaitAof,
     "generic", "7.2.0", "Waits until enough replicas have synced this connection's writes"},
    {"save", 1, kAdmin | kNoScript | kNoAsyncLoading | kNoMulti, {}, nullptr, Save,
     "server", "1.0.0", "Writes a checkpoint and the RDB file, and answers when it is done"},
    {"bgsave", -1, kAdmin | kNoScript | kNoAsyncLoading, {}, nullptr, BackgroundSave,
     "server", "1.0.0", "Starts writing a checkpoint and the RDB file"},
    {"lastsave", 1, kLoading | kStale | kFast | kAdminCategory, {}, nullptr, LastSave,
     "server", "1.0.0", "Tells when the last save was completed"},
    {"bgrewriteaof", 1, kAdmin | kNoScript | kNoAsyncLoading, {}, nullptr, BackgroundRewrite,
     "server", "1.0.0", "Starts a checkpoint, which shortens the write-ahead log"},
    {"shutdown", -1,
     kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy | Verb::kAdminister,
     {}, nullptr, Shutdown,
     "server", "1.0.0", "Hands over leadership and stops the server"},
    {"failover", -1, kAdmin | kNoScript | kStale | Verb::kAdminister, {}, nullptr, Failover,
     "server", "6.2.0", "Hands the master's role to a replica, and answers when that one leads"},
    {"info", -1, kLoading | kStale | kDangerous | kAllowSentinel | kRevealsNoData,
     {}, nullptr, Info,
     "server", "1.0.0", "Reports the server's state and counters by section"},
    {"debug", -2, kAdmin | kNoScript | kLoading | kStale | kPrepares | kOwnConnection,
     {}, nullptr, Debug,
     "server", "1.0.0", "Offers functions for tests"},
    {"monitor", 1, kAdmin | kNoScript | kLoading | kStale | kOwnConnection | Verb::kAdminister,
     {}, nullptr, Monitor,
     "server", "1.0.0", "Streams the commands that this node receives"},
    {"lolwut", -1, kRead | kFast, {}, nullptr, Lolwut,
     "server", "5.0.0", "Prints the Redis version that this server matches"},
};
// clang-format on

// CONFIG. The home shard owns the configuration, so these commands may answer later.
void ConfigGet(SessionCall& call);
void ConfigResetStat(SessionCall& call);
void ConfigRewrite(SessionCall& call);
void ConfigSet(SessionCall& call);

// clang-format off
inline constexpr Command kConfigSubcommands[] = {
    {"config|describe", 2, kAdmin | kNoScript | kLoading | kStale | kNoMulti, {}, nullptr,
     ConfigDescribe, "server", "", "Explains the changeable settings, with the values of all nodes",
     {}, "config|get"},
    {"config|get", -3, kAdmin | kNoScript | kLoading | kStale, {}, nullptr, ConfigGet,
     "server", "2.0.0", "Shows the settings whose names match the patterns"},
    {"config|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "5.0.0", "Lists the subcommands"},
    {"config|resetstat", 2, kAdmin | kNoScript | kLoading | kStale | Verb::kAdminister,
     {}, nullptr, ConfigResetStat,
     "server", "2.0.0", "Sets the counters of INFO back to zero"},
    {"config|rewrite", 2, kAdmin | kNoScript | kLoading | kStale | Verb::kAdminister,
     {}, nullptr, ConfigRewrite,
     "server", "2.8.0", "Saves changed settings in the configuration file"},
    {"config|set", -4, kAdmin | kNoScript | kLoading | kStale | kPrepares | Verb::kAdminister,
     {}, nullptr, ConfigSet,
     "server", "2.0.0", "Changes settings: all of them, or none"},
    {"config|setlocal", -4, kAdmin | kNoScript | kLoading | kStale | kPrepares | Verb::kAdminister,
     {}, nullptr,
     ConfigSetLocal, "server", "", "Changes settings on this node only",
     {}, "config|set"},
    {"config|setnode", -5, kAdmin | kNoScript | kLoading | kStale | kNoMulti | Verb::kAdminister,
     {}, nullptr, ConfigSetNode, "server", "", "Changes settings on the named node only",
     {}, "config|set"},
    {"config|shared", 2, kAdmin | kNoScript | kLoading | kStale, {}, nullptr, ConfigShared,
     "server", "", "Shows the values that the cluster stores for all nodes",
     {}, "config|get"},
    {"config|unset", -3, kAdmin | kNoScript | kLoading | kStale | kPrepares | Verb::kAdminister,
     {}, nullptr,
     ConfigUnset, "server", "", "Drops shared values, so that each node uses its own",
     {}, "config|set"},
};
// clang-format on

// clang-format off
inline constexpr Command kConfigCommands[] = {
    {"config", -2, 0, {}, nullptr, nullptr,
     "server", "2.0.0", "Reads and changes settings", kConfigSubcommands},
};
// clang-format on

// Redis commands that do not apply here. Their errors name the alternative.
void ModuleList(SessionCall& call);
void NoModules(SessionCall& call);

// clang-format off
inline constexpr Command kModuleSubcommands[] = {
    {"module|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "5.0.0", "Lists the subcommands"},
    {"module|list", 2, kAdmin | kNoScript, {}, nullptr, ModuleList,
     "server", "4.0.0", "Lists the built-in families by the names of modules"},
    {"module|load", -3, kAdmin | kNoScript | kNoAsyncLoading, {}, nullptr, NoModules,
     "server", "4.0.0", "Refused: all modules are built in"},
    {"module|loadex", -3, kAdmin | kNoScript | kNoAsyncLoading, {}, nullptr, NoModules,
     "server", "7.0.0", "Refused: all modules are built in"},
    {"module|unload", 3, kAdmin | kNoScript | kNoAsyncLoading, {}, nullptr, NoModules,
     "server", "4.0.0", "Refused: all modules are built in"},
};
// clang-format on

// clang-format off
inline constexpr Command kReplacedCommands[] = {
    {"module", -2, 0, {}, nullptr, nullptr,
     "server", "4.0.0", "Shows the built-in types as modules", kModuleSubcommands},
};
// clang-format on

}  // namespace server::commands
