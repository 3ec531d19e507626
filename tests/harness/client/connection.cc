#include "tests/harness/client/connection.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <csignal>

#include "discovery/static_seeds.h"

namespace harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

timeval ToTimeval(milliseconds time) {
  return {.tv_sec = time.count() / 1000, .tv_usec = time.count() % 1000 * 1000};
}

}  // namespace

Connection::Connection(const std::string& address, milliseconds connect_limit,
                       milliseconds silence_limit) {
  std::signal(SIGPIPE, SIG_IGN);  // A server may close the connection during a write.
  const timeval limit = ToTimeval(connect_limit);
  const auto endpoint = discovery::ParseEndpoint(address);
  context_.reset(endpoint ? redisConnectWithTimeout(endpoint->host.c_str(), endpoint->port, limit)
                          : redisConnectUnixWithTimeout(address.c_str(), limit));
  if (connected() && Check(context_->err))
    Check(redisSetTimeout(context_.get(), ToTimeval(silence_limit)));
}

bool Connection::Check(int status) {
  if (status == REDIS_OK) return true;
  closed_by_server_ =
      context_->err == REDIS_ERR_EOF || (context_->err == REDIS_ERR_IO && errno == ECONNRESET);
  error_ = context_->errstr;
  Close();
  return false;
}

void Connection::CloseIfServerHas() {
  char byte = 0;
  if (connected() && recv(context_->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0) Close();
}

void Connection::Append(const Command& command) {
  if (!connected()) return;
  std::vector<const char*> data;
  std::vector<size_t> sizes;
  for (const std::string& argument : command) {
    data.push_back(argument.data());
    sizes.push_back(argument.size());
  }
  const auto count = static_cast<int>(data.size());
  Check(redisAppendCommandArgv(context_.get(), count, data.data(), sizes.data()));
}

bool Connection::Flush() {
  for (int done = 0; connected() && done == 0;) Check(redisBufferWrite(context_.get(), &done));
  return connected();
}

Reply Connection::Receive() {
  void* raw = nullptr;
  if (connected()) Check(redisGetReply(context_.get(), &raw));
  return Reply(static_cast<redisReply*>(raw));
}

Reply Connection::ReceiveBefore(steady_clock::time_point deadline) {
  void* raw = nullptr;
  while (Flush() && Check(redisGetReplyFromReader(context_.get(), &raw)) && raw == nullptr) {
    const auto left = std::chrono::ceil<milliseconds>(deadline - steady_clock::now());
    if (left.count() <= 0) break;
    pollfd readable = {.fd = context_->fd, .events = POLLIN, .revents = 0};
    if (poll(&readable, 1, static_cast<int>(left.count())) > 0)
      Check(redisBufferRead(context_.get()));
  }
  return Reply(static_cast<redisReply*>(raw));
}

Reply Connection::Call(const Command& command) {
  Append(command);
  return Receive();
}

}  // namespace harness
