#include "tests/simulation/linearizability/model.h"

#include <xxhash.h>

#include <algorithm>
#include <charconv>
#include <limits>

namespace linearizability {
namespace {

const char kNil[] = "(nil)";
const char kError[] = "(error)";
constexpr size_t kMany = std::numeric_limits<size_t>::max();

std::optional<int64_t> ParseInteger(const std::string& text) {
  int64_t value = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stop != end || text.empty()) return std::nullopt;
  return value;
}

template <typename Texts>
std::string Join(const Texts& texts) {
  std::string joined;
  for (const std::string& text : texts) {
    if (&text != &*texts.begin()) joined += ',';
    joined += text;
  }
  return joined;
}

bool IsAbsent(const State& state) { return std::holds_alternative<std::monostate>(state); }

// Whether the key holds a type other than T.
template <typename T>
bool IsWrongType(const State& state) {
  return !IsAbsent(state) && !std::holds_alternative<T>(state);
}

// An absent key reads as an empty value, and a list or set that becomes empty is absent.
template <typename T>
const T& Read(const State& state) {
  static const T kEmpty;
  const T* value = std::get_if<T>(&state);
  return value ? *value : kEmpty;
}

template <typename T>
T& Write(State& state) {
  if (!std::holds_alternative<T>(state)) state = T();
  return std::get<T>(state);
}

template <typename T>
void DropEmpty(State& state) {
  if (Read<T>(state).empty()) state = std::monostate();
}

// --- Strings.

std::string GetReply(const Command&, const State& state) {
  if (IsWrongType<std::string>(state)) return kError;
  return IsAbsent(state) ? kNil : Read<std::string>(state);
}

bool SetTakesPlace(const Command& command, const State& state) {
  if (command.size() < 3) return true;
  return IsAbsent(state) == (command[2] == "NX");
}

std::string SetReply(const Command& command, const State& state) {
  return SetTakesPlace(command, state) ? "OK" : kNil;
}

void SetApply(const Command& command, State& state) {
  if (SetTakesPlace(command, state)) state = command[1];
}

void GetSetApply(const Command& command, State& state) {
  if (!IsWrongType<std::string>(state)) state = command[1];
}

std::string SetNxReply(const Command&, const State& state) { return IsAbsent(state) ? "1" : "0"; }

void SetNxApply(const Command& command, State& state) {
  if (IsAbsent(state)) state = command[1];
}

std::optional<int64_t> Delta(const Command& command) {
  if (command[0] == "INCR") return 1;
  if (command[0] == "DECR") return -1;
  std::optional<int64_t> delta = ParseInteger(command[1]);
  if (delta && command[0] == "DECRBY") delta = -*delta;
  return delta;
}

std::optional<int64_t> Incremented(const Command& command, const State& state) {
  if (IsWrongType<std::string>(state)) return std::nullopt;
  const std::optional<int64_t> value = IsAbsent(state) ? 0 : ParseInteger(Read<std::string>(state));
  int64_t sum = 0;
  if (!value || __builtin_add_overflow(*value, *Delta(command), &sum)) return std::nullopt;
  return sum;
}

std::string IncrementReply(const Command& command, const State& state) {
  const std::optional<int64_t> sum = Incremented(command, state);
  return sum ? std::to_string(*sum) : kError;
}

void IncrementApply(const Command& command, State& state) {
  const std::optional<int64_t> sum = Incremented(command, state);
  if (sum) state = std::to_string(*sum);
}

std::string AppendReply(const Command& command, const State& state) {
  if (IsWrongType<std::string>(state)) return kError;
  return std::to_string(Read<std::string>(state).size() + command[1].size());
}

void AppendApply(const Command& command, State& state) {
  if (!IsWrongType<std::string>(state)) Write<std::string>(state) += command[1];
}

// --- Lists.

std::string PushReply(const Command& command, const State& state) {
  if (IsWrongType<List>(state)) return kError;
  return std::to_string(Read<List>(state).size() + command.size() - 1);
}

void PushApply(const Command& command, State& state) {
  if (IsWrongType<List>(state)) return;
  List& list = Write<List>(state);
  for (auto element = command.begin() + 1; element != command.end(); ++element) {
    if (command[0] == "RPUSH") {
      list.push_back(*element);
    } else {
      list.push_front(*element);
    }
  }
}

std::string PopReply(const Command& command, const State& state) {
  if (IsWrongType<List>(state)) return kError;
  const List& list = Read<List>(state);
  if (list.empty()) return kNil;
  return command[0] == "LPOP" ? list.front() : list.back();
}

void PopApply(const Command& command, State& state) {
  if (IsAbsent(state) || IsWrongType<List>(state)) return;
  List& list = Write<List>(state);
  if (command[0] == "LPOP") {
    list.pop_front();
  } else {
    list.pop_back();
  }
  DropEmpty<List>(state);
}

std::string LengthReply(const Command&, const State& state) {
  if (IsWrongType<List>(state)) return kError;
  return std::to_string(Read<List>(state).size());
}

std::string RangeReply(const Command&, const State& state) {
  return IsWrongType<List>(state) ? kError : Join(Read<List>(state));
}

// --- Sets.

// How many of the command's members are in the set, each counted once.
size_t CountMembers(const Command& command, const Set& set) {
  const Set named(command.begin() + 1, command.end());
  return static_cast<size_t>(std::count_if(
      named.begin(), named.end(), [&](const std::string& member) { return set.contains(member); }));
}

std::string SetAddReply(const Command& command, const State& state) {
  if (IsWrongType<Set>(state)) return kError;
  const size_t named = Set(command.begin() + 1, command.end()).size();
  return std::to_string(named - CountMembers(command, Read<Set>(state)));
}

void SetAddApply(const Command& command, State& state) {
  if (IsWrongType<Set>(state)) return;
  Write<Set>(state).insert(command.begin() + 1, command.end());
}

std::string SetMembersCountReply(const Command& command, const State& state) {
  if (IsWrongType<Set>(state)) return kError;
  return std::to_string(CountMembers(command, Read<Set>(state)));
}

void SetRemoveApply(const Command& command, State& state) {
  if (IsAbsent(state) || IsWrongType<Set>(state)) return;
  Set& set = Write<Set>(state);
  for (auto member = command.begin() + 1; member != command.end(); ++member) set.erase(*member);
  DropEmpty<Set>(state);
}

std::string CardinalityReply(const Command&, const State& state) {
  return IsWrongType<Set>(state) ? kError : std::to_string(Read<Set>(state).size());
}

std::string MembersReply(const Command&, const State& state) {
  return IsWrongType<Set>(state) ? kError : Join(Read<Set>(state));
}

// --- A bank: accounts that are keys of one slot, changed by transactions.

std::string OpenReply(const Command&, const State&) { return "OK"; }

void OpenApply(const Command& command, State& state) {
  for (size_t i = 1; i + 1 < command.size(); i += 2) {
    Write<Bank>(state)[command[i]] = *ParseInteger(command[i + 1]);
  }
}

int64_t Balance(const State& state, const std::string& name) {
  const Bank& bank = Read<Bank>(state);
  const auto account = bank.find(name);
  return account == bank.end() ? 0 : account->second;
}

bool IsRefused(const Command& command, const State& state) {
  return command.size() == 5 && Balance(state, command[1]) < *ParseInteger(command[3]);
}

std::string TransferReply(const Command& command, const State& state) {
  if (IsRefused(command, state)) return "refused";
  State after = state;
  Apply(command, after);
  return std::to_string(Balance(after, command[1])) + "," +
         std::to_string(Balance(after, command[2]));
}

void TransferApply(const Command& command, State& state) {
  if (IsRefused(command, state)) return;
  const int64_t amount = *ParseInteger(command[3]);
  Write<Bank>(state)[command[1]] -= amount;
  Write<Bank>(state)[command[2]] += amount;
}

std::string BalancesReply(const Command& command, const State& state) {
  std::vector<std::string> balances;
  const Bank& bank = Read<Bank>(state);
  if (command.size() == 1) {
    for (const auto& [name, balance] : bank) balances.push_back(std::to_string(balance));
    return Join(balances);
  }
  for (auto name = command.begin() + 1; name != command.end(); ++name) {
    const auto account = bank.find(*name);
    balances.push_back(account == bank.end() ? kNil : std::to_string(account->second));
  }
  return Join(balances);
}

// --- Any type.

std::string PresenceReply(const Command&, const State& state) {
  return IsAbsent(state) ? "0" : "1";
}

void DeleteApply(const Command&, State& state) { state = std::monostate(); }

std::string TypeReply(const Command&, const State& state) {
  const char* const names[] = {"none", "string", "list", "set", "bank"};
  return names[state.index()];
}

struct Row {
  std::string_view name;
  size_t words_min, words_max;  // Including the command name.
  std::string (*reply)(const Command&, const State&);
  void (*apply)(const Command&, State&);  // Null: a read.
};

constexpr Row kRows[] = {
    {"SET", 2, 3, SetReply, SetApply},
    {"GET", 1, 1, GetReply, nullptr},
    {"GETSET", 2, 2, GetReply, GetSetApply},
    {"SETNX", 2, 2, SetNxReply, SetNxApply},
    {"INCR", 1, 1, IncrementReply, IncrementApply},
    {"DECR", 1, 1, IncrementReply, IncrementApply},
    {"INCRBY", 2, 2, IncrementReply, IncrementApply},
    {"DECRBY", 2, 2, IncrementReply, IncrementApply},
    {"APPEND", 2, 2, AppendReply, AppendApply},
    {"RPUSH", 2, kMany, PushReply, PushApply},
    {"LPUSH", 2, kMany, PushReply, PushApply},
    {"RPOP", 1, 1, PopReply, PopApply},
    {"LPOP", 1, 1, PopReply, PopApply},
    {"LLEN", 1, 1, LengthReply, nullptr},
    {"LRANGE", 1, 1, RangeReply, nullptr},
    {"SADD", 2, kMany, SetAddReply, SetAddApply},
    {"SREM", 2, kMany, SetMembersCountReply, SetRemoveApply},
    {"SCARD", 1, 1, CardinalityReply, nullptr},
    {"SISMEMBER", 2, 2, SetMembersCountReply, nullptr},
    {"SMEMBERS", 1, 1, MembersReply, nullptr},
    {"OPEN", 3, kMany, OpenReply, OpenApply},
    {"TRANSFER", 4, 5, TransferReply, TransferApply},
    {"BALANCES", 1, kMany, BalancesReply, nullptr},
    {"DEL", 1, 1, PresenceReply, DeleteApply},
    {"EXISTS", 1, 1, PresenceReply, nullptr},
    {"TYPE", 1, 1, TypeReply, nullptr},
};

const Row* Find(const Command& command) {
  if (command.empty()) return nullptr;
  for (const Row& row : kRows) {
    if (row.name != command[0]) continue;
    const bool fits = command.size() >= row.words_min && command.size() <= row.words_max;
    return fits ? &row : nullptr;
  }
  return nullptr;
}

bool IsOpenKnown(const Command& command) {
  if (command.size() % 2 == 0) return false;
  for (size_t i = 2; i < command.size(); i += 2) {
    if (!ParseInteger(command[i])) return false;
  }
  return true;
}

// Prefixes the size, so that different lists have different encodings.
void AddTo(std::string& bytes, std::string_view text) {
  bytes += std::to_string(text.size());
  bytes += ':';
  bytes += text;
}

}  // namespace

