// Runs every command with random arguments as a restricted user, and watches the keyspace.
#include <doctest/doctest.h>

#include <fstream>
#include <random>
#include <set>

#include "resp/split_args.h"
#include "server/call/command_names.h"
#include "server/call/family.h"
#include "server/commands/docs/argument_doc.h"
#include "server/commands/docs/command_doc.h"
#include "server/commands/streams/streams.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/commands/session_fakes.h"

namespace server {
namespace {

using commands::ArgumentDoc;

// A key is called <rights>:<type>. Those that the user may not read contain kUnreadable.
constexpr std::string_view kKeyOwners[] = {"rw", "rw", "rw", "rw", "rw", "r", "w", "none"};
constexpr std::string_view kKeyTypes[] = {"string", "hash",   "list", "set",
                                          "zset",   "stream", "hll",  "absent"};
constexpr std::string_view kUnreadable = "SECRET";

bool MayReadKey(std::string_view key) { return key.starts_with("rw:") || key.starts_with("r:"); }
bool MayWriteKey(std::string_view key) { return key.starts_with("rw:") || key.starts_with("w:"); }

// Follows a command's documented syntax. Any word may be the name of a key.
class RandomCalls {
 public:
  RandomCalls(uint64_t seed, std::string payload) : random_(seed), payload_(std::move(payload)) {}

  // Sets `keys` to the words that the syntax calls keys.
  Words For(const Command& row, std::span<const ArgumentDoc> syntax, Words& keys) {
    words_ = {std::string(NameOf(row))};
    if (row.name != NameOf(row)) words_.emplace_back(row.name.substr(row.name.find('|') + 1));
    const Family* family = FamilyOf(row);
    type_ = family != nullptr && !family->types.empty() ? std::string(row.group) : Pick(kKeyTypes);
    keys_.clear();
    for (const ArgumentDoc& argument : syntax) Add(argument);
    keys = keys_;
    return words_;
  }

  // Repeats, drops or replaces a word or two, since key finders and handlers may disagree there.
  void Corrupt(Words& words) {
    const auto at = words.begin() + 1 + static_cast<ptrdiff_t>(Below(words.size() - 1));
    const std::string other = words[1 + Below(words.size() - 1)];
    switch (Below(4)) {
      case 0:
        *at = Below(2) == 0 ? Key() : other;
        break;
      case 1:
        words.erase(at);
        break;
      case 2:
        words.insert(at, {other, Key()});
        break;
      default:
        words.insert(words.end(), {other, Key()});
    }
  }

 private:
  size_t Below(size_t end) { return random_() % end; }
  template <size_t N>
  std::string Pick(const std::string_view (&words)[N]) {
    return std::string(words[Below(N)]);
  }
  std::string Key() { return Pick(kKeyOwners) + ":" + (Below(8) == 0 ? Pick(kKeyTypes) : type_); }

  std::string Value(const ArgumentDoc& argument) {
    static constexpr std::string_view kNumbers[] = {"0", "1", "1", "1", "2"};
    static constexpr std::string_view kTexts[] = {"1", "1", "1", "0", "-", "+", ">", "*", "1-1"};
    static constexpr std::string_view kPatterns[] = {"none:*", "w:*", "none:hash->*", "#", "*"};
    if (argument.type == "key") return keys_.emplace_back(Key());
    if (argument.type == "pattern") return Pick(kPatterns);
    if (Below(10) == 0) return Key();
    if (argument.name == "path") return Pick({"$", "$..*"});
    if (type_ == "json" && argument.name == "value" && Below(2) == 0) return R"("1")";
    if (argument.type == "double" && Below(2) == 0) return "0.5";
    if (argument.type != "string") return Pick(kNumbers);
    if (argument.name == "serialized-value") return payload_;
    if (argument.name == "encoding") return "u8";
    if (argument.name == "subcommand") return "getreg";
    return argument.name == "operation" ? "or" : Pick(kTexts);
  }

