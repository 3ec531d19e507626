// Ordinary work on nodes whose containers are full, mostly of cold values. A transaction or script
// runs whole or not at all. Without faults, work of the promised size gets no error, and with
// tiering work of up to a tenth of the memory.
#include <algorithm>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "storage/keyspace/allocation.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/wire.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

constexpr uint64_t kFullContainerBytes = 96 << 20;

// Other faults would copy the data too often.
FaultSet FaultsForFullNodes(FaultSet drawn) {
  FaultSet kept;
  for (const Fault fault : {Fault::kKill, Fault::kRestart, Fault::kTransfer, Fault::kCheckpoint,
                            Fault::kSlowDisk, Fault::kBrokenLinks}) {
    if (drawn.Has(fault)) kept.Add(fault);
  }
  return kept;
}

bool PrepareFullNodes(Plan& plan, Random& random) {
  if (!plan.forwards() || plan.nodes > 3 || plan.replicas != plan.nodes) return false;
  for (const char* trait : {"growth", "healing", "planned", "rolling", "snapshots"}) {
    if (plan.Has(trait)) return false;
  }
  plan.faults = plan.logged && random.Percent(30) ? FaultsForFullNodes(plan.faults) : FaultSet();
  plan.fault_pause_max = 6 * kSecond;
  plan.hardware.container_bytes = kFullContainerBytes;
  plan.hardware.program_bytes = 24 << 20;
  plan.limits = {.segment_bytes = 8 << 20};
  plan.network.buffer_bytes = Network::Quality().buffer_bytes;
  plan.settings.erase("maxmemory-process");
  plan.settings.erase("wal-memory-size");
  plan.settings["rdb-save"] = "no";
  plan.settings["tiering"] = random.Percent(50) ? "yes" : random.Percent(30) ? "followers" : "no";
  plan.only_evicts = plan.Has("cache") || random.Percent(30);
  plan.keeps_data = !plan.only_evicts;
  plan.settings["maxmemory-policy"] = plan.only_evicts ? "allkeys-lru" : "noeviction";
  return true;
}

// The first error in a reply, or an empty string.
std::string ErrorWithin(const Reply& reply) {
  if (IsError(reply)) return reply.text;
  for (const Reply& element : reply.elements) {
    if (std::string error = ErrorWithin(element); !error.empty()) return error;
  }
  return "";
}

Words Concatenated(Words head, const Words& tail) {
  head.insert(head.end(), tail.begin(), tail.end());
  return head;
}

std::vector<Words> ForEachKey(const std::string& name, const Words& keys, const Words& rest = {}) {
  std::vector<Words> commands;
  commands.reserve(keys.size());
  for (const std::string& key : keys) commands.push_back(Concatenated({name, key}, rest));
  return commands;
}

class FullNodeClient {
 public:
  explicit FullNodeClient(Stage& stage) : stage_(stage) { client_.timeout = 60 * kSecond; }

  void Run() {
    // A store counts each page with the size of its allocation.
    const uint64_t stored_pages =
        kFullContainerBytes / 8 * 3 / storage::AllocationBytes(page_bytes_);
    AddPages(is_bounded_ ? stored_pages * page_bytes_
                         : kFullContainerBytes * (compresses_ ? 2 : 1));
    stage_.Sleep(2 * kSecond);
    for (int round = 0; round < 4; ++round) {
      const uint64_t kind = random_.Below(12);
      if (kind >= 10) {
        PopJobs("{full}jobs:" + std::to_string(round));
      } else if (kind < 3) {
        MarkPages(/*offset=*/std::to_string(round));
      } else if (kind < 6) {
        ReadPages();
      } else if (kind < 9) {
        TakeList("{full}list:" + std::to_string(round));
      } else if (tiering_ == "yes") {
        return AskColdSets();
      } else if (is_bounded_) {
        return LeaveEntriesPending();
      }
      client_.Disconnect();  // The next request goes to any node.
      stage_.Think(kSecond);
    }
    if (random_.Percent(20)) SendManyPipelines();
  }

 private:
  // Half of the sizes are near the bound, and the others of any magnitude below it.
  uint64_t DrawBytes() {
    const uint64_t bytes = random_.Between(ordinary_bytes_max_ / 2, ordinary_bytes_max_);
    return random_.Percent(50) ? bytes : bytes >> random_.Below(8);
  }

