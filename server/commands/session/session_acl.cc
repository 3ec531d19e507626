#include "server/commands/session/session_acl.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/system_random.h"
#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/call/access.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

constexpr int64_t kPasswordBits = 256;
constexpr int64_t kPasswordBitsMax = 4096;
constexpr std::string_view kNoFile =
    "ERR This Redis instance is not configured to use an ACL file. You may want to specify users "
    "via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis "
    "configuration file set) in order to store users in the Redis configuration.";

// For subcommands with at most one argument.
bool HasTooMany(SessionCall& call) {
  if (call.args.size() <= 3) return false;
  ReplySubcommandSyntaxError(call);
  return true;
}

void ReplyPermissions(resp::Writer& reply, const acl::Selector& selector) {
  reply.Bulk("commands");
  reply.Bulk(selector.CommandsText());
  reply.Bulk("keys");
  reply.Bulk(selector.KeysText());
  reply.Bulk("channels");
  reply.Bulk(selector.ChannelsText());
}

constexpr int64_t kShown = 10;

std::string_view NameOf(acl::Denied reason) {
  switch (reason) {
    case acl::Denied::kCommand:
      return "command";
    case acl::Denied::kKey:
      return "key";
    case acl::Denied::kAuth:
      return "auth";
    case acl::Denied::kChannel:
      return "channel";
    case acl::Denied::kNo:
      break;
  }
  return "unknown";
}

void Reply(resp::Writer& reply, const acl::Denial& denial, int64_t now_ms) {
  reply.Map(10);
  reply.Bulk("count");
  reply.Integer(denial.count);
  reply.Bulk("reason");
  reply.Bulk(NameOf(denial.reason));
  reply.Bulk("context");
  reply.Bulk(denial.context);
  reply.Bulk("object");
  reply.Bulk(denial.object);
  reply.Bulk("username");
  reply.Bulk(denial.user);
  reply.Bulk("age-seconds");
  reply.Double(static_cast<double>(now_ms - denial.at_ms) / 1000);
  reply.Bulk("client-info");
  reply.Bulk(denial.client);
  reply.Bulk("entry-id");
  reply.Integer(denial.id);
  reply.Bulk("timestamp-created");
  reply.Integer(denial.first_at_ms);
  reply.Bulk("timestamp-last-updated");
  reply.Integer(denial.at_ms);
}

// Estimates the memory that rules take in a user.
size_t ParsedBytes(std::string_view rules) {
  constexpr size_t kRuleBytes = 96;
  const auto count = [rules](char c) { return static_cast<size_t>(std::ranges::count(rules, c)); };
  return rules.size() + (count(' ') + 1) * kRuleBytes + count('(') * 2 * sizeof(acl::Selector);
}

}  // namespace

void AclWhoAmI(SessionCall& call) { call.reply.Bulk(call.session.login.user); }

void AclUsers(SessionCall& call) {
  const auto& all = call.node.state.users->all();
  call.reply.Array(all.size());
  for (const auto& [name, user] : all) call.reply.Bulk(name);
}

void AclList(SessionCall& call) {
  const auto& all = call.node.state.users->all();
  call.reply.Array(all.size());
  for (const auto& [name, user] : all) call.reply.Bulk("user " + name + " " + user->Text());
}

void AclGetUser(SessionCall& call) {
  const acl::UserPtr user = call.node.state.users->Find(call.args[2]);
  if (user == nullptr) return call.reply.Null();
  resp::Writer& reply = call.reply;
  reply.Map(6);
  reply.Bulk("flags");
  const std::vector<std::string_view> flags = user->Flags();
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Bulk(flag);
  reply.Bulk("passwords");
  const std::vector<std::string> hashes = user->PasswordHashes();
  reply.Array(hashes.size());
  for (const std::string& hash : hashes) reply.Bulk(hash);
  ReplyPermissions(reply, user->selectors().front());
  reply.Bulk("selectors");
  reply.Array(user->selectors().size() - 1);
  for (size_t i = 1; i < user->selectors().size(); ++i) {
    reply.Map(3);
    ReplyPermissions(reply, user->selectors()[i]);
  }
}

void AclSetUser(SessionCall& call) {
  constexpr size_t kUserOverheadBytes = 256;
  const acl::Users& known = *call.node.state.users;
  size_t bytes = 0;
  for (const std::string_view word : call.args) bytes += ParsedBytes(word);
  for (const auto& [name, user] : known.all())
    bytes += name.size() + ParsedBytes(user->Text()) + kUserOverheadBytes;
  // It is always possible to take rights away.
  const auto revokes = [](std::string_view rule) {
    return rule.find_first_of("-<!") == 0 || EqualsIgnoreCase(rule, "off") ||
           EqualsIgnoreCase(rule.substr(0, 5), "reset");
  };
  const bool only_revokes =
      known.Find(call.args[2]) != nullptr && std::ranges::all_of(call.args.subspan(3), revokes);
  if (!only_revokes && !MayKeep(call, bytes)) return;
  std::vector<std::string> words(call.args.begin() + 2, call.args.end());
  call.node.users.Change(
      [words = std::move(words)](acl::Users& users) {
        const std::vector<std::string_view> views(words.begin(), words.end());
        const std::string error = users.Set(views[0], std::span(views).subspan(1));
        return error.empty() ? error : "ERR " + error;
      },
      AnswerOkOrError(call.session.Defer()));
}