  void Add(const ArgumentDoc& argument) {
    if (argument.optional && Below(3) != 0) return;
    const size_t count = argument.multiple && Below(3) == 0 ? 2 : 1;
    for (size_t i = 0; i < count; ++i) {
      if (argument.has_token && (i == 0 || argument.multiple_token))
        words_.emplace_back(argument.token);
      if (argument.type == "oneof") {
        Add(argument.arguments[Below(argument.arguments.size())]);
      } else if (argument.type == "block") {
        for (const ArgumentDoc& part : argument.arguments) Add(part);
      } else if (argument.type != "pure-token") {
        words_.push_back(Value(argument));
      }
    }
  }

  std::mt19937_64 random_;
  const std::string payload_;
  std::string type_;
  Words words_;
  Words keys_;
};

// A keyspace that records which keys are used.
class WatchedKeys : private ReadGate, private storage::ChangeObserver {
 public:
  explicit WatchedKeys(const Words& words) {
    for (const std::string& key : std::set(words.begin(), words.end())) Create(key);
    keyspace_.set_observer(this);
    used.clear();
  }

  std::string Run(const Words& words, const acl::User* user = nullptr) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    std::string out;
    resp::Writer writer(out, 2);
    log_.Begin(words);
    const Call::Environment environment = {
        .log = &log_, .gate = this, .random = &random_, .memory = base::kUnlimitedMemory};
    Call call(
        args, writer, environment,
        {.keyspace = keyspace_, .now_ms = 1, .database = 0, .may_expire = true, .user = user});
    CommandNames().Resolve(args)->handler(call);
    return out;
  }

  // Whether the key holds something that was copied from an unreadable one.
  bool HoldsUnreadable(const std::string& key) {
    return Run({"dump", key}).find(kUnreadable) != std::string::npos;
  }

  std::set<std::string> used;
  std::set<std::string> changed;

 private:
  void Create(const std::string& key) {
    const size_t colon = key.rfind(':');
    if (colon == std::string::npos) return;
    const std::string_view type = std::string_view(key).substr(colon + 1);
    const std::string text(MayReadKey(key) ? "open" : kUnreadable);
    if (type == "string") Run({"set", key, MayReadKey(key) ? "1" : text});
    if (type == "hash") Run({"hset", key, "1", "1", "0", text});
    if (type == "list") Run({"rpush", key, text, "1", text});
    if (type == "set") Run({"sadd", key, "1", text});
    if (type == "zset") Run({"geoadd", key, "1", "1", "1", "1", "1", text});
    if (type == "hll") Run({"pfadd", key, "1"});
    for (const Family* family : AllFamilies()) {
      if (!family->types.empty() && type == family->category) CreateSample(key, *family);
    }
    if (type != "stream") return;
    Run({"xadd", key, "1-0", "1", text});
    Run({"xadd", key, "1-1", "1", text});
    Run({"xgroup", "create", key, "1", "0"});
    Run({"xreadgroup", "group", "1", "1", "count", "1", "streams", key, ">"});
  }

  void CreateSample(const std::string& key, const Family& family) {
    std::ifstream file(std::string(LOOM_SAMPLES "/") + std::string(family.category) + ".txt");
    std::string line;
    std::getline(file, line);
    Words words = resp::SplitArgs(line).value_or(Words());
    std::ranges::replace(words, std::string("k"), key);
    Run(words);
  }

  void OnRead(int, const storage::HashedKey& key) override { used.emplace(key.key); }
  void OnReadAll() override { used.emplace("all keys"); }
  void OnChange(int, const storage::HashedKey& key) override { changed.emplace(key.key); }
  void OnClear(int) override { changed.emplace("all keys"); }

