// A client that caches with CLIENT TRACKING holds no stale value in the end. The writer keeps
// moving on to new keys, so that no later write makes up for a lost invalidation.
#include <algorithm>

#include "tests/simulation/workloads/session_client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

std::string DrawTrackedKey(Stage& stage) {
  return "tracked:" + std::to_string(stage.now() / kSecond + stage.Between(0, 3));
}

class CachingClient {
 public:
  explicit CachingClient(Stage& stage) : stage_(stage) {
    reader_.on_push = listener_.on_push = [this](const Reply& message) { OnPush(message); };
  }

  void Run();

 private:
  void Connect();
  bool IsConnected();
  void Read();
  void OnPush(const Reply& message);
  std::string AnyStaleCopy();

  Stage& stage_;
  Random& random_ = stage_.random;
  const std::string mode_ = std::array{
      "", "", " BCAST PREFIX tracked:", " BCAST PREFIX tracked:", " OPTIN"}[random_.Below(5)];
  const bool redirects_ = stage_.plan.forwards() && random_.Percent(25);
  const bool reads_followers_ = !stage_.plan.Has("single") && random_.Percent(20);
  SessionClient reader_{stage_};
  SessionClient listener_{stage_};                            // With REDIRECT.
  std::map<std::string, std::optional<std::string>> copies_;  // No value while it is being read.
  bool redirect_broke_ = false;
};

void CachingClient::Run() {
  for (; !stage_.calm(); stage_.Think(400 * kMillisecond)) IsConnected() ? Read() : Connect();
  stage_.Await(Stage::kSettlesWithin, "a stale copy", [this] { return AnyStaleCopy(); });
}

void CachingClient::Connect() {
  reader_.Close();
  copies_.clear();
  redirect_broke_ = false;
  std::string command = "CLIENT TRACKING ON" + mode_;
  if (redirects_) {
    if (!listener_.Open({{"HELLO", "3"}})) return;
    const Reply id = listener_.Call({"CLIENT", "ID"});
    if (IsError(id)) return;
    command += " REDIRECT " + id.text;
  }
  std::vector<Words> setup = {{"HELLO", "3"}, SplitAtSpaces(command)};
  if (reads_followers_) setup.push_back({"READONLY"});
  reader_.Open(setup);
}

// A machine that loses power closes no connection.
bool CachingClient::IsConnected() {
  if (redirects_) listener_.Call({"PING"});
  reader_.Call({"PING"});
  return reader_.is_open() && (!redirects_ || listener_.is_open()) && !redirect_broke_;
}

// The reply is taken in a callback, to keep its order among the invalidations. With REDIRECT there
// is no such order, and a client must not keep a value whose invalidation has overtaken it.
void CachingClient::Read() {
  const std::string key = DrawTrackedKey(stage_);
  if (!copies_.try_emplace(key).second) return;
  std::vector<Words> commands;
  if (mode_ == " OPTIN") commands.push_back({"CLIENT", "CACHING", "YES"});
  if (stage_.plan.forwards() && random_.Percent(30)) {
    commands.push_back({"MGET", key, "tracked:other"});
  } else {
    commands.push_back({"GET", key});
  }
  reader_.link().Send(commands, [this, key, link = &reader_.link()](const auto& bytes) {
    if (!link->usable()) return;
    const std::vector<Reply> replies = RespValuesOf(bytes);
    const bool overtaken = copies_.erase(key) == 0 && redirects_;
    if (overtaken || std::ranges::any_of(replies, IsError)) return;
    const Reply& reply = replies.back();
    copies_[key] = TextOf(reply.elements.empty() ? reply : reply.elements[0]);
    stage_.machine(link->seat()).Note("tracking" + mode_ + ": " + key + " is " + TextOf(reply));
    stage_.Count("tracking: copies made");
  });
}

void CachingClient::OnPush(const Reply& message) {
  if (IsError(message)) return;  // The node closes the connection.
  if (reader_.is_open())
    stage_.machine(reader_.link().seat()).Note("tracking" + mode_ + ": " + TextOf(message));
  if (message.elements.at(0).text == "tracking-redir-broken") {
    redirect_broke_ = true;
    return;
  }
  const Reply& keys = message.elements.at(1);
  if (keys.kind == Reply::Kind::kNil) copies_.clear();
  for (const Reply& key : keys.elements)
    stage_.Count("tracking: copies invalidated", copies_.erase(key.text));
}

std::string CachingClient::AnyStaleCopy() {
  if (!IsConnected()) return "";
  Client client(stage_);
  for (const auto& [key, copy] : std::map(copies_)) {
    const std::string value = TextOf(client.Insist({"GET", key}));
    if (!copy || value == copy) continue;
    return TextOf(Words{key, "is", value, "but a client of node",
                        std::to_string(reader_.link().seat()), "keeps", *copy}) +
           mode_ + (redirects_ ? " REDIRECT" : "") + (reads_followers_ ? " READONLY" : "");
  }
  stage_.Count("tracking: copies checked", copies_.size());
  return "";
}

void WriteTrackedKeys(Stage& stage) {
  Client client(stage);
  client.timeout = kSecond;
  for (uint64_t version = 1; !stage.calm(); ++version) {
    Words command = {"SET", DrawTrackedKey(stage), std::to_string(version)};
    if (stage.random.Percent(10)) {
      command = {"DEL", command[1]};
    } else if (stage.random.Percent(10) && !stage.plan.faults.Has(Fault::kClockJump)) {
      command.insert(command.end(), {"PX", "500"});
    } else if (stage.random.Percent(20) && stage.plan.forwards()) {
      command = {"RENAME", command[1], DrawTrackedKey(stage)};
    }
    const Reply reply = client.Call(command);
    stage.Note("tracking: " + TextOf(command) + ": " + TextOf(reply));
    if (IsError(reply)) client.Disconnect();
    stage.Think(500 * kMillisecond);
  }
}

bool PrepareTracking(Plan& plan, Random& random) {
  if (random.Percent(15)) plan.settings["tracking-table-max-keys"] = "4";
  return true;
}

void RunTracking(Stage& stage) {
  const auto cache = [&] { CachingClient(stage).Run(); };
  stage.Together({[&] { WriteTrackedKeys(stage); }, cache, cache, cache, cache});
}

}  // namespace

const Workload kTracking = {"tracking", 15, PrepareTracking, RunTracking};

}  // namespace sim
