#include "tools/copier/keyspace.h"

#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/transfer/redis/load_errors.h"

namespace copier {

std::string ChangeLibraries(const Words& words, server::LibraryCodes& libraries) {
  return server::ApplyFunctionCommand(std::vector<std::string_view>(words.begin(), words.end()),
                                      libraries);
}

std::vector<Reply> Keyspace::Write(std::span<const Command> commands) {
  if (is_shared_) Claim(commands);
  if (report_.stopped()) return {};
  Result<std::vector<Reply>> replies = target_.Apply(commands);
  if (!report_.Check(replies)) return {};
  Tag(commands, *replies);
  return std::move(*replies);
}

// A command that created its key on the old server must not build on an older value here.
void Keyspace::Claim(std::span<const Command> commands) {
  std::vector<KeyCommand> deletions;
  for (const Command& command : commands) {
    for (const Key& key : command.keys) {
      if (!claimed_.Get(key.database, key.name).empty()) continue;
      report_.Check(claimed_.Put(key.database, key.name, {.first = 1}));
      if (!command.Overwrites()) deletions.push_back({key.database, {"del", key.name}});
    }
  }
  Require(deletions);
}

// A key whose tags are refused gets that error as its reply.
void Keyspace::Tag(std::span<const Command> commands, std::span<Reply> replies) {
  std::vector<KeyCommand> taggings;
  std::vector<size_t> indexes;
  for (size_t index = 0; index < commands.size(); ++index) {
    const Command& command = commands[index];
    if (command.tags.empty() || replies[index].is_error() || !TakesTags(command.keys[0])) continue;
    taggings.push_back({command.database, OnKey(command.keys[0], "cache.tag", command.tags).words});
    indexes.push_back(index);
  }
  const Result<std::vector<Reply>> results = target_.Run(taggings);
  if (!report_.Check(results)) return;
  for (size_t at = 0; at < indexes.size(); ++at) {
    const Reply& result = (*results)[at];
    if (result.is_error())
      replies[indexes[at]] = ErrorReply("its tags are refused: " + result.text);
  }
}

bool Keyspace::TakesTags(const Key& key) {
  if (takes_tags_) return *takes_tags_;
  if (report_.stopped()) return false;
  const std::vector<KeyCommand> question = {{key.database, OnKey(key, "cache.tags").words}};
  const Result<std::vector<Reply>> answers = target_.Run(question);
  if (!report_.Check(answers)) return false;
  takes_tags_ = !answers->front().text.starts_with("ERR unknown command");
  if (!*takes_tags_)
    Warn("the new server lacks CACHE.TAG, so the keys are copied without their tags");
  return *takes_tags_;
}

std::vector<Reply> Keyspace::Require(const std::vector<KeyCommand>& commands) {
  if (report_.stopped()) return {};
  Result<std::vector<Reply>> replies = target_.Run(commands);
  if (!report_.Check(replies)) return {};
  for (size_t at = 0; at < commands.size(); ++at) {
    if (!(*replies)[at].is_error()) continue;
    report_.Stop("the new server refuses " + base::ToUpper(commands[at].words[0]) + ": " +
                 (*replies)[at].text);
    return {};
  }
  return std::move(*replies);
}

std::vector<Info> Keyspace::AskMasters() {
  std::vector<Info> infos;
  if (report_.stopped()) return infos;
  const Result<std::vector<Reply>> replies = target_.Broadcast({"INFO"});
  if (!report_.Check(replies)) return infos;
  for (const Reply& reply : *replies) infos.push_back(client::ParseInfo(reply.text));
  return infos;
}

void Keyspace::Flush(const SlotSet& slots, std::optional<int> only_database) {
  for (const int database : target_.databases()) {
    if (report_.stopped() || only_database.value_or(database) != database) continue;
    if (!is_shared_ && slots == SlotSet::All()) {
      const Result<std::vector<Reply>> flushed = target_.Broadcast({"FLUSHDB"}, database);
      if (flushed) continue;
      if (flushed.error().code != Code::kRefused) report_.Check(flushed);  // It is often denied.
    }
    Scan(database, [&](const Words& names) {
      std::vector<KeyCommand> deletions;
      for (const std::string& name : names) {
        const bool is_copy = !is_shared_ || !claimed_.Get(database, name).empty();
        if (is_copy && slots.ContainsKey(name)) deletions.push_back({database, {"del", name}});
      }
      Require(deletions);
    });
  }
}

std::string Keyspace::Swap(const Command& command) {
  if (is_shared_) return "the new server was not empty, and its own keys would move too";
  for (const size_t at : {1, 2}) {
    if (!report_.stopped())
      report_.Check(target_.UseDatabase(base::ParseNumber<int>(command.words[at]).value_or(0)));
  }
  if (report_.stopped()) return "";
  const Result<Reply> reply = target_.RunOnce(command.words);
  if (!reply && reply.error().code == Code::kInvalid) report_.Check(reply);
  return reply ? "" : reply.error().what;
}

void Keyspace::Scan(int database, base::FunctionRef<void(const Words&)> visit) {
  report_.Check(target_.OnAllMasters([&](TargetNode& node) -> Status {
    for (std::string cursor = "0"; !report_.stopped();) {
      const Result<Reply> reply =
          node.Ask(database, {"SCAN", cursor, "COUNT", std::to_string(kBatchCommands)});
      if (!reply) return std::unexpected(reply.error());
      Words names;
      for (const Reply& name : reply->At(1).elements) names.push_back(name.text);
      visit(names);
      cursor = reply->At(0).text;
      if (cursor == "0") break;
    }
    return {};
  }));
}

void Keyspace::InstallLibraries(const server::LibraryCodes& wanted) {
  const auto has = [](const server::LibraryCodes& libraries, const std::string& name,
                      const std::string& code) {
    return libraries.contains(name) && libraries.at(name) == code;
  };
  const auto label = [](const std::string& name) {
    return "functions: " + server::QuotedExcerpt(name);
  };
  // Changed libraries are deleted first too, because a function may have moved to another library.
  for (const auto& [name, code] : installed_) {
    if (!has(wanted, name, code) && report_.failed_others.erase(label(name)) == 0)
      DeleteLibrary(name);
  }
  for (const auto& [name, code] : wanted) {
    if (report_.stopped() || has(installed_, name, code)) continue;
    const Result<std::vector<Reply>> loaded =
        target_.Broadcast({"FUNCTION", "LOAD", "REPLACE", code});
    if (!loaded && loaded.error().code == Code::kRefused) {
      report_.failed_others[label(name)] = loaded.error().what;
    } else {
      report_.Check(loaded);
    }
  }
  installed_ = wanted;
}

void Keyspace::DeleteLibrary(const std::string& name) {
  if (report_.stopped()) return;
  report_.Check(target_.OnAllMasters([&](TargetNode& node) -> Status {
    const Result<Reply> reply = node.Ask(0, {"FUNCTION", "DELETE", name});
    // The nodes of LoomCache share their functions.
    if (reply || reply.error().what.find("not found") != std::string::npos) return {};
    return std::unexpected(reply.error());
  }));
}

}  // namespace copier
