#include "tools/copier/command_stream.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/transfer/redis/indexes/source_indexes.h"
#include "server/transfer/redis/tags_message.h"
#include "tools/copier/servers.h"

namespace copier {
namespace {

using client::Words;

std::string OptionAt(const Words& words, size_t at) {
  constexpr size_t kOptionBytesMax = 16;
  return at < words.size() ? base::ToLower(std::string_view(words[at]).substr(0, kOptionBytesMax))
                           : "";
}

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

bool IsTimeUnit(std::string_view option) { return IsOneOf(option, {"ex", "px", "exat", "pxat"}); }

std::optional<int> CountAt(const Words& words, size_t at) {
  const std::optional<int> number =
      at < words.size() ? base::ParseNumber<int>(words[at]) : std::nullopt;
  return number >= 0 ? number : std::nullopt;
}

// Returns the number of words of an option of XADD or XTRIM, or 0 if there is none.
size_t StreamOptionSize(const Words& words, size_t at) {
  const std::string option = OptionAt(words, at);
  if (IsOneOf(option, {"nomkstream", "keepref", "delref", "acked"})) return 1;
  if (IsOneOf(option, {"maxlen", "minid"}))
    return IsOneOf(OptionAt(words, at + 1), {"=", "~"}) ? 3 : 2;
  if (IsOneOf(option, {"limit", "idmpauto"})) return 2;
  return option == "idmp" ? 3 : 0;
}

// Whether the command only concerns the deduplication of Redis 8.6, which is not copied.
bool TracksProducers(const Words& words) {
  if (words[0] != "xadd") return IsOneOf(words[0], {"xcfgset", "xidmprecord"});
  bool has_producer = false;
  size_t at = 2;
  for (; StreamOptionSize(words, at) > 0; at += StreamOptionSize(words, at)) {
    has_producer |= OptionAt(words, at).starts_with("idmp");
  }
  // A master sends the id of each entry that it has added, so this one is a duplicate.
  return has_producer && OptionAt(words, at) == "*";
}

// Splits a command that treats each key separately, because the keys may be in different slots.
// Returns nothing if the command is malformed.
std::vector<Words> SplitByKey(Words words) {
  std::vector<Words> parts;
  const std::string name = words[0];
  if (name == "del" || name == "unlink") {
    for (size_t at = 1; at < words.size(); ++at) parts.push_back({"del", words[at]});
  } else if (IsOneOf(name, {"mset", "msetnx", "msetex"})) {
    const size_t first = name == "msetex" ? 2 : 1;
    const size_t end =
        first == 1 ? words.size() : 2 + 2 * static_cast<size_t>(CountAt(words, 1).value_or(0));
    if (end > words.size() || (end - first) % 2 != 0) return parts;
    for (size_t at = first; at < end; at += 2) {
      Words& part = parts.emplace_back(Words{"set", words[at], words[at + 1]});
      part.insert(part.end(), words.begin() + static_cast<ptrdiff_t>(end), words.end());
    }
  } else if (name != "setex" && name != "psetex") {
    parts.push_back(std::move(words));
  } else if (words.size() == 4) {
    parts.push_back({"set", words[1], words[3], name == "setex" ? "ex" : "px", words[2]});
  }
  return parts;
}

// This function and those that call it return false if the command is malformed.
bool MakeAbsolute(Command& command, size_t at, std::string_view unit, int64_t now_ms) {
  if (at >= command.words.size()) return false;
  const std::optional<int64_t> time = base::ParseNumber<int64_t>(command.words[at]);
  if (!time) return false;
  command.was_relative = !unit.ends_with("at");
  int64_t deadline_ms = 0;
  if (__builtin_mul_overflow(*time, unit.starts_with('p') ? 1 : 1000, &deadline_ms) ||
      __builtin_add_overflow(deadline_ms, command.was_relative ? now_ms : 0, &deadline_ms)) {
    deadline_ms = *time < 0 ? 1 : INT64_MAX;
  }
  command.words[at] = std::to_string(std::max<int64_t>(deadline_ms, 1));
  command.deadline_at = at;
  return true;
}

bool NormaliseSet(Command& command, int64_t now_ms) {
  Words& words = command.words;
  if (words.size() < 3) return false;
  std::string expiry;
  std::string time;
  for (size_t at = 3; at < words.size(); ++at) {
    const std::string option = OptionAt(words, at);
    if (IsTimeUnit(option) || option == "keepttl") expiry = option;
    if (IsTimeUnit(option)) time = ++at < words.size() ? words[at] : "";
    if (IsOneOf(option, {"ifeq", "ifne", "ifdeq", "ifdne"})) ++at;
  }
  words.resize(3);
  if (expiry == "keepttl") words.push_back(expiry);
  if (!IsTimeUnit(expiry)) return true;
  words.insert(words.end(), {"pxat", time});
  return MakeAbsolute(command, 4, expiry, now_ms);
}

bool NormaliseFieldOptions(Command& command, int64_t now_ms) {
  Words& words = command.words;
  for (size_t at = 2; at < words.size(); ++at) {
    const std::string option = OptionAt(words, at);
    if (option == "fields") {
      at += 1 + static_cast<size_t>(CountAt(words, at + 1).value_or(0)) *
                    (words[0] == "hsetex" ? 2 : 1);
    } else if (IsTimeUnit(option)) {
      words[at] = "pxat";
      if (!MakeAbsolute(command, at + 1, option, now_ms)) return false;
    }
  }
  return true;
}

// A master replaces `~` by `=` and keeps LIMIT, which servers refuse from clients. KEEPREF is the
// default.
void NormaliseTrimming(Words& words) {
  for (size_t at = 2, size = 0;
       (size = StreamOptionSize(words, at)) > 0 && at + size <= words.size();) {
    if (IsOneOf(OptionAt(words, at), {"limit", "keepref"})) {
      const auto first = words.begin() + static_cast<ptrdiff_t>(at);
      words.erase(first, first + static_cast<ptrdiff_t>(size));
    } else {
      at += size;
    }
  }
}

bool NormaliseRestore(Command& command, int64_t now_ms) {
  Words& words = command.words;
  if (words.size() < 4) return false;
  bool is_absolute = false;
  for (size_t at = 4; at < words.size(); ++at) is_absolute |= OptionAt(words, at) == "absttl";
  words[0] = "restore";
  words.insert(words.end(), {"replace", "absttl"});
  return words[2] == "0" || MakeAbsolute(command, 2, is_absolute ? "pxat" : "px", now_ms);
}

// Makes the deadline absolute. Drops conditions on a key: a master only sends commands that took
// effect.
bool Normalise(Command& command, int64_t now_ms) {
  Words& words = command.words;
  if (command.Is({"set"})) return NormaliseSet(command, now_ms);
  if (command.Is({"hsetex", "hgetex"})) return NormaliseFieldOptions(command, now_ms);
  if (command.Is({"restore", "restore-asking"})) return NormaliseRestore(command, now_ms);
  if (command.Is({"xadd", "xtrim"})) NormaliseTrimming(words);
  const bool on_fields = words[0].starts_with('h');
  const std::string_view name = std::string_view(words[0]).substr(on_fields ? 1 : 0);
  if (!IsOneOf(name, {"expire", "pexpire", "expireat", "pexpireat"})) return true;
  const std::string unit =
      std::string(name.starts_with('p') ? "px" : "ex") + (name.ends_with("at") ? "at" : "");
  words[0] = on_fields ? "hpexpireat" : "pexpireat";
  if (!on_fields) words.resize(3);
  return MakeAbsolute(command, 2, unit, now_ms);
}

// The server's table has the positions. A command that it lacks gets its first argument as its key.
bool FindKeys(Command& command) {
  const Words& words = command.words;
  const std::vector<std::string_view> args(words.begin(), words.end());
  const auto add = [&](std::string_view name) {
    command.keys.push_back({command.database, std::string(name)});
  };
  if (command.Is({"swapdb"})) return words.size() == 3 && CountAt(words, 1) && CountAt(words, 2);
  if (command.ChangesSlots() || command.IsFlush() || command.Is({"function", "script"}) ||
      server::ChangesIndexes(words[0]))
    return true;
  const server::Command* row = server::CommandOf(args);
  if (row != nullptr && server::ArityFits(*row, args.size())) server::ForEachKey(*row, args, add);
  if (command.keys.empty() && args.size() > 1 && !command.IsScript()) add(args[1]);

  size_t database_at = command.Is({"move"}) ? 2 : 0;
  for (size_t at = 3; at < words.size() && command.Is({"copy"}); ++at) {
    if (OptionAt(words, at) == "db") database_at = at + 1;
  }
  if (database_at == 0) return true;
  const std::optional<int> other = CountAt(words, database_at);
  if (!other) return false;
  if (command.Is({"move"})) add(args[1]);
  command.keys.back().database = *other;
  return true;
}

}  // namespace

bool CommandStream::Feed(std::string_view bytes, int64_t now_ms, std::vector<Command>& out) {
  received_ += static_cast<int64_t>(bytes.size());
  parser_.Feed(bytes);
  resp::Parser::Command command;
  while (parser_.Next(command) == resp::Parser::Outcome::kCommand) {
    const int64_t end = received_ - static_cast<int64_t>(parser_.unread_bytes());
    // Masters send no inline commands.
    if (command.raw.empty() ||
        !Take({command.args.begin(), command.args.end()}, parsed_, end, now_ms, out)) {
      return false;
    }
  }
  parser_.Release();
  return parser_.error().empty();
}

bool CommandStream::Take(Words words, int64_t start, int64_t end, int64_t now_ms,
                         std::vector<Command>& out) {
  parsed_ = start;
  words[0] = base::ToLower(words[0]);
  if (words[0] == "ping") {
    const std::vector<std::string_view> tagging = server::CommandOfTagsMessage(words.back());
    if (!tagging.empty()) words = Words(tagging.begin(), tagging.end());
  }
  if (words[0] == "select") {
    const std::optional<int> database = CountAt(words, 1);
    if (!database) return false;
    database_ = *database;
  } else if (words[0] == "multi" || words[0] == "exec") {
    in_transaction_ = words[0] == "multi";
  } else if (!IsOneOf(words[0], {"ping", "replconf", "publish", "spublish"}) &&
             !TracksProducers(words)) {
    std::vector<Words> parts = SplitByKey(std::move(words));
    if (parts.empty()) return false;
    const int64_t transaction = in_transaction_ || parts.size() > 1 ? complete_ + 1 : 0;
    for (Words& part : parts) {
      Command command{.database = database_,
                      .words = std::move(part),
                      .offset = start,
                      .transaction = transaction};
      if (!Normalise(command, now_ms) || !FindKeys(command)) return false;
      queued_.push_back(std::move(command));
    }
  }
  parsed_ = end;
  if (in_transaction_) return true;
  complete_ = end;
  std::ranges::move(queued_, std::back_inserter(out));
  queued_.clear();
  return true;
}

}  // namespace copier