  // With compression, a page shrinks to a little more than a third.
  std::string DrawNoise() {
    std::string noise(compresses_ ? page_bytes_ / 2 : 0, '\0');
    for (char& each : noise) each = static_cast<char>('0' + random_.Next() % 64);
    return noise;
  }

  // Pages are mostly zeros, so that the simulated network and disk have little to carry.
  // SETRANGE leaves spare capacity, which a copy lacks.
  Words NewPage() {
    const std::string number = std::to_string(pages_.size());
    const std::string& key =
        pages_.emplace_back(has_one_slot_ ? "{full}" + number : "{full:" + number + "}");
    const std::string script =
        "redis.call('SETRANGE', KEYS[2], ARGV[1], 'x') "
        "if ARGV[2] ~= '' then redis.call('SETRANGE', KEYS[2], 0, ARGV[2]) end "
        "redis.call('COPY', KEYS[2], KEYS[1]) redis.call('DEL', KEYS[2])";
    return {"EVAL", script, "2", key, key + ":new", std::to_string(page_bytes_ - 1), DrawNoise()};
  }

  void AddPages(uint64_t bytes) {
    for (uint64_t count = bytes / page_bytes_; count > 0; --count) client_.Insist(NewPage());
  }

  Words DrawPages(uint64_t bytes) {
    const uint64_t count = std::clamp<uint64_t>(bytes / page_bytes_, 1, pages_.size());
    const auto first =
        pages_.begin() + static_cast<ptrdiff_t>(random_.Below(pages_.size() - count + 1));
    return {first, first + static_cast<ptrdiff_t>(count)};
  }

  void Begin(const std::string& name, uint64_t bytes) {
    work_ = name + " of " + std::to_string(bytes) + " bytes";
    may_fail_ = bytes > sure_bytes_max_ || !stage_.plan.faults.empty();
    stage_.Note("full-nodes: " + work_);
    stage_.Count("full-nodes: " + name);
  }

  void Complain(const std::string& what) {
    stage_.Violation("on a full node, " + work_ + " " + what);
  }

  bool Succeeded(const Reply& reply) {
    const std::string error = ErrorWithin(reply);
    if (!error.empty() && !may_fail_) Complain("is refused: " + error);
    return error.empty();
  }

  Reply Pipeline(const std::vector<Words>& commands) {
    return {Reply::Kind::kArray, "", client_.Pipeline(commands)};
  }

  Reply Transaction(std::vector<Words> commands) {
    commands.insert(commands.begin(), {"MULTI"});
    commands.push_back({"EXEC"});
    return std::move(client_.Pipeline(commands).back());
  }

  // The script finds the keys in ARGV, and may declare only the first.
  Reply Script(const std::string& source, const Words& keys) {
    const bool declares = random_.Percent(50) || !(stage_.plan.Has("one-redis") || has_one_slot_);
    const Words declared = declares ? keys : Words{keys[0]};
    return client_.Call(Concatenated(
        Concatenated({"EVAL", source, std::to_string(declared.size())}, declared), keys));
  }

  // Small writes to many values, sometimes to more than fit into memory.
  void MarkPages(const std::string& offset) {
    const Words keys = DrawPages(random_.Percent(30) ? kFullContainerBytes : DrawBytes());
    const bool is_script = random_.Percent(50);
    Begin(is_script ? "a script on pages" : "a MULTI on pages", keys.size() * page_bytes_);
    const Reply reply = is_script
                            ? Script("for _, key in ipairs(ARGV) do redis.call('SETRANGE', key, " +
                                         offset + ", '+') end",
                                     keys)
                            : Transaction(ForEachKey("SETRANGE", keys, {offset, "+"}));
    const std::string error = ErrorWithin(reply);
    const bool is_unknown = OutcomeOf(reply) == linearizability::Outcome::kUnknown;
    bool has_run = error.empty();
    for (const std::string& key : keys) {
      const bool is_marked = client_.Insist({"GETRANGE", key, offset, offset}).text == "+";
      if (is_marked && !has_run && !is_unknown) return Complain("writes, but gets " + error);
      if (!is_marked && has_run && !stage_.evictions.MayInclude(key))
        return Complain("omits " + key);
      has_run = has_run || is_marked;
    }
    Succeeded(reply);
  }