  storage::Keyspace keyspace_{1};
  RecordedEffects log_;
  uint64_t random_ = 1;
};

// As in Redis, the right to read a key lets these update its cached count, encoding or groups.
bool ChangesWhatItReads(const Command& row) {
  return row.name == "pfcount" || row.name == "pfdebug" || row.name == "xreadgroup";
}

// As in Redis, the right to write a stream includes the entries that these claim.
bool RevealsWhatItChanges(const Command& row) {
  return row.name == "xclaim" || row.name == "xautoclaim";
}

// Returns what the call did beyond the user's rights, or an empty string.
std::string Trespass(const Command& row, const Words& words, const acl::User& user, bool& ran) {
  WatchedKeys keys(words);
  const std::string reply = keys.Run(words, &user);
  ran = ran || (!reply.starts_with('-') && !(keys.used.empty() && keys.changed.empty()));
  if (reply.find(kUnreadable) != std::string::npos && !RevealsWhatItChanges(row))
    return "revealed a value";
  for (const std::string& key : keys.used) {
    if (!MayReadKey(key) && !MayWriteKey(key)) return "read " + key;
  }
  for (const std::string& key : keys.changed) {
    if (!MayWriteKey(key) && !(MayReadKey(key) && ChangesWhatItReads(row))) return "changed " + key;
    if (MayReadKey(key) && keys.HoldsUnreadable(key)) return "copied a value to " + key;
  }
  return {};
}

void CheckKeyRights(const Command& row, const acl::User& user, RandomCalls& calls) {
  const auto syntax = commands::ParseArgumentDocs(commands::DocOf(row.name).arguments);
  // A script's commands are checked one by one, and a session has no keyspace.
  const bool runs_here = row.handler != nullptr && !IsScript(row) && (row.flags & kPubSub) == 0;
  bool has_keys = false;
  bool ran = false;
  // Some syntaxes are rarely hit, so go on until a call has succeeded.
  for (int i = 0; i < 500 || (runs_here && has_keys && !ran && i < 20'000); ++i) {
    Words keys;
    Words words = calls.For(row, syntax, keys);
    has_keys = has_keys || !keys.empty();
    const bool corrupts = runs_here && i % 2 == 1 && row.name == NameOf(row) && words.size() > 1;
    if (corrupts) calls.Corrupt(words);
    const std::vector<std::string_view> args(words.begin(), words.end());
    if (!ArityFits(row, args.size()) || CheckAccess(user, row, args).denied != acl::Denied::kNo)
      continue;
    std::string fault;
    if (runs_here) {
      fault = Trespass(row, words, user, ran);
    } else if (row.handler == nullptr && row.keys.find == nullptr && (row.flags & kAdmin) == 0) {
      for (const std::string& key : keys) {
        if (key.starts_with("none:")) fault = "may name " + key;
      }
    }
    if (fault.empty()) continue;
    for (const std::string& word : words) fault += " | " + word;
    FAIL_CHECK(fault);
    return;
  }
  if (runs_here && has_keys) CHECK_MESSAGE(ran, "no call succeeded: ", row.name);
}

TEST_CASE("access: no command touches a key outside the user's rights") {
  constexpr uint64_t kSeed = 1;
  CAPTURE(kSeed);
  FakeNode node;
  REQUIRE(node.Run(node.Connect(1), {"acl", "setuser", "u", "+@all", "&*", "~rw:*", "%R~r:*",
                                     "%W~w:*"}) == "+OK\r\n");
  const acl::UserPtr user = node.users().all()->Find("u");
  const std::string dumped = WatchedKeys({"rw:string"}).Run({"dump", "rw:string"});
  const size_t begin = dumped.find('\n') + 1;
  RandomCalls calls(kSeed, dumped.substr(begin, dumped.size() - begin - 2));

  std::set<std::string_view> whole_keyspace;
  for (const Command* row : AllCommands()) {
    CHECK((CommandNames().Find(row->name) == nullptr) == IsInternal(*row));
    if (IsInternal(*row)) continue;
    // CACHE.INVALIDATE checks each key at its partition. See
    // tests/system/replicated/test_leases.py.
    if (row->Has(kAllKeys) && row->session == nullptr) {
      whole_keyspace.insert(row->name);
    } else if (row->subcommands.empty()) {
      CheckKeyRights(*row, *user, calls);
    }
    for (const Command& subcommand : row->subcommands) CheckKeyRights(subcommand, *user, calls);
  }
  // As in Redis, key patterns do not restrict these. See docs/operate/security.md.
  CHECK(whole_keyspace == std::set<std::string_view>{"dbsize", "flushall", "flushdb", "keys",
                                                     "randomkey", "scan", "swapdb"});
}

}  // namespace
}  // namespace server
