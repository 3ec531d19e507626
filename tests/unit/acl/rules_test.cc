// The permissions that ACL rules grant, and their text form. Compared with redis-server 8.8.
#include <doctest/doctest.h>

#include "server/platform/acl/sha256.h"
#include "server/platform/acl/users.h"

namespace server::acl {
namespace {

constexpr uint32_t Bit(std::string_view name) {
  for (size_t i = 0; i < std::size(kCategories); ++i) {
    if (kCategories[i] == name) return uint32_t{1} << i;
  }
  return 0;
}

// get 0, set 1, select 2, config 3, config|get 4, config|set 5, publish 6, psubscribe 7, auth 8,
// subscribe 9
CataloguePtr Commands() {
  std::vector<CommandEntry> all = {
      {.name = "get", .categories = Bit("read") | Bit("string") | Bit("fast")},
      {.name = "set", .categories = Bit("write") | Bit("string") | Bit("slow")},
      {.name = "select", .categories = Bit("connection") | Bit("fast")},
      {.name = "config", .categories = Bit("slow")},
      {.name = "config|get",
       .categories = Bit("admin") | Bit("slow") | Bit("dangerous"),
       .container = CommandId{3}},
      {.name = "config|set",
       .categories = Bit("admin") | Bit("slow") | Bit("dangerous"),
       .container = CommandId{3}},
      {.name = "publish", .categories = Bit("pubsub") | Bit("fast"), .channels = Channels::kFirst},
      {.name = "psubscribe",
       .categories = Bit("pubsub") | Bit("slow"),
       .channels = Channels::kPatterns},
      {.name = "auth", .categories = Bit("connection") | Bit("fast"), .always_allowed = true},
      {.name = "subscribe", .categories = Bit("pubsub") | Bit("slow"), .channels = Channels::kAll},
  };
  return std::make_shared<const Catalogue>(std::move(all));
}

class Subject {
 public:
  Subject(std::initializer_list<std::string_view> rules)
      : commands_(Commands()), user_("somebody", commands_, /*all_channels=*/false) {
    for (const std::string_view rule : rules) {
      CAPTURE(rule);
      CHECK(user_.Apply(rule) == "");
    }
  }

  Verdict Try(std::vector<std::string_view> args, std::vector<KeyUse> keys = {}) const {
    const auto id = commands_->Find(args[0]);
    REQUIRE(id.has_value());
    return user_.Check({.command = *id, .args = args, .keys = keys});
  }
  bool May(std::vector<std::string_view> args, std::vector<KeyUse> keys = {}) const {
    return Try(std::move(args), std::move(keys)).denied == Denied::kNo;
  }
  User& user() { return user_; }
  std::string commands() const { return user_.selectors().front().CommandsText(); }

