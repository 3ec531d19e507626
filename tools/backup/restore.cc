// The command restore. It keeps no state: a repeated run recognises the keys of the first.
#include <poll.h>

#include <algorithm>
#include <cstdlib>

#include "base/clock.h"
#include "base/json.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/key_transfer.h"
#include "tools/backup/restore_checks.h"
#include "tools/backup/setup.h"
#include "tools/backup/source_file.h"
#include "tools/backup/subcommands.h"
#include "tools/copier/indexes.h"

namespace backup {
namespace {

using administration::Count;

struct RestoreReport {
  uint64_t keys = 0;
  uint64_t expired = 0;
  uint64_t indexes = 0;
  uint64_t users = 0;
  uint64_t settings = 0;
  std::vector<std::string> notes;
};

uint64_t CountIndexes(const server::DefiningCommands& commands) {
  return static_cast<uint64_t>(std::ranges::count_if(commands, copier::DefinesIndex));
}

// Synonyms only add to their index.
bool TakesName(const client::Words& command) {
  return copier::DefinesIndex(command) || copier::DefinesAlias(command);
}

class Restoration {
 public:
  Restoration(administration::Context& context, const SourceFile& source, copier::Target& target)
      : context_(context),
        source_(source),
        target_(target),
        keys_(*source.file, target, context.terminal) {}

  Result<RestoreReport> Run() {
    if (const std::optional<std::string> pattern = context_.arguments.Text("match"))
      return RunForSome(*pattern);
    Status status = PlanSetup();
    if (status) status = PlanIndexes();
    if (status) status = Check();
    if (status) status = context_.arguments.Has("overwrite") ? Empty() : RefuseOtherData();
    if (!status) return std::unexpected(status.error());
    if (status = Load(); !status) {
      return Fail("the restore is incomplete, and can be run again: " + status.error().message);
    }
    RestoreReport report{.keys = result_.equal,
                         .expired = result_.expired,
                         .indexes = CountIndexes(indexes_),
                         .users = users_.commands.size() + users_.equal,
                         .settings = settings_.commands.size() + settings_.equal,
                         .notes = users_.notes};
    report.notes.insert(report.notes.end(), settings_.notes.begin(), settings_.notes.end());
    if (!users_.commands.empty() || !settings_.commands.empty()) {
      report.notes.emplace_back(
          "A single server forgets users and settings at a restart, and a cluster that does not "
          "forward forgets settings. CONFIG REWRITE keeps them; with an aclfile, also ACL SAVE.");
    }
    return report;
  }

 private:
  Result<RestoreReport> RunForSome(const std::string& pattern) {
    keys_.set_pattern(pattern);
    if (const Status status = keys_.Load(); !status) return std::unexpected(status.error());
    const Result<Comparison> found = keys_.Compare();
    if (!found) return std::unexpected(found.error());
    const uint64_t changed = found->missing + found->different + found->untagged;
    RestoreReport report{.keys = found->equal + changed, .expired = found->expired, .notes = {}};
    if (report.keys + report.expired == 0) return Fail("no key of the backup matches " + pattern);
    if (changed != 0) {
      report.notes.push_back("Keys that clients have changed or the target has evicted since: " +
                             Count(changed) + ", first " + found->example + ".");
    }
    return report;
  }

  Result<std::vector<client::Reply>> Everywhere(const client::Words& words) {
    auto replies = target_.Broadcast(words);
    if (replies) return std::move(*replies);
    return Fail(words[0] + " " + words[1] + " failed: " + replies.error().what);
  }

  Status PlanSetup() {
    if (auto values = Everywhere({"CONFIG", "GET", "*"})) present_settings_ = std::move(*values);
    if (!context_.arguments.Has("no-settings"))
      settings_ = PlanSettings(source_.fields, present_settings_);
    if (context_.arguments.Has("no-users") ||
        std::ranges::count(source_.fields, kUserField, &Fields::value_type::first) == 0)
      return {};
    const auto lists = Everywhere({"ACL", "LIST"});
    if (!lists) return Fail(lists.error().message + ". To restore no users, use --no-users.");
    const std::string& own = context_.connector.url().user;
    const Result<client::Reply> setup = AskIfKnown({"OVERVIEW", "SETUP"});
    if (!setup) return std::unexpected(setup.error());
    users_ = PlanUsers(source_.fields, {.own = own.empty() ? "default" : own,
                                        .lists = *lists,
                                        .configured = setup->Get("configured-users")});
    return {};
  }