  void ReadPages() {
    const Words keys = DrawPages(DrawBytes());
    const uint64_t form = random_.Below(3);
    Begin(form == 0   ? "an MGET"
          : form == 1 ? "a pipeline of GET"
                      : "a MULTI of GET",
          keys.size() * page_bytes_);
    const Reply reply = form == 0   ? client_.Call(Concatenated({"MGET"}, keys))
                        : form == 1 ? Pipeline(ForEachKey("GET", keys))
                                    : Transaction(ForEachKey("GET", keys));
    if (!Succeeded(reply)) return;
    for (size_t i = 0; i < keys.size(); ++i) {
      const std::string& value = reply.elements.at(i).text;
      const bool is_whole = value.size() == page_bytes_ && value.back() == 'x';
      if (!is_whole && !stage_.evictions.MayInclude(keys[i])) Complain("misreads " + keys[i]);
    }
  }

  // The client gets the elements, or they stay.
  void TakeList(const std::string& key) {
    constexpr uint64_t kElementBytes = 1000;
    constexpr uint64_t kPerPush = 25;
    const uint64_t length = DrawBytes() / kElementBytes / kPerPush * kPerPush;
    Begin("RPUSH", kPerPush * kElementBytes);
    const Words push =
        Concatenated({"RPUSH", key}, Words(kPerPush, std::string(kElementBytes, 'e')));
    bool is_built = true;
    for (uint64_t pushed = 0; is_built && pushed < length; pushed += kPerPush)
      is_built = Succeeded(client_.Call(push));
    if (is_built) {
      const bool is_script = random_.Percent(50);
      Begin(is_script ? "a script that takes a list" : "a MULTI that takes a list",
            length * kElementBytes);
      CheckTaken(
          key, length,
          is_script
              ? Script("return {redis.call('LRANGE', ARGV[1], 0, -1), redis.call('DEL', ARGV[1])}",
                       {key})
              : Transaction({{"LRANGE", key, "0", "-1"}, {"DEL", key}}));
    }
    client_.Insist({"DEL", key});
    if (!is_bounded_) AddPages(length * kElementBytes);
  }

  void CheckTaken(const std::string& key, uint64_t length, const Reply& reply) {
    const std::string error = ErrorWithin(reply);
    const uint64_t taken = error.empty() ? reply.elements.at(0).elements.size() : 0;
    const std::string left = client_.Insist({"LLEN", key}).text;
    if (left != std::to_string(length - taken) && !stage_.evictions.MayInclude(key) &&
        OutcomeOf(reply) != linearizability::Outcome::kUnknown)
      Complain("returns " + std::to_string(taken) + " elements and leaves " + left + ": " + error);
    Succeeded(reply);
  }

  // Large jobs follow a small one. Each reaches the client or stays, whatever the memory.
  void PopJobs(const std::string& key) {
    const uint64_t count = std::max<uint64_t>(DrawBytes() / page_bytes_, 2);
    Begin("RPUSH", page_bytes_);
    uint64_t pushed = 0;
    while (pushed < count &&
           Succeeded(client_.Call({"RPUSH", key, std::string(pushed == 0 ? 1 : page_bytes_, 'j')})))
      ++pushed;
    if (pushed == count) {
      Begin("a pipeline of pops", count * page_bytes_);
      const Words script = {"EVAL", "return redis.call('LPOP', KEYS[1])", "1", key};
      const Words pops[] = {{"LPOP", key}, {"BLPOP", key, "1"}, script};
      CheckPopped(key, Pipeline(std::vector(count, pops[random_.Below(3)])));
    }
    client_.Insist({"DEL", key});
  }

  void CheckPopped(const std::string& key, const Reply& replies) {
    const auto is_unknown = [](const Reply& reply) {
      return OutcomeOf(reply) == linearizability::Outcome::kUnknown;
    };
    const std::string refused = std::to_string(std::ranges::count_if(replies.elements, IsError));
    const std::string left = client_.Insist({"LLEN", key}).text;
    if (left != refused && !stage_.evictions.MayInclude(key) &&
        std::ranges::none_of(replies.elements, is_unknown))
      Complain("leaves " + left + " jobs after " + refused + " errors: " + ErrorWithin(replies));
    Succeeded(replies);
  }

