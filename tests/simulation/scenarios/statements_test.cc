// The latest statement about a user, the password or a shared setting wins, whole, on all nodes.
// Random commands, edits of files, restarts and empty disks are compared with a model of that rule.
#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "tests/simulation/random.h"
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

constexpr Seat kStatingNodes = 3;
constexpr uint64_t kVersionsOfEntry = 8;  // Few, so that files often return to an earlier one.
constexpr uint64_t kNoLine = 0;
constexpr const char* kUsersPath = "/users.acl";
// Two users, the password of `default`, and a shared setting. A value is a small number.
const std::array<std::string, 4> kStatedEntries = {"alice", "bob", "requirepass", "timeout"};
using Versions = std::map<std::string, uint64_t>;  // By entry.

// The rule of docs/operate/security.md. Time is the number of a statement by a file.
class StatementModel {
 public:
  void Command(const std::string& entry, uint64_t version) { in_force_[entry] = version; }

  void Start(Seat seat, const Versions& file) {
    const bool has_dir = had_.contains(seat);
    for (const auto& [entry, version] : file) {
      const bool is_new = !stated_at_.contains({entry, version});
      if (has_dir) {
        const auto [before, since] = had_[seat][entry];
        if (version != before && (is_new || stated_at_[{entry, version}] <= since))
          State(entry, version, /*is_edit=*/true);
      } else if (version != kNoLine ? is_new : WasLastToHave(seat, entry)) {
        State(entry, version, /*is_edit=*/false);
      }
    }
    lost_.erase(seat);
    std::erase_if(written_[seat],
                  [&](auto& entry) { return !has_dir || file.at(entry) == kNoLine; });
    files_[seat] = file;
    running_.insert(seat);
    for (const Seat each : running_) Remember(each);
  }

  // A command has written the file, or has loaded it. No later start takes it for an edit.
  void Write(Seat seat, const Versions& file) {
    for (const auto& [entry, version] : file) {
      const auto [before, since] = had_[seat][entry];
      if (version != before && StatedAt(entry, version) <= since)
        stated_at_[{entry, version}] = ++now_;
      if (before == kNoLine) written_[seat].insert(entry);
      if (version == kNoLine) written_[seat].erase(entry);
    }
    files_[seat] = file;
    for (const Seat each : running_) Remember(each);
  }

  void Stop(Seat seat) { running_.erase(seat); }
  void LoseDir(Seat seat) { lost_[seat] = had_.extract(seat).mapped(); }

  uint64_t InForce(Seat seat, const std::string& entry) {
    const bool is_own = entry == "timeout" && in_force_[entry] == kNoLine;
    return is_own ? files_[seat][entry] : in_force_[entry];
  }

 private:
  struct Had {
    uint64_t version = kNoLine;
    uint64_t since = 0;
  };

  void State(const std::string& entry, uint64_t version, bool is_edit) {
    const bool is_known = stated_at_.contains({entry, version});
    stated_at_[{entry, version}] = ++now_;
    if (entry != "timeout" && version != kNoLine && is_known) return;
    if (entry == "requirepass" && version == kNoLine) return;
    if (entry == "timeout" && !is_edit && in_force_[entry] == kNoLine) return;
    in_force_[entry] = version;
  }

  uint64_t StatedAt(const std::string& entry, uint64_t version) const {
    const auto found = stated_at_.find({entry, version});
    return found == stated_at_.end() ? 0 : found->second;
  }

  bool WasLastToHave(Seat seat, const std::string& entry) {
    const auto has_it = [&](auto& node) { return node.second[entry].version != kNoLine; };
    const Had had = lost_[seat][entry];
    return had.version != kNoLine && StatedAt(entry, kNoLine) <= had.since &&
           !written_[seat].contains(entry) && std::ranges::none_of(had_, has_it);
  }

  void Remember(Seat seat) {
    for (const auto& [entry, version] : files_[seat])
      had_[seat][entry] = {version, StatedAt(entry, version)};
  }

  Versions in_force_;
  std::map<std::pair<std::string, uint64_t>, uint64_t> stated_at_;
  std::map<Seat, std::map<std::string, Had>> had_;
  std::map<Seat, std::map<std::string, Had>> lost_;
  std::map<Seat, std::set<std::string>> written_;  // A command has added these lines.
  std::map<Seat, Versions> files_;
  std::set<Seat> running_;
  uint64_t now_ = 0;
};

