#include "server/api/audit_trail.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "server/commands/observing/auditing.h"

namespace server {
namespace {

AuditEntry Ran(uint64_t time_ms, const std::string& command, uint64_t kind = AuditEntry::kCommand) {
  return {.time_ms = time_ms,
          .kind = kind,
          .user = "ada",
          .client = "10.0.0.1:" + std::to_string(time_ms),
          .command = command,
          .outcome = "ok",
          .last_ms = time_ms};
}

std::string Listed(const AuditTrail& trail) {
  std::string text;
  for (const AuditEntry& entry : trail.NewestFirst())
    text += entry.command + "*" + std::to_string(entry.count) + "=" + entry.outcome + " ";
  return text;
}

std::string TextOf(const std::vector<std::string_view>& args) {
  return commands::AuditedText(*CommandOf(args), args);
}

TEST_CASE("audit: a command repeats only the last one, and only within a minute") {
  AuditTrail trail;
  for (const auto& [time_ms, command] :
       {std::pair(1, "a"), {2, "a"}, {3, "b"}, {4, "a"}, {60'003, "a"}, {60'004, "a"}})
    trail.Add(Ran(static_cast<uint64_t>(time_ms), command));
  CHECK(Listed(trail) == "a*1=ok a*2=ok b*1=ok a*2=ok ");
  CHECK(trail.NewestFirst()[1].last_ms == 60'003);
}

TEST_CASE("audit: two walks that take turns make two entries") {
  AuditTrail trail;
  for (uint64_t time_ms = 1; time_ms <= 6; ++time_ms)
    trail.Add(Ran(time_ms, time_ms % 2 == 0 ? "KEYSPACE DELETE a" : "KEYSPACE DELETE b"));
  CHECK(Listed(trail) == "KEYSPACE DELETE a*3=ok KEYSPACE DELETE b*3=ok ");
}

TEST_CASE("audit: refusals displace no command, and both are bounded") {
  AuditTrail trail;
  trail.Add(Ran(1, "FLUSHALL", AuditEntry::kFlush));
  for (uint64_t i = 2; i < 3000; ++i) trail.Add(Ran(i, std::to_string(i), AuditEntry::kRefusal));
  CHECK(trail.NewestFirst().size() == AuditTrail::kCommandsMax + 1);
  CHECK(trail.NewestFirst().back().command == "FLUSHALL");
  for (uint64_t i = 3000; i < 6000; ++i) trail.Add(Ran(i, std::to_string(i)));
  const std::vector<AuditEntry> for_log = trail.TakeChanged();
  CHECK(for_log.size() == 3001 + AuditTrail::kCommandsMax);
  CHECK(for_log.front().command == "FLUSHALL");
  CHECK(trail.NewestFirst().size() == 2 * AuditTrail::kCommandsMax);
  trail.Add(Ran(5, "after the clock was set back"));
  CHECK(trail.TakeChanged().size() == 1);
}

TEST_CASE("audit: a long command is listed while it runs, and its outcome reaches other nodes") {
  AuditTrail trail;
  AuditTrail other;
  AuditEntry entry = Ran(10, "drain");
  entry.outcome = AuditEntry::kUnknown;
  entry = trail.Begin(entry);
  trail.ListRunning(10);
  CHECK(Listed(trail).empty());
  trail.ListRunning(11);
  const std::vector<AuditEntry> running = trail.TakeChanged();
  other.Merge(running);
  CHECK(Listed(other) == "drain*1=unknown ");
  entry.outcome = "ERR";
  trail.End(entry);
  other.Merge(trail.TakeChanged());
  other.Merge(running);
  CHECK(Listed(other) == "drain*1=ERR ");
  CHECK(other.TakeChanged().empty());  // They are not its own.
}

TEST_CASE("audit: the text of a command has no secret and no value") {
  CHECK(TextOf({"acl", "setuser", "ada", "on", ">secret", "#abc", "secret", "~a:*", "+@read"}) ==
        "ACL SETUSER ada on (redacted) (redacted) (redacted) ~a:* +@read");
  CHECK(TextOf({"acl", "setuser", ">secret", "~* >secret"}) == "ACL SETUSER (redacted) (redacted)");
  CHECK(TextOf({"acl", "setuser", "ada on >secret"}) == "ACL SETUSER (redacted)");
  CHECK(TextOf({"config", "set", "maxmemory", "1gb", "RequirePass", "secret"}) ==
        "CONFIG SET maxmemory 1gb RequirePass (redacted)");
  CHECK(TextOf({"config", "set", "requirepas", "secret"}) == "CONFIG SET (redacted) (redacted)");
  CHECK(TextOf({"config", "setnode", "a:1", "masterauth", "secret"}) ==
        "CONFIG SETNODE a:1 masterauth (redacted)");
  CHECK(TextOf({"function", "load", "#!lua name=lib\nsecret"}) ==
        "FUNCTION LOAD \"#!lua name=lib\"");
  CHECK(TextOf({"function", "restore", "secret", "flush"}) == "FUNCTION RESTORE (redacted) flush");
  CHECK(TextOf({"keyspace", "delete", "123", "a\n*"}) == "KEYSPACE DELETE \"a\\n*\"");
  const std::string huge(1 << 20, 'x');
  CHECK(TextOf({"client", "kill", huge, huge, huge, huge}).size() < 300);
}

TEST_CASE("audit: a script cannot run an audited command of the session unrecorded") {
  const auto check = [](const Command& command) {
    CAPTURE(command.name);
    if (IsAudited(command) && command.session != nullptr)
      CHECK(command.Has(kNoScript | kNeedsLoop));
  };
  for (const Command* command : PublicCommands()) {
    check(*command);
    for (const Command& subcommand : command->subcommands) check(subcommand);
  }
}

}  // namespace
}  // namespace server