bool IsKnown(const Command& command) {
  if (!Find(command)) return false;
  const std::string& name = command[0];
  if (name == "SET" && command.size() == 3) return command[2] == "NX" || command[2] == "XX";
  if (name == "INCRBY" || name == "DECRBY") {
    const std::optional<int64_t> delta = ParseInteger(command[1]);
    return delta && *delta != std::numeric_limits<int64_t>::min();  // Redis refuses it for DECRBY.
  }
  if (name == "OPEN") return IsOpenKnown(command);
  if (name == "TRANSFER") {
    const bool checked = command.size() == 5;
    return ParseInteger(command[3]).has_value() && (!checked || command[4] == "CHECKED");
  }
  return true;
}

bool IsRead(const Command& command) { return Find(command)->apply == nullptr; }

std::string Reply(const Command& command, const State& state) {
  return Find(command)->reply(command, state);
}

void Apply(const Command& command, State& state) {
  const Row* row = Find(command);
  if (row->apply) row->apply(command, state);
}

bool Agrees(const Command& command, const std::string& answered, const std::string& recorded) {
  if (answered == recorded) return true;
  return command[0] == "TRANSFER" && recorded == "OK" && answered != "refused";
}

Fingerprint FingerprintOf(const State& state) {
  std::string bytes = std::to_string(state.index()) + ' ';
  if (const auto* text = std::get_if<std::string>(&state)) AddTo(bytes, *text);
  if (const auto* list = std::get_if<List>(&state)) {
    for (const std::string& element : *list) AddTo(bytes, element);
  }
  if (const auto* set = std::get_if<Set>(&state)) {
    for (const std::string& member : *set) AddTo(bytes, member);
  }
  if (const auto* bank = std::get_if<Bank>(&state)) {
    for (const auto& [name, balance] : *bank) {
      AddTo(bytes, name);
      AddTo(bytes, std::to_string(balance));
    }
  }
  const XXH128_hash_t hash = XXH3_128bits(bytes.data(), bytes.size());
  return {hash.low64, hash.high64};
}

std::string ToString(const State& state) {
  constexpr size_t kBytesShown = 300;
  std::string text = "absent";
  if (const auto* value = std::get_if<std::string>(&state)) text = "\"" + *value + "\"";
  if (const auto* list = std::get_if<List>(&state)) text = "[" + Join(*list) + "]";
  if (const auto* set = std::get_if<Set>(&state)) text = "{" + Join(*set) + "}";
  if (const auto* bank = std::get_if<Bank>(&state)) {
    std::vector<std::string> accounts;
    for (const auto& [name, balance] : *bank) {
      accounts.push_back(name + "=" + std::to_string(balance));
    }
    text = "{" + Join(accounts) + "}";
  }
  if (text.size() <= kBytesShown) return text;
  return text.substr(0, kBytesShown / 2) + " ... " + text.substr(text.size() - kBytesShown / 2);
}

}  // namespace linearizability
