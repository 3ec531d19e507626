#include "tools/administration/keys.h"

#include <string>
#include <vector>

#include "base/json.h"
#include "tools/administration/frame/text.h"
#include "tools/administration/session.h"

namespace administration {
namespace {

constexpr uint64_t kStepPatienceMs = 40'000;  // The server gives up after 30 s.
constexpr uint64_t kLostMsMax = 60'000;

struct Walk {
  std::string subcommand;  // Of KEYSPACE.
  std::string doing;
  std::vector<std::string> options = {};
};

Result<client::Reply> CallInDatabase(Session& session, int64_t database,
                                     const std::vector<std::string>& command) {
  if (database != 0) {  // Each time, because the connection may be a new one.
    Result<client::Reply> selected =
        session.Call({"SELECT", std::to_string(database)}, kStepPatienceMs);
    if (!selected) return selected;
  }
  return session.Call(command, kStepPatienceMs);
}

// A step may be repeated, so the walk goes on after a failover or through another node.
bool MayPass(const Failure& failure) {
  const std::string_view message = failure.message;
  return failure.kind != Failure::Kind::kFailed || message.starts_with("LOADING") ||
         message.starts_with("CLUSTERDOWN") || message.starts_with("TRYAGAIN") ||
         message.starts_with("UNCERTAIN");
}

struct Covered {
  uint64_t keys = 0;
  bool is_exact = true;  // False if the reply to a step was lost.
};

Result<Covered> RunWalk(Context& context, Session& session, int64_t database, const Walk& walk) {
  ProgressBar bar(context.terminal);
  std::vector<std::string> command = {"KEYSPACE", walk.subcommand, "0",
                                      context.arguments.operands[0]};
  command.append_range(walk.options);
  Covered covered;
  bool is_connected = true;
  for (uint64_t answered_ms = base::ReadAwakeMs();;) {
    // A new connection may lead to another cluster, which Refresh refuses.
    const Result<Field> same = is_connected ? Result<Field>(Field(nullptr)) : session.Refresh();
    const Result<client::Reply> reply =
        same ? CallInDatabase(session, database, command) : std::unexpected(same.error());
    is_connected = same && (reply || reply.error().kind == Failure::Kind::kFailed);
    covered.is_exact = covered.is_exact && reply.has_value();
    if (!reply && MayPass(reply.error()) && base::ReadAwakeMs() - answered_ms < kLostMsMax) {
      SleepMs(500);
      continue;
    }
    if (!reply) {
      return Fail(walk.doing + " has stopped after " + Count(covered.keys) +
                      " keys: " + reply.error().message,
                  reply.error().kind);
    }
    answered_ms = base::ReadAwakeMs();
    const Field step(&*reply);
    covered.keys += step["keys"].number();
    command[2] = step["cursor"].text();
    if (command[2] == "0") return covered;
    const double share = step["progress"].real();
    bar.Show(walk.doing, static_cast<uint64_t>(share * 100), 100, Count(covered.keys) + " keys");
  }
}

struct PatternChange {
  Walk walk;
  std::string verb;
  std::string done;
  std::string ending = {};  // Of the question and of the result.
};

Status ChangePattern(Context& context, const PatternChange& change) {
  const Result<int64_t> database = context.arguments.Number("db", 0, INT32_MAX, 0);
  if (!database) return std::unexpected(database.error());
  Session session(context);
  // Only a new connection needs the status, which the user of one team often may not read.
  const Result<Field> status = session.Refresh();
  if (!status && !status.error().message.starts_with("NOPERM"))
    return std::unexpected(status.error());
  const Result<Covered> found = RunWalk(context, session, *database, {"COUNT", "Counting"});
  if (!found) return std::unexpected(found.error());
  const auto describe = [&](uint64_t keys) {
    return Count(keys) + (keys == 1 ? " key of " : " keys of ") + context.arguments.operands[0] +
           " in database " + std::to_string(*database);
  };
  const bool changes = found->keys != 0 && !context.arguments.Has("dry-run");
  Result<Covered> covered = found;
  if (changes) {
    const std::string question = change.verb + " " + describe(found->keys) + change.ending + "?";
    if (Status confirmed = context.terminal.Confirm(question); !confirmed) return confirmed;
    covered = RunWalk(context, session, *database, change.walk);
    if (!covered) return std::unexpected(covered.error());
  }
  const auto [keys, is_exact] = *covered;
  const std::string message =
      changes ? change.done + (is_exact ? " " : " at least ") + describe(keys) + change.ending + "."
              : "Found " + describe(keys) + " that this user may change. Nothing was changed.";
  context.terminal.PrintJson({{"finished", true}, {"message", message}, {"keys", keys}});
  context.terminal.Print(Printable(message) + "\n");
  return {};
}

Status DeleteKeys(Context& context) {
  return ChangePattern(context, {{"DELETE", "Deleting"}, "Delete", "Deleted"});
}

Status ExpireKeys(Context& context) {
  const Result<int64_t> seconds = NumberIn("The time", context.arguments.operands[1], 1, INT32_MAX);
  if (!seconds) return std::unexpected(seconds.error());
  return ChangePattern(context,
                       {{"EXPIRE", "Setting deadlines", {std::to_string(*seconds)}},
                        "Make",
                        "Made",
                        " expire within " + Duration(static_cast<uint64_t>(*seconds) * 1000)});
}

constexpr Option kPatternOptions[] = {{"db", "N", "the database (default 0)"},
                                      {"dry-run", "", "only count the keys"}};

constexpr Subcommand kKeyCommands[] = {
    {"delete-keys", "PATTERN", 1, 1, "Delete all keys of a pattern",
     "It counts them first, and asks. Ctrl-C stops it, and the deleted keys stay deleted.",
     kPatternOptions, DeleteKeys},
    {"expire-keys", "PATTERN SECONDS", 2, 2, "Make all keys of a pattern expire within a time",
     "It counts them first, and asks. Ctrl-C stops it. An earlier deadline stays.", kPatternOptions,
     ExpireKeys},
};

}  // namespace

std::span<const Subcommand> KeyCommands() { return kKeyCommands; }

}  // namespace administration