void AclDelUser(SessionCall& call) {
  std::vector<std::string> names(call.args.begin() + 2, call.args.end());
  auto deleted = std::make_shared<int64_t>(0);
  call.node.users.Change(
      [names = std::move(names), deleted](acl::Users& users) -> std::string {
        *deleted = 0;
        for (const std::string& name : names) {
          if (name == acl::kDefaultUser) return "ERR The 'default' user cannot be removed";
        }
        for (const std::string& name : names) *deleted += users.Delete(name);
        return {};
      },
      [answer = call.session.Defer(), deleted](const std::string& error) {
        answer(error.empty() ? IntegerReply(*deleted) : ErrorReply(error));
      });
}

void AclCat(SessionCall& call) {
  if (HasTooMany(call)) return;
  const bool of_category = call.args.size() == 3;
  const acl::Catalogue& catalogue = *call.node.state.users->commands();
  const auto category = of_category ? catalogue.CategoryBit(call.args[2]) : std::nullopt;
  if (of_category && !category) {
    return call.reply.Error("ERR Unknown category '" + std::string(call.args[2].substr(0, 128)) +
                            "'");
  }
  std::vector<std::string_view> names;
  if (!of_category) names.assign(catalogue.categories().begin(), catalogue.categories().end());
  for (const acl::CommandEntry& entry : catalogue.commands()) {
    if (of_category && (entry.categories & *category) != 0) names.push_back(entry.name);
  }
  call.reply.Array(names.size());
  for (const std::string_view name : names) call.reply.Bulk(name);
}

void AclGenPass(SessionCall& call) {
  if (HasTooMany(call)) return;
  const auto bits = call.args.size() == 3 ? ParseInteger(call.args[2]) : kPasswordBits;
  if (!bits) return call.reply.Error(kNotAnInteger);
  if (*bits <= 0 || *bits > kPasswordBitsMax) {
    return call.reply.Error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to " +
        std::to_string(kPasswordBitsMax));
  }
  std::string password;
  for (int64_t digit = 0; digit < (*bits + 3) / 4; ++digit) {
    password += "0123456789abcdef"[base::RandomBits() & 15];
  }
  call.reply.Bulk(password);
}

void AclLoad(SessionCall& call) {
  if (call.node.settings().aclfile.empty()) return call.reply.Error(kNoFile);
  call.node.users.Load(AnswerOkOrError(call.session.Defer()));
}

void AclSave(SessionCall& call) {
  if (call.node.settings().aclfile.empty()) return call.reply.Error(kNoFile);
  call.node.users.Save(AnswerOkOrError(call.session.Defer()));
}

void AclDryRun(SessionCall& call) {
  const auto given = call.args.subspan(3);
  const acl::UserPtr user = call.node.state.users->Find(call.args[2]);
  if (user == nullptr) {
    return call.reply.Error("ERR User '" + Excerpt(call.args[2]) + "' not found");
  }
  const Command* const row = call.node.state.command_names.Resolve(given);
  if (row == nullptr) {
    return call.reply.Error("ERR Command '" + Excerpt(given[0]) + "' not found");
  }
  if (!ArityFits(*row, given.size())) {
    return call.reply.Error("ERR wrong number of arguments for '" + std::string(row->name) +
                            "' command");
  }
  const acl::Verdict verdict = CheckAccess(*user, *row, given);
  if (verdict.denied == acl::Denied::kNo) return call.reply.Ok();
  call.reply.Bulk(DryRunText(verdict, *row, given, *user));
}

void AclLog(SessionCall& call) {
  if (call.args.size() > 3) return ReplySubcommandSyntaxError(call);
  if (call.args.size() == 3 && EqualsIgnoreCase(call.args[2], "reset")) {
    call.node.users.ForgetDenials();
    return call.reply.Ok();
  }
  const auto count = call.args.size() == 3 ? ParseInteger(call.args[2]) : kShown;
  if (!count) return call.reply.Error(kNotAnInteger);
  call.node.users.Denials([count = static_cast<size_t>(std::max<int64_t>(*count, 0)),
                           now_ms = call.node.wall_ms(), version = call.reply.version(),
                           answer = call.session.Defer()](const std::deque<acl::Denial>& all) {
    std::string text;
    resp::Writer reply(text, version);
    const size_t shown = std::min(count, all.size());
    reply.Array(shown);
    for (size_t i = 0; i < shown; ++i) Reply(reply, all[i], now_ms);
    answer(std::move(text));
  });
}

}  // namespace server::commands