std::string WordOf(uint64_t version) { return "word" + std::to_string(version); }
std::string TimeoutOf(uint64_t version) { return std::to_string(version * 1000); }
Words RulesOf(uint64_t version) {
  return {"on", ">" + WordOf(version), "~keys" + std::to_string(version), "+get"};
}

// The operator. `admin` is in every file, and the cluster-secret admits nodes with old passwords.
class StatementRun {
 public:
  explicit StatementRun(uint64_t seed)
      : names_default_(seed % 2 == 0),
        random_(seed),
        fleet_({.seed = seed,
                .traits = {"forwarding"},
                .nodes = kStatingNodes,
                .partitions = 1,
                .settings = {{"cluster-secret", "a-secret-of-the-nodes"}}}) {
    for (const std::string& entry : kStatedEntries) newest_[entry] = 1;
    for (Seat seat = 1; seat <= kStatingNodes; ++seat) Start(seat, newest_);
    Check();
  }

  void Step() {
    const auto seat = static_cast<Seat>(random_.Between(1, kStatingNodes));
    const uint64_t choice = random_.Below(100);
    if (choice < 30) {
      Command(AnyRunning());
    } else if (choice < 40) {
      LoadFile(AnyRunning());
    } else if (choice < 48 && down_ == 0) {
      Stop(down_ = seat);
      story_ += "\nstop " + std::to_string(seat);
    } else {
      Restart(down_ != 0 ? std::exchange(down_, 0) : seat);
    }
    Check();
  }

 private:
  Seat AnyRunning() {
    const auto seat = static_cast<Seat>(random_.Between(1, kStatingNodes));
    return seat != down_ ? seat : seat % kStatingNodes + 1;
  }
  const std::string& AnyEntry() { return kStatedEntries[random_.Below(kStatedEntries.size())]; }
  uint64_t AnyVersion() {
    return random_.Percent(25) ? kNoLine : random_.Between(1, kVersionsOfEntry);
  }

  Reply Ask(Seat seat, const Words& command) {
    return Client(fleet_.cluster, seat).Pipeline({{"AUTH", "admin", "admin"}, command})[1];
  }

  void Insist(Seat seat, const Words& command) {
    story_ += "\n" + std::to_string(seat) + ": " + TextOf(command);
    REQUIRE_MESSAGE(fleet_.Until([&] { return !IsError(Ask(seat, command)); }), story_);
  }

  void Command(Seat seat) {
    const std::string& entry = AnyEntry();
    const uint64_t version = random_.Between(entry == "requirepass" ? 1 : 0, kVersionsOfEntry);
    model_.Command(entry, version);
    if (entry == "requirepass") return Insist(seat, {"CONFIG", "SET", entry, WordOf(version)});
    if (entry == "timeout" && version == kNoLine) return Insist(seat, {"CONFIG", "UNSET", entry});
    if (entry == "timeout") return Insist(seat, {"CONFIG", "SET", entry, TimeoutOf(version)});
    if (version == kNoLine) return Insist(seat, {"ACL", "DELUSER", entry});
    Words command = {"ACL", "SETUSER", entry, "reset"};
    std::ranges::copy(RulesOf(version), std::back_inserter(command));
    Insist(seat, command);
  }

  // ACL LOAD is a command about all users, but no file here gives `default` a password.
  void LoadFile(Seat seat) {
    Versions& file = files_[seat];
    for (const char* user : {"alice", "bob"}) {
      file[user] = AnyVersion();
      model_.Command(user, file[user]);
    }
    WriteUsers(seat, file);
    model_.Write(seat, file);
    Insist(seat, {"ACL", "LOAD"});
  }

