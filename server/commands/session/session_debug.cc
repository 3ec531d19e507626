// DEBUG: the subcommands that the tests of client libraries use.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>

#include "server/api/services.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/commands/keys/debug_digest.h"
#include "server/commands/session/session_server.h"
#include "server/platform/config/settings.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/types/value_view.h"

namespace server::commands {
namespace {

// Blocks the shard's thread on purpose, as in Redis. Text that is not a number counts as zero.
void Sleep(SessionCall& call) {
  const double seconds = std::strtod(std::string(call.args[2]).c_str(), nullptr);
  constexpr double kLongestSeconds = 86'400;
  if (seconds > 0) {
    std::this_thread::sleep_for(std::chrono::duration<double>(std::min(seconds, kLongestSeconds)));
  }
  call.reply.Ok();
}

// One reply of each type, for tests of a client's parser.
void Protocol(SessionCall& call) {
  const std::string_view type = call.args[2];
  resp::Writer& reply = call.reply;
  if (EqualsIgnoreCase(type, "string")) return reply.Bulk("Hello World");
  if (EqualsIgnoreCase(type, "integer")) return reply.Integer(12345);
  if (EqualsIgnoreCase(type, "double")) return reply.Double(3.141);
  if (EqualsIgnoreCase(type, "null")) return reply.Null();
  if (EqualsIgnoreCase(type, "true")) return reply.Bool(true);
  if (EqualsIgnoreCase(type, "false")) return reply.Bool(false);
  if (EqualsIgnoreCase(type, "verbatim"))
    return reply.Verbatim("This is a verbatim\nstring", "txt");
  if (EqualsIgnoreCase(type, "array") || EqualsIgnoreCase(type, "set")) {
    EqualsIgnoreCase(type, "array") ? reply.Array(3) : reply.Set(3);
    for (int i = 0; i < 3; ++i) reply.Integer(i);
    return;
  }
  if (EqualsIgnoreCase(type, "map")) {
    reply.Map(3);
    for (int i = 0; i < 3; ++i) {
      reply.Integer(i);
      reply.Bool(i == 1);
    }
    return;
  }
  reply.Error(
      "ERR Wrong protocol type name. Please use one of the following: "
      "string|integer|double|null|array|set|map|verbatim|true|false");
}

void SetActiveExpire(SessionCall& call) {
  call.node.maintenance.SetActiveExpiry(
      std::strtol(std::string(call.args[2]).c_str(), nullptr, 10) != 0);
  call.reply.Ok();
}

void ForceTiering(SessionCall& call) {
  const bool forces = EqualsIgnoreCase(call.args[2], "force");
  if (!forces && !EqualsIgnoreCase(call.args[2], "auto")) return call.reply.Error(kSyntaxError);
  if (call.node.settings().tiering == TieringMode::kNo)
    return call.reply.Error("ERR tiering is off");
  call.node.maintenance.ForceTiering(forces,
                                     [answer = call.session.Defer()] { answer("+OK\r\n"); });
}

void ForceCompression(SessionCall& call) {
  const bool forces = EqualsIgnoreCase(call.args[2], "force");
  if (!forces && !EqualsIgnoreCase(call.args[2], "auto")) return call.reply.Error(kSyntaxError);
  if (call.node.settings().compression_in_effect() == CompressionMode::kNo)
    return call.reply.Error("ERR compression is off");
  call.node.maintenance.ForceCompression(forces);
  call.reply.Ok();
}

bool MayDebug(const SessionCall& call) {
  const EnableDebugCommand enabled = call.node.settings().enable_debug_command;
  if (enabled != EnableDebugCommand::kLocal) return enabled == EnableDebugCommand::kYes;
  const std::string& address = call.session.origin.address;
  return call.session.origin.unix_socket || address.starts_with("127.") ||
         address.starts_with("[::1]") || address.starts_with("::1:");
}

void DebugHelp(SessionCall& call) {
  static constexpr std::string_view kLines[] = {
      "DEBUG <subcommand>, one of:",
      "DIGEST",
      "    Hashes all keys and values.",
      "DIGEST-VALUE <key> [<key> ...]",
      "    Hashes the value of each key.",
      "ERROR <text>",
      "    Answers with the text as an error.",
      "HELP",
      "    Lists the subcommands.",
      "OBJECT <key>",
      "    Describes how a value is stored.",
      "PROTOCOL (string|integer|double|null|array|set|map|verbatim|true|false)",
      "    Answers with a sample of that RESP type.",
      "SET-ACTIVE-EXPIRE (0|1)",
      "    Turns the background search for expired keys off or on.",
      "SLEEP <seconds>",
      "    Blocks this connection's thread.",
      "COMPRESSION (FORCE|AUTO)",
      "    Compresses this node's values after each command, or only when they are idle.",
      "TIERING (FORCE|AUTO)",
      "    Moves this node's values to disk now and from now on, or only as memory requires.",
  };
  ReplyLines(call.reply, kLines);
}

}  // namespace

void DescribeObject(Call& call) {
  const storage::Item* item = call.Find(call.args[1]);
  if (item == nullptr) return call.reply.Error(kNoSuchKey);
  if (!call.MayUse(storage::RecordMemoryOf(*item).to_encode)) return;
  const std::unique_ptr<storage::ValueView> view = storage::OpenView(*item);
  size_t size = 0;
  std::string piece;
  for (bool ended = false; !ended; piece.clear()) {
    ended = view->Read(base::kUnreservedBytes, piece);
    size += piece.size();
  }
  const storage::AccessClock* clock = call.keyspace().access_clock();
  const int64_t idle_s = clock == nullptr ? 0 : clock->IdleSeconds(item->access());
  char address[24];
  std::snprintf(address, sizeof address, "%p", static_cast<const void*>(item));
  call.reply.Simple(
      "Value at:" + std::string(address) + " refcount:1 encoding:" + item->encoding() +
      " serializedlength:" + std::to_string(size) + " lru:" + std::to_string(item->access()) +
      " lru_seconds_idle:" + std::to_string(idle_s));
}

void Debug(SessionCall& call) {
  if (!MayDebug(call)) {
    return call.reply.Error(
        "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", "
        "you "
        "can run it from a local connection, otherwise you need to set this option in the "
        "configuration file, and then restart the server.");
  }
  const std::string_view name = call.args[1];
  const size_t count = call.args.size();
  if (EqualsIgnoreCase(name, "sleep") && count == 3) return Sleep(call);
  if (EqualsIgnoreCase(name, "digest") && count == 2) return DebugDigest(call);
  if (EqualsIgnoreCase(name, "digest-value")) return DebugDigestValue(call);
  if (EqualsIgnoreCase(name, "error") && count == 3) return call.reply.Error(call.args[2]);
  if (EqualsIgnoreCase(name, "object") && count == 3) {
    return AskKey(call, kDescribeObject, call.args[2], call.session.DeferOutcome());
  }
  if (EqualsIgnoreCase(name, "set-active-expire") && count == 3) return SetActiveExpire(call);
  if (EqualsIgnoreCase(name, "compression") && count == 3) return ForceCompression(call);
  if (EqualsIgnoreCase(name, "tiering") && count == 3) return ForceTiering(call);
  if (EqualsIgnoreCase(name, "protocol") && count == 3) return Protocol(call);
  if (EqualsIgnoreCase(name, "help") && count == 2) return DebugHelp(call);
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(name.substr(0, 128)) + "'. Try DEBUG HELP.");
}

}  // namespace server::commands
