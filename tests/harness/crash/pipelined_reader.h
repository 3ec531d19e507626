// Pipelines reads through one node, so that a paused node finds requests in its sockets when it
// resumes.
#pragma once

#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "tests/harness/crash/cluster_client.h"
#include "tests/harness/crash/workload.h"

namespace crash {

// Not thread-safe.
class PipelinedReader {
 public:
  struct Answer {
    Kind kind;
    std::string object;
    Step step;
    Result result;
  };

  explicit PipelinedReader(std::string node) : node_(std::move(node)) {}

  // Requests the whole object, unless too many reads are pending or the node is unreachable.
  void Send(Kind kind, const std::string& object);

  // Waits until the deadline and returns the replies received. Reads on a broken connection are
  // dropped, because an unanswered read does not constrain the history.
  std::vector<Answer> Receive(std::chrono::steady_clock::time_point deadline);

 private:
  const std::string node_;
  harness::Connection connection_;
  std::deque<Answer> asked_;
};

}  // namespace crash
