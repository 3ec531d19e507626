// Workers take jobs with BLPOP or XREADGROUP while their nodes restart in order. A stopping node
// answers every command that has run, so exactly the acknowledged jobs arrive, each once.
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

class JobQueue {
 public:
  explicit JobQueue(Stage& stage) : stage_(stage) {}

  void Run() {
    if (is_stream_) Client(stage_).Insist({"XGROUP", "CREATE", key_, "workers", "0", "MKSTREAM"});
    std::vector<std::function<void()>> threads(2 * stage_.plan.nodes, [this] { Consume(); });
    threads.emplace_back([this] { Produce(); });
    stage_.Together(threads);
    for (const auto& [job, balance] : balances_) {
      if (balance > 0) stage_.Violation("a planned operation loses the job of " + job);
      if (balance < 0) stage_.Violation("the job of " + job + " comes twice, or unacknowledged");
    }
  }

 private:
  bool IsAnyNodeLeaving() {
    for (Seat seat = 1; seat <= stage_.plan.nodes; ++seat) {
      if (stage_.machine(seat).stopping() && stage_.machine(seat).running()) return true;
    }
    return false;
  }

  void Produce() {
    Client client(stage_);
    for (; !stage_.calm(); stage_.Think(40 * kMillisecond)) {
      if (!IsAnyNodeLeaving() && stage_.random.Percent(90)) continue;
      const std::string job = std::to_string(stage_.now()) + " us";
      const Reply reply = client.Call(is_stream_ ? Words{"XADD", key_, "*", "job", job}
                                                 : Words{"RPUSH", key_, job});
      if (!IsError(reply)) ++balances_[job];
    }
    has_produced_ = true;
  }

  void Consume() {
    const Words take = is_stream_ ? Words{"XREADGROUP", "GROUP", "workers", "worker", "COUNT", "1",
                                          "BLOCK",      "2000",  "STREAMS", key_,     ">"}
                                  : Words{"BLPOP", key_, "2"};
    Client client(stage_);
    while (true) {
      const bool may_end = has_produced_;
      const Reply reply = client.Call(take);
      if (reply.kind == Reply::Kind::kNil && may_end) return;
      if (IsError(reply)) stage_.Think(100 * kMillisecond);
      if (reply.elements.empty()) continue;
      const Reply* job = &reply;
      while (!job->elements.empty()) job = &job->elements.back();
      --balances_[job->text];
      stage_.Count("jobs: taken with " + take[0]);
      if (stage_.random.Percent(20)) client.Disconnect();  // Restarted nodes get workers again.
    }
  }

  Stage& stage_;
  const bool is_stream_ = stage_.random.Percent(40);
  const std::string key_ = "jobs:" + std::to_string(stage_.random.Below(1000));
  std::map<std::string, int> balances_;  // By job: acknowledged minus taken.
  bool has_produced_ = false;
};

bool PrepareJobs(Plan& plan, Random& /*random*/) { return plan.Has("planned") && plan.keeps_data; }

}  // namespace

const Workload kJobs = {"jobs", 60, PrepareJobs, [](Stage& stage) { JobQueue(stage).Run(); }};

}  // namespace sim
