#include "tools/client/connection.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "resp/writer.h"

namespace client {
namespace {

constexpr size_t kBufferBytes = 64 << 10;
constexpr size_t kLineBytesMax = 1 << 20;
constexpr int64_t kLengthMax = int64_t{4} << 30;  // Memory grows only with what really arrives.
constexpr int kDepthMax = 64;

}  // namespace

void AppendCommand(std::string& wire, const Words& words) {
  resp::Writer writer(wire, 2);
  writer.Array(words.size());
  for (const std::string& word : words) writer.Bulk(word);
}

Connection::Connection(Address address, std::unique_ptr<Socket> socket, int64_t timeout_ms)
    : address_(std::move(address)),
      socket_(std::move(socket)),
      timeout_ms_(timeout_ms),
      buffer_(kBufferBytes) {}

Result<Connection> Connection::Open(const Url& url, const ConnectOptions& options) {
  return Open(url, url.address, options);
}

Result<Connection> Connection::Open(const Url& url, const Address& address,
                                    const ConnectOptions& options) {
  Result<std::unique_ptr<Socket>> socket =
      Socket::Open(address, url.tls, options.connect_timeout_ms);
  if (!socket) return std::unexpected(socket.error());
  Connection connection(address, std::move(*socket), options.connect_timeout_ms);
  if (Status status = connection.LogIn(url, options.protocol); !status)
    return std::unexpected(status.error());
  connection.set_timeout_ms(options.timeout_ms);
  return connection;
}

Status Connection::LogIn(const Url& url, int protocol) {
  std::vector<Words> steps;
  if (!url.user.empty()) {
    steps.push_back({"AUTH", url.user, url.password});
  } else if (!url.password.empty()) {
    steps.push_back({"AUTH", url.password});
  }
  if (protocol != 2) steps.push_back({"HELLO", std::to_string(protocol)});
  for (const Words& step : steps) {
    if (const Result<Reply> reply = Call(step); !reply) return std::unexpected(reply.error());
  }
  return {};
}

Result<Reply> Connection::Call(const Words& words) {
  if (Status sent = Send(words); !sent) return std::unexpected(sent.error());
  Result<Reply> reply = Read();
  if (reply && reply->is_error()) return Fail(Code::kRefused, reply->text);
  return reply;
}

Result<std::vector<Reply>> Connection::Pipeline(std::span<const Words> commands) {
  std::string wire;
  for (const Words& words : commands) AppendCommand(wire, words);
  if (Status sent = SendBytes(wire); !sent) return std::unexpected(sent.error());
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    Result<Reply> reply = Read();
    if (!reply) return std::unexpected(reply.error());
    replies.push_back(std::move(*reply));
  }
  return replies;
}

Status Connection::Send(const Words& words) {
  std::string wire;
  AppendCommand(wire, words);
  return SendBytes(wire);
}

Status Connection::SendBytes(std::string_view wire) {
  if (broken_) return std::unexpected(*broken_);
  if (Status sent = socket_->Send(wire, timeout_ms_); !sent) return Break(sent.error());
  return {};
}

Result<Reply> Connection::Read() { return ReadNested(0); }

Result<Reply> Connection::ReadNested(int depth) {
  using Type = Reply::Type;
  const Result<std::string> line = ReadLine();
  if (!line) return std::unexpected(line.error());
  if (line->empty() || depth > kDepthMax) return BreakAt(*line);
  const char kind = line->front();
  std::string rest = line->substr(1);
  if (kind == '+' || kind == '(') return Reply{.type = Type::kString, .text = std::move(rest)};
  if (kind == '-') return Reply{.type = Type::kError, .text = std::move(rest)};
  if (kind == ',') return Reply{.type = Type::kDouble, .text = std::move(rest)};
  if (kind == '#') return Reply{.type = Type::kBoolean, .integer = rest == "t" ? 1 : 0};
  if (kind == '_' || *line == "$-1" || *line == "*-1") return Reply{};

  const std::optional<int64_t> number = base::ParseNumber<int64_t>(rest);
  if (!number) return BreakAt(*line);
  if (kind == ':')
    return Reply{.type = Type::kInteger, .text = std::move(rest), .integer = *number};
  if (*number < 0 || *number > kLengthMax) return BreakAt(*line);
  const auto length = static_cast<size_t>(*number);
  if (kind == '$' || kind == '=' || kind == '!') return ReadBulk(kind, length);
  if (kind == '*' || kind == '~' || kind == '>' || kind == '%')
    return ReadElements(kind, length, depth);
  if (kind != '|') return BreakAt(*line);
  Result<Reply> attributes = ReadElements('%', length, depth);
  if (!attributes) return attributes;
  return ReadNested(depth + 1);
}

Result<Reply> Connection::ReadBulk(char kind, size_t size) {
  Reply reply{.type = kind == '!' ? Reply::Type::kError : Reply::Type::kString};
  while (reply.text.size() < size) {
    const Result<std::string_view> bytes = ReadSome(size - reply.text.size());
    if (!bytes) return Break(bytes.error());
    reply.text += *bytes;
  }
  const Result<std::string> end = ReadLine();
  if (!end) return std::unexpected(end.error());
  if (!end->empty()) return BreakAt(*end);
  if (kind == '=') reply.text.erase(0, 4);  // The format, such as "txt:".
  return reply;
}

Result<Reply> Connection::ReadElements(char kind, size_t count, int depth) {
  Reply reply{.type = kind == '%' ? Reply::Type::kMap : Reply::Type::kArray};
  for (size_t left = kind == '%' ? 2 * count : count; left > 0; --left) {
    Result<Reply> element = ReadNested(depth + 1);
    if (!element) return element;
    reply.elements.push_back(std::move(*element));
  }
  return reply;
}

Result<std::string> Connection::ReadLine() {
  std::string line;
  while (!line.ends_with('\n')) {
    if (line.size() > kLineBytesMax) return BreakAt(line);
    if (Status filled = Fill(timeout_ms_); !filled) return Break(filled.error());
    const size_t size = std::min(unread_.find('\n'), unread_.size() - 1) + 1;
    line += unread_.substr(0, size);
    unread_.remove_prefix(size);
  }
  line.resize(line.size() - (line.ends_with("\r\n") ? 2 : 1));
  return line;
}

Result<std::string_view> Connection::ReadSome(size_t size_max) {
  if (Status filled = Fill(timeout_ms_); !filled) return std::unexpected(filled.error());
  const std::string_view bytes = unread_.substr(0, size_max);
  unread_.remove_prefix(bytes.size());
  return bytes;
}

Result<bool> Connection::WaitForInput(int64_t timeout_ms) {
  const Status filled = Fill(timeout_ms);
  if (broken_) return std::unexpected(*broken_);
  return filled.has_value();
}

Status Connection::Fill(int64_t timeout_ms) {
  if (broken_) return std::unexpected(*broken_);
  if (!unread_.empty()) return {};
  const Result<size_t> size = socket_->Receive(buffer_, timeout_ms);
  if (!size)
    return size.error().code == Code::kTimeout ? std::unexpected(size.error())
                                               : Break(size.error());
  unread_ = {buffer_.data(), *size};
  return {};
}

std::unexpected<Error> Connection::Break(const Error& error) {
  broken_ = error;
  socket_.reset();
  return std::unexpected(error);
}

std::unexpected<Error> Connection::BreakAt(std::string_view bytes) {
  std::string shown(bytes.substr(0, 40));
  std::ranges::replace_if(
      shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return Break({Code::kLost, address_.ToString() + " sent \"" + shown + "\" instead of a reply"});
}

}  // namespace client