  // The node gets the same file, the newest one, an edit of that, or any earlier one.
  void Restart(Seat seat) {
    Stop(seat);
    Versions file = files_[seat];
    const uint64_t choice = random_.Below(100);
    if (choice < 35) newest_[AnyEntry()] = AnyVersion();
    if (choice < 65) file = newest_;
    if (choice >= 85) file = earlier_[random_.Below(earlier_.size())];
    story_ += "\nrestart " + std::to_string(seat);
    if (random_.Percent(30)) {
      story_ += " without its dir";
      fleet_.cluster.ReplaceDisk(fleet_.node(seat));
      model_.LoseDir(seat);
    }
    for (const auto& [entry, version] : file) story_ += " " + entry + "=" + std::to_string(version);
    Start(seat, file);
    fleet_.AwaitWhole();
  }

  void Stop(Seat seat) {
    if (fleet_.node(seat).running()) fleet_.Kill({seat});
    model_.Stop(seat);
  }

  void Start(Seat seat, const Versions& file) {
    earlier_.push_back(files_[seat] = file);
    WriteUsers(seat, file);
    SettingTexts& settings = fleet_.node(seat).settings;
    settings["aclfile"] = kUsersPath;
    settings["acl-pubsub-default"] = random_.Percent(50) ? "allchannels" : "resetchannels";
    settings["requirepass"] = file.at("requirepass") ? WordOf(file.at("requirepass")) : "";
    settings["timeout"] = file.at("timeout") ? TimeoutOf(file.at("timeout")) : "";
    fleet_.Start({seat});
    model_.Start(seat, file);
  }

  void WriteUsers(Seat seat, const Versions& file) {
    std::string text = "user admin on >admin ~* &* +@all\n";
    if (names_default_) text += "user default on nopass ~* &* +@all\n";
    for (const std::string user : {"alice", "bob"}) {
      if (file.at(user) == kNoLine) continue;
      text += "user " + user;
      for (const std::string& rule : RulesOf(file.at(user))) text += " " + rule;
      text += "\n";
    }
    auto& disk = fleet_.node(seat).disk();
    (void)disk.Remove(kUsersPath);
    const auto written = disk.CreatePreallocated(kUsersPath, 0);
    REQUIRE((written && (*written)->WriteAt(0, text)));
  }

  // Names the passwords that log in, and the rights of a user.
  std::string Observe(Seat seat, const std::string& entry) {
    if (entry == "timeout") return FieldOf(Ask(seat, {"CONFIG", "GET", entry}), entry).text;
    const std::string user = entry == "requirepass" ? "default" : entry;
    std::vector<Words> logins;
    for (uint64_t version = 1; version <= kVersionsOfEntry; ++version)
      logins.push_back({"AUTH", user, WordOf(version)});
    const std::vector<Reply> replies = Client(fleet_.cluster, seat).Pipeline(logins);
    std::string seen;
    for (size_t i = 0; i < replies.size(); ++i) seen += IsError(replies[i]) ? "" : logins[i][2];
    return seen + FieldOf(Ask(seat, {"ACL", "GETUSER", user}), "keys").text;
  }

  std::string Expected(Seat seat, const std::string& entry) {
    const uint64_t version = model_.InForce(seat, entry);
    if (entry == "timeout") return TimeoutOf(version);
    if (version == kNoLine) return "";
    return WordOf(version) + (entry == "requirepass" ? "~*" : RulesOf(version)[2]);
  }

  // The pause lets a wrong statement arrive.
  void Check() {
    Insist(AnyRunning(), {"ACL", "DELUSER", "nobody"});
    story_.erase(story_.rfind('\n'));
    fleet_.Run(2 * kSecond);
    for (Seat seat = 1; seat <= kStatingNodes; ++seat) {
      if (seat == down_) continue;
      for (const std::string& entry : kStatedEntries) {
        const std::string seen = Observe(seat, entry);
        REQUIRE_MESSAGE(seen == Expected(seat, entry), entry, " on node ", seat, " after", story_);
      }
    }
  }

  const bool names_default_;
  Random random_;
  Fleet fleet_;
  StatementModel model_;
  std::map<Seat, Versions> files_;
  Versions newest_;
  std::vector<Versions> earlier_;
  Seat down_ = 0;
  std::string story_;
};

}  // namespace

TEST_CASE("statements: the latest one wins on all nodes, through edits, restarts and empty disks") {
  for (const uint64_t seed : Seeds(3)) {
    CAPTURE(seed);
    StatementRun run(seed);
    for (int step = 0; step < 30; ++step) run.Step();
  }
}

}  // namespace sim