 private:
  CataloguePtr commands_;
  User user_;
};

TEST_CASE("acl: the hashes of passwords are SHA-256") {
  CHECK(Sha256("") == "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
  CHECK(Sha256("abc") == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  // Sizes around the point where the length field needs a second block.
  CHECK(Sha256(std::string(55, 'a')) ==
        "9f4390f8d30c2dd92ec9f095b65e2b9ae9b0a925a5258e241c9f1e910f734318");
  CHECK(Sha256(std::string(56, 'a')) ==
        "b35439a4ac6f0948b6d6f9e3c6af0f5f590ce20f1bde7090ef7970686ec6738a");
  CHECK(Sha256(std::string(64, 'a')) ==
        "ffe054fe7ae0cb6dc65c3af9b61d5209f439851db43d0ba5997337df154668eb");
}

TEST_CASE("acl: a new user may do nothing but say who he is") {
  const Subject subject({});
  CHECK(subject.Try({"get", "k"}).denied == Denied::kCommand);
  CHECK(subject.May({"auth", "x"}));
}

TEST_CASE("acl: commands are allowed and denied by name, subcommand, category and first argument") {
  CHECK(Subject({"+GET"}).May({"get", "k"}));
  CHECK_FALSE(Subject({"+get", "-get"}).May({"get", "k"}));
  CHECK(Subject({"+config"}).May({"config|set", "set", "a", "b"}));
  CHECK_FALSE(Subject({"+config", "-config|set"}).May({"config|set", "set", "a", "b"}));
  CHECK(Subject({"+config|get"}).May({"config|get", "get", "a"}));
  CHECK_FALSE(Subject({"+config|get"}).May({"config|set", "set", "a", "b"}));
  CHECK(Subject({"+@string"}).May({"set", "k", "v"}));
  CHECK_FALSE(Subject({"+@all", "-@string"}).May({"set", "k", "v"}));
  CHECK(Subject({"+select|0"}).May({"select", "0"}));
  CHECK_FALSE(Subject({"+select|0"}).May({"select", "1"}));
  CHECK_FALSE(Subject({"+select|0", "-select"}).May({"select", "0"}));
}

TEST_CASE("acl: keys are allowed by pattern, for reading, writing or both") {
  const Subject subject({"+@all", "~both:*", "%R~read:*", "%W~write:*"});
  const auto may = [&](std::string_view key, uint8_t access) {
    return subject.May({"get", key}, {{.index = 1, .access = access}});
  };
  CHECK(may("both:1", kReads | kWrites));
  CHECK(may("read:1", kReads));
  CHECK_FALSE(may("read:1", kWrites));
  CHECK_FALSE(may("read:1", kReads | kWrites));
  CHECK(may("write:1", kWrites));
  CHECK_FALSE(may("write:1", kReads));
  CHECK_FALSE(may("other", 0));
  const Verdict verdict = subject.Try(
      {"get", "both:1", "x"}, {{.index = 1, .access = kReads}, {.index = 2, .access = kReads}});
  CHECK(verdict.denied == Denied::kKey);
  CHECK(verdict.index == 2);
}

TEST_CASE("acl: channels match by pattern, and patterns word for word") {
  const Subject subject({"+@all", "&news.*"});
  CHECK(subject.May({"publish", "news.a", "text"}));
  CHECK(subject.Try({"publish", "other", "text"}).denied == Denied::kChannel);
  CHECK(subject.May({"subscribe", "news.a", "news.b"}));
  CHECK(subject.Try({"subscribe", "news.a", "other"}).index == 2);
  CHECK(subject.May({"psubscribe", "news.*"}));
  CHECK_FALSE(subject.May({"psubscribe", "news.a"}));
}

TEST_CASE("acl: one selector has to allow all that a command does") {
  const Subject subject({"+get", "~a", "(+set ~b)"});
  const std::vector<KeyUse> key = {{.index = 1, .access = kReads}};
  CHECK(subject.May({"get", "a"}, key));
  CHECK(subject.May({"set", "b", "v"}, key));
  CHECK(subject.Try({"set", "a", "v"}, key).denied == Denied::kKey);
  CHECK(subject.Try({"get", "b"}, key).denied == Denied::kKey);
  CHECK(subject.Try({"select", "0"}).denied == Denied::kCommand);
}

TEST_CASE("acl: rules read back as redis-server writes them") {
  CHECK(Subject({"+get", "+@read"}).commands() == "-@all +get +@read");
  CHECK(Subject({"+@read", "-get", "+get"}).commands() == "-@all +@read +get");
  CHECK(Subject({"+@all", "-get", "+@all"}).commands() == "+@all");
  CHECK(Subject({"+config", "-config|get", "-config|set", "+config|get"}).commands() ==
        "-@all +config -config|set +config|get");
  CHECK(Subject({"+config|get", "+@Read", "-CONFIG"}).commands() == "-@all +@read -config");
  CHECK(Subject({"+@all", "-select", "+select|0", "+select|1"}).commands() ==
        "+@all -select +select|0 +select|1");
  CHECK(Subject({"+select|0", "+SELECT|0"}).commands() == "-@all +select|0");

  Subject subject({"on", ">x", "~k*", "%R~r", "%W~r", "&ch*", "+get", "(~q +set)"});
  CHECK(subject.user().Text() ==
        "on sanitize-payload #2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881 ~k* "
        "~r resetchannels &ch* -@all +get (~q resetchannels -@all +set)");
  CHECK(subject.user().Apply("reset") == "");
  CHECK(subject.user().Text() == "off sanitize-payload resetchannels -@all");
}

TEST_CASE("acl: very many rules keep their order, and repeated ones count once") {
  constexpr int kRules = 50'000;
  Subject subject({});
  std::string keys;
  std::string channels;
  std::string commands = "-@all";
  size_t errors = 0;
  for (int i = 0; i < 2 * kRules; ++i) {
    const std::string name = std::to_string(kRules - i % kRules);
    for (const char* kind : {"~", "&", "+select|", ">"})
      errors += subject.user().Apply(kind + name).size();
    if (i >= kRules) continue;
    keys += " ~" + name;
    channels += " &" + name;
    commands += " +select|" + name;
  }
  CHECK(errors == 0);
  CHECK(subject.user().selectors().front().Text() ==
        keys.substr(1) + " resetchannels" + channels + " " + commands);
  const std::vector<std::string> hashes = subject.user().PasswordHashes();
  REQUIRE(hashes.size() == kRules);
  CHECK(hashes.back() == Sha256("1"));
}

TEST_CASE("acl: what a rule cannot mean is refused, and changes nothing") {
  Subject subject({"+get", "~*", "&*"});
  const std::string before = subject.user().Text();
  const auto why = [&](std::string_view rule) { return std::string(subject.user().Apply(rule)); };
  CHECK(why("+nope") == "Unknown command or category name in ACL");
  CHECK(why("alldbs").empty());
  CHECK(why("db=0,1").starts_with("Limiting a user to some databases is not supported"));
  CHECK(why("(resetdbs)").starts_with("Limiting a user to some databases is not supported"));
  CHECK(why("+select|0 +set") == "Syntax error");
  CHECK(why("+@nope") == "Unknown command or category name in ACL");
  CHECK(why("+config|nope") == "Unknown command or category name in ACL");
  CHECK(why("-select|0") == "Unknown command or category name in ACL");
  CHECK(why("+config|get|x") == "Allowing first-arg of a subcommand is not supported");
  CHECK(why("+select|") == "Syntax error");
  CHECK(why("nope") == "Syntax error");
  CHECK(why("~x").starts_with("Adding a pattern after the * pattern (or the 'allkeys' flag)"));
  CHECK(why("&x").starts_with("Adding a pattern after the * pattern (or the 'allchannels' flag)"));
  CHECK(why("#12").starts_with("The password hash must be exactly 64 characters"));
  CHECK(why("<zz") == "The password you are trying to remove from the user does not exist");
  CHECK(why("(+get ~a b(") == "Syntax error");
  CHECK(subject.user().Text() == before);
  Subject other({});
  CHECK(other.user().Apply("%~x") == "Syntax error");
  CHECK(other.user().Apply("%RR~x") == "Syntax error");
  CHECK(other.user().Apply("~a b") == "Syntax error");
}

TEST_CASE("acl: passwords let in who is enabled, and only he") {
  Users users(Commands(), false);
  CHECK(users.Authenticate("default", "anything") != nullptr);
  const std::vector<std::string_view> rules = {">one", ">two"};
  CHECK(users.Set("alice", rules) == "");
  CHECK(users.Authenticate("alice", "one") == nullptr);  // Off.
  CHECK(users.Set("alice", std::vector<std::string_view>{"on"}) == "");
  CHECK(users.Authenticate("alice", "one") != nullptr);
  CHECK(users.Authenticate("alice", "two") != nullptr);
  CHECK(users.Authenticate("alice", "three") == nullptr);
  CHECK(users.Authenticate("alice", "") == nullptr);
  CHECK(users.Authenticate("bob", "one") == nullptr);
  CHECK(users.Set("alice", std::vector<std::string_view>{"<one"}) == "");
  CHECK(users.Authenticate("alice", "one") == nullptr);
  users.SetDefaultPassword("secret");
  CHECK(users.Authenticate("default", "anything") == nullptr);
  CHECK(users.Authenticate("default", "secret") != nullptr);
}

TEST_CASE("acl: of several rules all hold or none") {
  Users users(Commands(), false);
  CHECK(users.Set("a", std::vector<std::string_view>{"on", "+nope"}) ==
        "Error in ACL SETUSER modifier '+nope': Unknown command or category name in ACL");
  CHECK(users.Find("a") == nullptr);
  CHECK(users.Set("a b", {}) == "Usernames can't contain spaces or null characters");
  CHECK(users.Set("a", std::vector<std::string_view>{"(+get", "~x"}) ==
        "Unmatched parenthesis in acl selector starting at '(+get'.");
  CHECK(users.Set("a", std::vector<std::string_view>{"(+get", "~x)"}) == "");
  CHECK(users.Find("a")->selectors().size() == 2);
  CHECK_FALSE(users.Delete("default"));
  CHECK(users.Delete("a"));
}

TEST_CASE("acl: a file reads back what was written, or names every fault") {
  Users users(Commands(), false);
  CHECK(users.Set("bob", std::vector<std::string_view>{"on", ">pw", "~b*", "(+set ~c)"}) == "");
  const std::string text = WriteUsers(users);
  Users read(Commands(), false);
  CHECK(ReadUsers(text, "file", read) == "");
  CHECK(WriteUsers(read) == text);

  const std::string bad = "user a on\n\nbob\nuser a off\nuser c +nope";
  CHECK(ReadUsers(bad, "f", read) ==
        "f:3 should start with user keyword followed by the username. WARNING: Duplicate user 'a' "
        "found on line 4. f:5: Unknown command or category name in ACL. ");
  CHECK(WriteUsers(read) == text);
}

}  // namespace
}  // namespace server::acl