  // Returns a null reply if the target lacks or denies the command.
  Result<client::Reply> AskIfKnown(const client::Words& words) {
    auto reply = target_.RunOnAny(words);
    if (reply) return std::move(*reply);
    if (reply.error().code == client::Code::kRefused) return client::Reply();
    return Fail(words[0] + " " + words[1] + " failed: " + reply.error().what);
  }

  // The value that the target will have once the backup's settings are restored.
  std::string ComingSetting(const std::string& name) const {
    for (const client::Words& command : settings_.commands) {
      if (command.size() == 4 && command[1] == "SET" && command[2] == name) return command[3];
    }
    return present_settings_.empty() ? "" : present_settings_[0].Get(name).text;
  }

  bool WillCompress() const {
    const std::string mode = ComingSetting("compression");
    return mode == "yes" || (mode == "auto" && ComingSetting("tiering") == "no" &&
                             ComingSetting("maxmemory-policy") != "noeviction");
  }

  // Finds what would stop the restore halfway.
  Status Check() {
    if (const auto selected = target_.UseDatabase(source_.last_database); !selected)
      return Fail(selected.error().what);
    const auto memory = Everywhere({"INFO", "memory"});
    if (!memory) return std::unexpected(memory.error());
    const bool in_pieces = source_.largest_unstaged_bytes < source_.largest_value_bytes &&
                           target_.TakesPieces(source_.last_key);
    Status status = CheckValueSizes(source_, in_pieces, present_settings_, *memory);
    if (status && !context_.arguments.Has("no-memory-check")) {
      const Result<client::Reply> overview = AskIfKnown({"OVERVIEW", "STATUS", "BRIEF"});
      if (!overview) return std::unexpected(overview.error());
      status = CheckMemory(source_, *overview, WillCompress());
    }
    if (status) status = CheckLibraries(source_.libraries);
    if (status) status = CheckUsers(users_);
    if (status) status = CheckSettings(settings_);
    if (!status) return status;
    auto node = context_.connector.Connect();
    if (!node) return std::unexpected(node.error());
    return CheckRights(*node, SampleCommands());
  }

  // The kinds of commands that follow the first change.
  std::vector<client::Words> SampleCommands() const {
    const bool overwrites = context_.arguments.Has("overwrite");
    std::vector<client::Words> commands(indexes_.begin(), indexes_.end());
    if (overwrites) commands.push_back({"FUNCTION", "FLUSH"});
    if (!source_.libraries.empty()) commands.push_back({"FUNCTION", "LOAD", ""});
    for (const SetupPlan* plan : {&users_, &settings_}) {
      if (!plan->commands.empty()) commands.push_back(plan->commands.front());
    }
    if (source_.keys == 0) return commands;
    // A user who deletes all keys must be able to write any.
    const std::string key = overwrites ? "(any key)" : source_.last_key;
    commands.push_back({"RESTORE", key, "0", ""});
    commands.push_back({"DUMP", key});
    commands.push_back({"PEXPIRETIME", key});
    if (!source_.has_tags) return commands;
    commands.push_back({"CACHE.TAG", key, "tag"});
    commands.push_back({"CACHE.TAGS", key});
    return commands;
  }

  Status PlanIndexes() {
    if (!context_.arguments.Has("no-indexes")) indexes_ = source_.definitions;
    if (indexes_.empty()) return {};
    const auto present = copier::ListDefinitions(target_);
    if (!present) {
      return Fail("FT._LIST DEFINITIONS failed: " + present.error().what +
                  ". To restore no search indexes, use --no-indexes.");
    }
    if (context_.arguments.Has("overwrite")) return {};
    for (const client::Words& wanted : indexes_) {
      const auto conflicts = [&](const client::Words& other) {
        return other.size() > 1 && other[1] == wanted[1] && other != wanted && TakesName(other) &&
               TakesName(wanted);
      };
      if (std::ranges::none_of(*present, conflicts)) continue;
      return Fail(
          "the target defines the search index or alias " + wanted[1] +
          " differently. Nothing was changed. Drop it, or use --no-indexes or --overwrite.");
    }
    return {};
  }

