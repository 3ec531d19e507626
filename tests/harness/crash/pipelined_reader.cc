#include "tests/harness/crash/pipelined_reader.h"

#include <thread>
#include <utility>

namespace crash {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr size_t kUnansweredMax = 500;
constexpr milliseconds kDial(200);
constexpr milliseconds kSendLimit(60'000);

}  // namespace

void PipelinedReader::Send(Kind kind, const std::string& object) {
  if (!connection_.connected()) {
    asked_.clear();
    connection_ = harness::Connection(node_, kDial, kSendLimit);
  }
  if (asked_.size() >= kUnansweredMax) return;
  Answer question = {.kind = kind, .object = object, .step = FinalRead(kind, object), .result = {}};
  question.result.invoked = steady_clock::now();
  connection_.Append(question.step.wire[0]);
  if (connection_.Flush()) asked_.push_back(std::move(question));
}

std::vector<PipelinedReader::Answer> PipelinedReader::Receive(steady_clock::time_point deadline) {
  std::vector<Answer> answers;
  while (Reply reply = connection_.ReceiveBefore(deadline)) {
    if (asked_.empty()) continue;
    Result& result = answers.emplace_back(std::move(asked_.front())).result;
    asked_.pop_front();
    result.returned = steady_clock::now();
    result.fate = Fate::kAcknowledged;
    if (reply->type == REDIS_REPLY_ERROR) {
      result.error = reply->str;
      result.fate = result.error.starts_with("UNCERTAIN") ? Fate::kUnknown : Fate::kRefused;
    }
    result.reply = std::move(reply);
  }
  std::this_thread::sleep_until(deadline);  // A lost connection ends the loop early.
  return answers;
}

}  // namespace crash