  // Forwarding a small command takes many times its size.
  void SendManyPipelines() {
    constexpr size_t kClients = 150;
    const std::vector<Words> commands(500, {"SET", "{full}small", "value"});
    Begin("a pipeline among many", commands.size() * ToResp(commands[0]).size());
    const auto replies = std::make_shared<std::vector<std::vector<std::string>>>();
    const Seat seat = stage_.AnySeat();
    std::deque<Client> clients;
    for (size_t i = 0; i < kClients; ++i) {
      if (clients.emplace_back(stage_, seat).link() == nullptr) clients.pop_back();
    }
    for (Client& client : clients) {
      client.link()->Send(commands, [replies, thread = Thread::current()](const auto& received) {
        replies->push_back(received);
        thread->Wake();
      });
    }
    const bool ended =
        stage_.WaitUntil([&] { return replies->size() == clients.size(); }, client_.timeout);
    if (may_fail_) return;
    if (!ended) return Complain("gets no reply");
    for (const std::vector<std::string>& each : *replies) {
      if (each.empty()) return Complain("is disconnected");
      if (!Succeeded({Reply::Kind::kArray, "", RespValuesOf(each)})) return;
    }
  }

  // A set takes many times as much memory as its record on disk.
  void AskColdSets() {
    constexpr uint64_t kMembers = 5000;
    Words add = {"SADD", "{sets}"};
    for (uint64_t member = 0; member < kMembers; ++member) add.push_back(std::to_string(member));
    client_.Insist(add);
    Words keys;
    while (keys.size() < 250) {
      keys.push_back("{sets}" + std::to_string(keys.size()));
      client_.Insist({"COPY", "{sets}", keys.back()});
    }
    AddPages(kFullContainerBytes / 2);
    Begin("a pipeline over sets", ToResp(add).size());
    const Reply reply = Pipeline(ForEachKey("SISMEMBER", keys, {"5"}));
    if (Succeeded(reply) && !stage_.evictions.MayInclude("{sets}")) {
      for (size_t i = 0; i < keys.size(); ++i) {
        if (reply.elements[i].text != "1" && !stage_.evictions.MayInclude(keys[i]))
          Complain("misreads " + keys[i]);
      }
    }
    client_.Insist(Concatenated({"DEL"}, keys));
  }

  // Consumers read and never acknowledge. A full store may refuse that, and must survive it.
  void LeaveEntriesPending() {
    constexpr int kGroups = 150;
    const std::string key = "{pending}";
    stage_.AwaitSilence();  // Until then, the run's own writes need room.
    client_.Insist(
        {"EVAL", "for i = 1, 2000 do redis.call('XADD', KEYS[1], '*', 'n', i) end", "1", key});
    for (int group = 0; group < kGroups; ++group)
      client_.Insist({"XGROUP", "CREATE", key, std::to_string(group), "0"});
    const auto kept_pages = std::ssize(pages_);
    for (uint64_t bytes = 0; bytes < kFullContainerBytes; bytes += page_bytes_) {
      if (IsError(client_.Call(NewPage()))) break;
    }
    Begin("pending entries", kFullContainerBytes);
    for (int group = 0; group < kGroups; ++group) {
      const Words read = {"XREADGROUP", "GROUP", std::to_string(group),
                          "worker",     "COUNT", "100",
                          "STREAMS",    key,     ">"};
      if (!Succeeded(Pipeline(std::vector(20, read)))) break;
    }
    client_.Insist({"DEL", key});
    // The run's last checks write, which a full store may refuse.
    for (const std::string& page : std::span(pages_.begin() + kept_pages, pages_.end()))
      client_.Insist({"DEL", page});
  }

  Stage& stage_;
  Random& random_ = stage_.random;
  const std::string tiering_ = stage_.plan.settings.at("tiering");
  const bool compresses_ = stage_.plan.Has("compression");
  // Such a store cannot make room, so its work must fit beside its pages.
  const bool is_bounded_ = tiering_ != "yes" && !stage_.plan.only_evicts;
  const uint64_t ordinary_bytes_max_ = kFullContainerBytes / (is_bounded_ ? 32 : 10);
  const bool has_one_slot_ = random_.Percent(50);
  // maxmemory_request is a thirty-second of this container. Work across partitions counts twice.
  const uint64_t promised_bytes_ =
      kFullContainerBytes / (has_one_slot_ || stage_.plan.partitions == 1 ? 32 : 64);
  const uint64_t sure_bytes_max_ = tiering_ == "yes" ? ordinary_bytes_max_ : promised_bytes_;
  const uint64_t page_bytes_ = random_.Between(250'000, 500'000) >> random_.Below(4);
  Client client_{stage_};
  Words pages_;
  std::string work_;  // Describes the present work.
  bool may_fail_ = false;
};

}  // namespace

const Workload kFullNodes = {"full-nodes", 30, PrepareFullNodes,
                             [](Stage& stage) { FullNodeClient(stage).Run(); },
                             "registers compression"};

}  // namespace sim