  Status DefineIndexes() {
    for (const client::Words& command : indexes_) {
      if (const auto defined = copier::Define(target_, command); !defined)
        return Fail(command[0] + " " + command[1] + " failed: " + defined.error().what);
    }
    return {};
  }

  Result<uint64_t> CountKeys() {
    const auto replies = Everywhere({"INFO", "keyspace"});
    if (!replies) return std::unexpected(replies.error());
    uint64_t count = 0;
    for (const client::Reply& reply : *replies) {
      for (const auto& [database, facts] : client::ParseInfo(reply.text)) {
        if (facts.starts_with("keys=")) count += std::strtoull(facts.c_str() + 5, nullptr, 10);
      }
    }
    return count;
  }

  // Expired keys are counted until the target has collected them, which takes a moment.
  Result<uint64_t> CountKeysBeyond(uint64_t expected) {
    constexpr int kPollMs = 500;
    for (uint64_t before = UINT64_MAX;; poll(nullptr, 0, kPollMs)) {
      const Result<uint64_t> count = CountKeys();
      if (!count) return count;
      if (*count <= expected) return 0;
      if (*count >= before) return *count - expected;
      before = *count;
    }
  }

  Result<uint64_t> CountOtherLibraries() {
    const auto lists = Everywhere({"FUNCTION", "LIST", "WITHCODE"});
    if (!lists) return std::unexpected(lists.error());
    return std::ranges::count_if(lists->front().elements, [this](const client::Reply& library) {
      return std::ranges::count(source_.libraries, library.Get("library_code").text) == 0;
    });
  }

  Status RefuseOtherData() {
    const Result<uint64_t> libraries = CountOtherLibraries();
    if (!libraries) return std::unexpected(libraries.error());
    Result<uint64_t> others = CountKeys();
    if (others && *others > 0) {
      const Result<Comparison> found = keys_.Compare();
      if (!found) return std::unexpected(found.error());
      others = CountKeysBeyond(found->equal + found->untagged);
      if (others) others = std::max(*others, found->different);
    }
    if (!others) return std::unexpected(others.error());
    if (*others == 0 && *libraries == 0) return {};
    return Fail("the target holds data that is not in the backup (keys: " + Count(*others) +
                ", function libraries: " + Count(*libraries) +
                "). Nothing was changed. --overwrite deletes all its keys and functions first.");
  }

  Status Empty() {
    const Result<uint64_t> keys = CountKeys();
    const Result<uint64_t> libraries = keys ? CountOtherLibraries() : keys;
    if (!libraries) return std::unexpected(libraries.error());
    const auto indexes = copier::ListDefinitions(target_);  // It fails on a server without search.
    if (*keys + *libraries > 0 || (indexes && !indexes->empty())) {
      Status confirmed =
          context_.terminal.Confirm("Delete all indexes, all functions and all " + Count(*keys) +
                                    " keys of " + context_.connector.url().address.ToString() +
                                    " and its cluster, and load " + source_.title + "?");
      if (!confirmed) return confirmed;
    }
    return RunAll({{"FLUSHALL", "SYNC"}, {"FUNCTION", "FLUSH"}});
  }

  Status RunAll(const std::vector<client::Words>& commands) {
    for (const client::Words& command : commands) {
      if (const auto replies = Everywhere(command); !replies)
        return std::unexpected(replies.error());
    }
    return {};
  }

  // Most settings come first, because they decide how keys are encoded. Limits on sizes could
  // refuse a large value. The users come last, because they let clients in.
  Status Load() {
    std::vector<client::Words> first;
    std::vector<client::Words> last;
    for (const client::Words& set : settings_.commands)
      (LimitsSizes(set) ? last : first).push_back(set);
    last.insert(last.end(), users_.commands.begin(), users_.commands.end());
    for (const std::string& code : source_.libraries)
      first.push_back({"FUNCTION", "LOAD", "REPLACE", code});
    Status status = RunAll(first);
    if (status) status = keys_.Load();
    if (status) status = Verify();
    if (status) status = DefineIndexes();
    return status ? RunAll(last) : status;
  }

