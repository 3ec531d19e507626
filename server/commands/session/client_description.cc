#include "server/commands/session/client_description.h"

#include <algorithm>

#include "server/call/numbers.h"

namespace server::commands {
namespace {

void Field(std::string& out, std::string_view name, std::string_view value) {
  if (!out.empty() && out.back() != '\n') out += ' ';
  out += name;
  out += '=';
  out += value;
}

void Field(std::string& out, std::string_view name, int64_t value) {
  Field(out, name, Decimal(value).view());
}

int64_t SecondsSince(int64_t then_ms, int64_t now_ms) {
  return std::max<int64_t>(now_ms - then_ms, 0) / 1000;
}

}  // namespace

std::string FlagLetters(const Session& session) {
  std::string flags;
  if (session.modes.monitors) flags += 'O';
  if (session.is_replica()) flags += 'S';
  if (session.subscriptions.any()) flags += 'P';
  if (session.multi.open) flags += 'x';
  const bool waits_for_keys = session.key_wait && session.key_wait->waits.load();
  if (waits_for_keys || session.activity().postponed) flags += 'b';
  if (session.tracking.tracker) flags += 't';
  if (session.tracking.redirect_is_broken) flags += 'R';
  if (session.tracking.tracker && !session.tracking.tracker->prefixes.empty()) flags += 'B';
  if (session.multi.watch && session.multi.watch->dirty.load(std::memory_order_relaxed))
    flags += 'd';
  if (session.activity().closing) flags += 'c';
  if (session.origin.unix_socket) flags += 'U';
  if (session.modes.readonly) flags += 'r';
  if (session.modes.no_evict) flags += 'e';
  if (session.modes.no_touch) flags += 'T';
  if (flags.empty()) flags += 'N';
  return flags;
}

void DescribeClient(const Session& session, int64_t now_ms, std::string& out) {
  const auto input_bytes = static_cast<int64_t>(session.activity().input_bytes);
  const auto output_bytes = static_cast<int64_t>(session.activity().output_bytes);
  const auto queued_bytes = static_cast<int64_t>(session.multi.queued_bytes);
  const auto queued = static_cast<int64_t>(session.multi.queued.size());
  Field(out, "id", static_cast<int64_t>(session.id));
  Field(out, "addr", session.origin.address);
  Field(out, "laddr", session.origin.local_address);
  Field(out, "fd", session.origin.file_descriptor);
  Field(out, "name", session.info.name);
  Field(out, "age", SecondsSince(session.info.created_ms, now_ms));
  Field(out, "idle", SecondsSince(session.info.last_active_ms, now_ms));
  Field(out, "flags", FlagLetters(session));
  if (session.modes.redirects) Field(out, "capa", "r");
  Field(out, "db", session.database);
  const auto count = [&session](ChannelKind kind) {
    return static_cast<int64_t>(session.subscriptions.of(kind).size());
  };
  Field(out, "sub", count(ChannelKind::kPlain));
  Field(out, "psub", count(ChannelKind::kPattern));
  Field(out, "ssub", count(ChannelKind::kSharded));
  Field(out, "multi", session.multi.open ? queued : -1);
  Field(out, "watch", std::ssize(session.multi.watched));
  Field(out, "qbuf", input_bytes);
  Field(out, "qbuf-free", 0);
  Field(out, "argv-mem", 0);
  Field(out, "multi-mem", queued_bytes);
  Field(out, "rbs", 0);
  Field(out, "rbp", 0);
  Field(out, "obl", 0);
  Field(out, "oll", output_bytes > 0 ? 1 : 0);
  Field(out, "omem", output_bytes);
  Field(out, "omem-shared", 0);
  Field(out, "omem-unshared", output_bytes);
  Field(out, "tot-mem",
        static_cast<int64_t>(sizeof session) + input_bytes + output_bytes + queued_bytes);
  Field(out, "events", output_bytes > 0 ? "rw" : "r");
  Field(out, "cmd",
        session.info.last_command != nullptr ? session.info.last_command->name : "NULL");
  Field(out, "user", session.login.user);
  Field(out, "redir",
        session.tracking.tracker ? static_cast<int64_t>(session.tracking.redirects_to) : -1);
  Field(out, "resp", session.resp_version);
  Field(out, "lib-name", session.info.library_name);
  Field(out, "lib-ver", session.info.library_version);
  Field(out, "io-thread", session.address.shard);
  Field(out, "tot-net-in", session.info.received_bytes);
  Field(out, "tot-net-out", session.info.sent_bytes);
  Field(out, "tot-cmds", session.info.commands);
  Field(out, "read-events", session.info.reads);
  Field(out, "avg-pipeline-len-sum", session.info.commands);
  Field(out, "avg-pipeline-len-cnt", session.info.reads);
}

}  // namespace server::commands
