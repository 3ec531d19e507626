#include "tests/harness/crash/pipelined_reader.h"

#include <poll.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "discovery/static_seeds.h"

namespace crash {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr size_t kUnansweredMax = 500;
constexpr timeval kDial = {.tv_sec = 0, .tv_usec = 200'000};

}  // namespace

bool PipelinedReader::Connect() {
  if (context_ != nullptr) return true;
  const auto endpoint = discovery::ParseEndpoint(node_);
  if (!endpoint) return false;
  context_.reset(redisConnectWithTimeout(endpoint->host.c_str(), endpoint->port, kDial));
  if (context_ != nullptr && context_->err != 0) context_.reset();
  return context_ != nullptr;
}

void PipelinedReader::Disconnect() {
  context_.reset();
  asked_.clear();
}

void PipelinedReader::Send(Kind kind, const std::string& object) {
  if (!Connect() || asked_.size() >= kUnansweredMax) return;
  Answer question = {.kind = kind, .object = object, .step = FinalRead(kind, object), .result = {}};
  std::vector<const char*> data;
  std::vector<size_t> sizes;
  for (const std::string& argument : question.step.wire[0]) {
    data.push_back(argument.data());
    sizes.push_back(argument.size());
  }
  question.result.invoked = steady_clock::now();
  redisAppendCommandArgv(context_.get(), static_cast<int>(data.size()), data.data(), sizes.data());
  asked_.push_back(std::move(question));
  int is_sent = 0;
  while (is_sent == 0) {
    if (redisBufferWrite(context_.get(), &is_sent) != REDIS_OK) return Disconnect();
  }
}

std::vector<PipelinedReader::Answer> PipelinedReader::Receive(steady_clock::time_point deadline) {
  std::vector<Answer> answers;
  while (true) {
    const auto left = std::chrono::ceil<milliseconds>(deadline - steady_clock::now());
    if (left <= milliseconds(0)) return answers;
    if (context_ == nullptr) {
      std::this_thread::sleep_for(left);
      return answers;
    }
    pollfd readable = {.fd = context_->fd, .events = POLLIN, .revents = 0};
    if (poll(&readable, 1, static_cast<int>(left.count())) <= 0) continue;
    if (redisBufferRead(context_.get()) != REDIS_OK) {
      Disconnect();
      continue;
    }
    void* raw = nullptr;
    while (redisGetReplyFromReader(context_.get(), &raw) == REDIS_OK && raw != nullptr &&
           !asked_.empty()) {
      Answer answer = std::move(asked_.front());
      asked_.pop_front();
      answer.result.reply.reset(static_cast<redisReply*>(raw));
      answer.result.returned = steady_clock::now();
      answer.result.fate = Fate::kAcknowledged;
      if (answer.result.reply->type == REDIS_REPLY_ERROR) {
        answer.result.error = answer.result.reply->str;
        const bool is_uncertain = answer.result.error.starts_with("UNCERTAIN");
        answer.result.fate = is_uncertain ? Fate::kUnknown : Fate::kRefused;
      }
      answers.push_back(std::move(answer));
      raw = nullptr;
    }
  }
}

}  // namespace crash