  Status Verify() {
    const Result<Comparison> found = keys_.Compare();
    if (!found) return std::unexpected(found.error());
    result_ = *found;
    if (!found->example.empty()) {
      return Fail("the target differs from the backup (missing keys: " + Count(found->missing) +
                  ", changed keys: " + Count(found->different + found->untagged) + "), first at " +
                  found->example + ". Either the target evicted keys and needs more memory, or " +
                  "clients wrote to it.");
    }
    const Result<uint64_t> others = CountKeysBeyond(result_.equal + result_.expired);
    if (!others) return std::unexpected(others.error());
    if (*others == 0) return {};
    return Fail("the target holds keys that are not in the backup (" + Count(*others) +
                "), so clients have written to it.");
  }

  administration::Context& context_;
  const SourceFile& source_;
  copier::Target& target_;
  KeyTransfer keys_;
  server::DefiningCommands indexes_;
  std::vector<client::Reply> present_settings_;  // Of each master, if CONFIG GET is allowed.
  SetupPlan users_;
  SetupPlan settings_;
  Comparison result_;
};

Result<RestoreReport> RestoreInto(administration::Context& context, const SourceFile& source) {
  // This chooses among the addresses, asks for a password, and explains a failure.
  if (const auto node = context.connector.Connect(); !node) return std::unexpected(node.error());
  auto target = copier::Target::Open(context.connector.url());
  if (!target) return Fail(target.error().what);
  return Restoration(context, source, *target).Run();
}

RestoreReport DescribeSource(const SourceFile& source) {
  RestoreReport report;
  report.keys = source.keys;
  report.indexes = CountIndexes(source.definitions);
  for (const auto& [name, value] : source.fields)
    ++(name == kUserField ? report.users : report.settings);
  return report;
}

}  // namespace

Status Restore(administration::Context& context) {
  const uint64_t started_ms = base::ReadAwakeMs();
  const bool takes_some = context.arguments.Has("match");
  if (takes_some && (context.arguments.Has("overwrite") || context.arguments.Has("check")))
    return Fail("--match excludes --overwrite and --check", administration::Failure::Kind::kUsage);
  const Result<Location> location = LocationOf(context.arguments, "latest");
  if (!location) return std::unexpected(location.error());
  if (context.arguments.Has("output")) {
    for (const std::string option :
         {"match", "overwrite", "check", "no-users", "no-settings", "no-indexes"}) {
      if (context.arguments.Has(option))
        return Fail("--output excludes --" + option, administration::Failure::Kind::kUsage);
    }
    return WriteOutputFile(*location, context);
  }
  const Result<SourceFile> source = OpenSourceFile(*location, context);
  if (!source) return std::unexpected(source.error());
  const bool only_checks = context.arguments.Has("check");
  Result<RestoreReport> report =
      only_checks ? Result<RestoreReport>(DescribeSource(*source)) : RestoreInto(context, *source);
  if (!report) return std::unexpected(report.error());
  report->notes.insert(report->notes.end(), source->warnings.begin(), source->warnings.end());

  const uint64_t duration_ms = base::ReadAwakeMs() - started_ms;
  std::string text = (only_checks ? "Checked " : "Restored and verified ") +
                     administration::Printable(source->title) + " in " +
                     administration::Duration(duration_ms) + ".\n";
  base::Json json = {{"file", source->title}, {"restored", !only_checks}};
  const std::pair<std::string, uint64_t> counts[] = {
      {"keys", report->keys},
      {"expired", report->expired},
      {"libraries", takes_some ? 0 : source->libraries.size()},
      {"indexes", report->indexes},
      {"users", report->users},
      {"settings", report->settings}};
  for (const auto& [name, count] : counts) {
    if (only_checks && name == "expired") continue;
    text += "  " + name + ": " + Count(count) + "\n";
    json[name] = count;
  }
  json["duration_ms"] = duration_ms;
  json["notes"] = report->notes;
  for (const std::string& note : report->notes) text += administration::Printable(note) + "\n";
  context.terminal.Print(text);
  context.terminal.PrintJson(json);
  return {};
}

}  // namespace backup
