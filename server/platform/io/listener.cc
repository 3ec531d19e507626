#include "server/platform/io/listener.h"

#include <linux/filter.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstring>
#include <functional>
#include <optional>
#include <utility>

#include "base/system_random.h"
#include "server/platform/io/receive_buffer.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kHandshakeMs = 10;  // Several round trips between zones.

// An errno value and its description.
struct Failure {
  int code = 0;
  std::string what;
};

// Whether the error means that the machine lacks IPv6 or the address.
bool IsMissing(int code) {
  return code == EADDRNOTAVAIL || code == EAFNOSUPPORT || code == EPROTONOSUPPORT;
}

using Addresses = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

Addresses Resolve(const std::string& host, int port, Failure& failure) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const char* name = host.c_str();
  if (host.empty() || host == "*") name = "0.0.0.0";
  if (host == "::*") name = "::";  // Redis's notation for all IPv6 addresses.
  const int result = getaddrinfo(name, std::to_string(port).c_str(), &hints, &found);
  if (result != 0) failure = {EINVAL, gai_strerror(result)};
  return {found, freeaddrinfo};
}

// Whether a listener on `all` also gets the connections to `one`.
bool Covers(const addrinfo& all, const addrinfo& one) {
  if (all.ai_family != one.ai_family) return false;
  if (std::memcmp(all.ai_addr, one.ai_addr, one.ai_addrlen) == 0) return true;
  if (all.ai_family == AF_INET6) {
    return IN6_IS_ADDR_UNSPECIFIED(&reinterpret_cast<const sockaddr_in6*>(all.ai_addr)->sin6_addr);
  }
  return reinterpret_cast<const sockaddr_in*>(all.ai_addr)->sin_addr.s_addr == INADDR_ANY;
}

// Addresses may be named twice, as localhost and 127.0.0.1, or lie within another one, as in "* ::1
// 127.0.0.1". One socket then serves both.
bool IsCovered(const std::vector<Addresses>& addresses, size_t index) {
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (i == index || !addresses[i] || !Covers(*addresses[i], *addresses[index])) continue;
    if (i < index || !Covers(*addresses[index], *addresses[i])) return true;
  }
  return false;
}

// Binds a socket without listening. On failure, returns -1 and sets `failure`.
//
// A socket without SO_REUSEPORT can listen only on a free port, and then excludes all others. The
// process's first socket therefore gets the option after it listens, and its other sockets listen
// later. If two processes start at the same time, one is always refused.
int BoundSocket(const addrinfo& address, const Listener::Port& port, Failure& failure) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  if (fd >= 0 && address.ai_family == AF_INET6)
    setsockopt(fd, IPPROTO_IPV6, 26 /*IPV6_V6ONLY*/, &on, sizeof on);
  const auto mark = static_cast<uint32_t>(port.mark);
  if (mark != 0 && setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof mark) != 0) {
    logging::Warn("cannot set socket-mark-id {}: {}", mark, std::strerror(errno));
  }
  const bool bound =
      fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      (port.first || setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) == 0) &&
      bind(fd, address.ai_addr, address.ai_addrlen) == 0;
  if (bound) return fd;
  failure = {errno, std::strerror(errno)};
  if (fd >= 0) close(fd);
  return -1;
}

// Lets the other sockets of this process listen on the same port.
int LetOthersShare(const uv_stream_t& listening) {
  const int on = 1;
  int fd = -1;
  const int result = uv_fileno(reinterpret_cast<const uv_handle_t*>(&listening), &fd);
  if (result != 0) return result;
  const bool shares = setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) == 0;
  return shares ? 0 : uv_translate_sys_error(errno);
}

// Whether a process listens there. The socket file of a killed process refuses connections.
bool IsServed(const sockaddr_un& address) {
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return false;
  const int result = connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address);
  const bool served = result == 0 || errno == EAGAIN;  // Its backlog is full.
  close(fd);
  return served;
}

int BoundPath(const std::string& path, int permissions, std::string& error) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) {
    error = "the path is longer than " + std::to_string(sizeof address.sun_path - 1) + " bytes";
    return -1;
  }
  std::memcpy(address.sun_path, path.data(), path.size());
  if (IsServed(address)) {
    error = "another process listens there";
    return -1;
  }
  unlink(path.c_str());  // Removes the file of a killed process, as Redis does.
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd >= 0 && bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) {
    if (permissions != 0) chmod(path.c_str(), static_cast<mode_t>(permissions));
    return fd;
  }
  error = std::strerror(errno);
  if (fd >= 0) close(fd);
  return -1;
}

// Lets one process at a time take a socket's path, or begin to listen there. Otherwise one could
// find the path unserved, and remove it just after the other has begun to serve it. The lock is an
// abstract socket name, which leaves no file behind. After a second it is done without.
class PathLock {
 public:
  explicit PathLock(const std::string& path) : fd_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    const std::string name = "loomcache-" + std::to_string(std::hash<std::string>()(path));
    name.copy(address.sun_path + 1, name.size());
    for (int tries = 0; tries < 1000; ++tries) {
      const int result = bind(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address);
      if (result == 0 || errno != EADDRINUSE) return;
      usleep(1000);
    }
  }
  PathLock(const PathLock&) = delete;
  PathLock& operator=(const PathLock&) = delete;
  ~PathLock() {
    if (fd_ >= 0) close(fd_);
  }

 private:
  const int fd_;
};

// Creates an unconnected stream of the listener's type.
Stream MakeStream(const uv_stream_t& server) {
  Stream stream;
  if (server.type == UV_NAMED_PIPE) {
    auto pipe = MakeHandle<uv_pipe_t>(
        [&](uv_pipe_t* raw) { return uv_pipe_init(server.loop, raw, 0); }, nullptr);
    stream.reset(reinterpret_cast<uv_stream_t*>(pipe.release()));
  } else {
    auto tcp =
        MakeHandle<uv_tcp_t>([&](uv_tcp_t* raw) { return uv_tcp_init(server.loop, raw); }, nullptr);
    stream.reset(reinterpret_cast<uv_stream_t*>(tcp.release()));
  }
  return stream;
}

}  // namespace

// Removes the socket file on destruction, unless another process has taken the path.
class Listener::SocketFile {
 public:
  explicit SocketFile(std::string path) : path_(std::move(path)), identity_(Identity()) {}
  ~SocketFile() {
    if (IsOurs()) unlink(path_.c_str());
  }
  SocketFile(const SocketFile&) = delete;
  SocketFile& operator=(const SocketFile&) = delete;

  bool IsOurs() const { return Identity() == identity_; }
  const std::string& path() const { return path_; }

 private:
  std::pair<dev_t, ino_t> Identity() const {
    struct stat status {};
    if (stat(path_.c_str(), &status) != 0) return {};
    return {status.st_dev, status.st_ino};
  }

  const std::string path_;
  const std::pair<dev_t, ino_t> identity_;
};

Listener::Listener(EventLoop& loop, OnAccept on_accept)
    : setups_(loop.setups()), on_accept_(std::move(on_accept)), close_timer_(loop, [this] {
        AcceptPending();
        server_.reset();
      }) {}
Listener::~Listener() = default;

bool Listener::Bind(EventLoop& loop, const std::vector<std::string>& hosts, const Port& port,
                    const OnAccept& on_accept, std::vector<std::unique_ptr<Listener>>& listeners,
                    std::string& error) {
  const auto is_optional = [](const std::string& host) { return host.starts_with('-'); };
  std::vector<Addresses> addresses;
  std::vector<Failure> failures(hosts.size());
  for (size_t i = 0; i < hosts.size(); ++i) {
    const std::string host = hosts[i].substr(is_optional(hosts[i]) ? 1 : 0);
    addresses.push_back(Resolve(host, port.number, failures[i]));
  }
  for (size_t i = 0; i < hosts.size(); ++i) {
    if (addresses[i] && IsCovered(addresses, i)) continue;
    const bool optional = is_optional(hosts[i]);
    const std::string name = hosts[i].substr(optional ? 1 : 0) + ":" + std::to_string(port.number);
    Failure& failure = failures[i];
    const int fd = addresses[i] ? BoundSocket(*addresses[i], port, failure) : -1;
    if (fd < 0 && optional && IsMissing(failure.code)) continue;
    if (fd < 0) {
      error = name + ": " + failure.what;
      return false;
    }
    std::unique_ptr<Listener> listener(new Listener(loop, on_accept));
    auto tcp = MakeHandle<uv_tcp_t>([&loop](uv_tcp_t* raw) { return uv_tcp_init(loop.raw(), raw); },
                                    listener.get());
    if (const int result = uv_tcp_open(tcp.get(), fd); result != 0) {
      close(fd);
      error = uv_strerror(result);
      return false;
    }
    listener->server_.reset(reinterpret_cast<uv_stream_t*>(tcp.release()));
    listeners.push_back(std::move(listener));
  }
  return true;
}

std::vector<std::string> Listener::AddressesOf(const std::vector<std::string>& hosts) {
  std::vector<std::string> addresses;
  for (const std::string& host : hosts) {
    Failure ignored;
    const Addresses found = Resolve(host.substr(host.starts_with('-') ? 1 : 0), 0, ignored);
    char text[INET6_ADDRSTRLEN];
    if (found && uv_ip_name(found->ai_addr, text, sizeof text) == 0) addresses.emplace_back(text);
  }
  return addresses;
}

std::unique_ptr<Listener> Listener::BindPath(EventLoop& loop, const std::string& path,
                                             int permissions, OnAccept on_accept,
                                             std::string& error) {
  const PathLock lock(path);
  const int fd = BoundPath(path, permissions, error);
  if (fd < 0) return nullptr;
  std::unique_ptr<Listener> listener(new Listener(loop, std::move(on_accept)));
  listener->file_ = std::make_unique<SocketFile>(path);
  auto pipe = MakeHandle<uv_pipe_t>(
      [&loop](uv_pipe_t* raw) { return uv_pipe_init(loop.raw(), raw, 0); }, listener.get());
  // uv_pipe_bind would remove the path on close, even if another process owned it by then.
  const int result = uv_pipe_open(pipe.get(), fd);
  if (result != 0) close(fd);
  listener->server_.reset(reinterpret_cast<uv_stream_t*>(pipe.release()));
  if (result != 0) {
    error = uv_strerror(result);
    return nullptr;
  }
  return listener;
}

bool Listener::Listen(int backlog, std::string& error) {
  if (closing_) return true;
  std::optional<PathLock> lock;
  if (file_) lock.emplace(file_->path());
  int result = uv_listen(server_.get(), backlog, OnConnection);
  // Linux may refuse both of two processes that call listen() at the same moment.
  for (int retries = 0; result == UV_EADDRINUSE && retries < 3; ++retries) {
    usleep(static_cast<useconds_t>(base::RandomBits() % 10'000));
    result = uv_listen(server_.get(), backlog, OnConnection);
  }
  if (result == 0 && server_->type == UV_TCP) result = LetOthersShare(*server_);
  // A server that started at the same time may have taken the path while nothing listened there.
  if (result == 0 && file_ && !file_->IsOurs()) result = UV_EADDRINUSE;
  if (result != 0) error = (file_ ? file_->path() + ": " : "") + uv_strerror(result);
  listening_ = result == 0;
  return listening_;
}

// The program returns the index of a socket. For an invalid index, the kernel chooses as usual. It
// also does so if it refuses the program, which costs only speed.
void Listener::PreferFirst(bool prefers_first) {
  if (!listening_ || closing_ || file_ || prefers_first == prefers_first_) return;
  sock_filter instruction{
      .code = BPF_RET | BPF_K, .jt = 0, .jf = 0, .k = prefers_first ? 0 : UINT32_MAX};
  const sock_fprog program{.len = 1, .filter = &instruction};
  if (setsockopt(FileDescriptorOf(server_), SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program,
                 sizeof program) == 0)
    prefers_first_ = prefers_first;
}

// If the buffer stayed fixed, the handshake would also rule out a large window for good.
void Listener::OfferSmallWindows() {
  constexpr size_t kBufferBytes = 32 << 10;  // For the ten segments that a sender begins with.
  if (closing_ || file_ || std::exchange(offers_small_windows_, true)) return;
  const int fd = FileDescriptorOf(server_);
  if (!TuneReceiveBuffer(fd)) return;
  FixReceiveBuffer(fd, kBufferBytes);
  (void)TuneReceiveBuffer(fd);
}

bool Listener::Close() {
  if (std::exchange(closing_, true)) return server_ == nullptr;
  RefuseNewConnections();
  uv_update_time(server_->loop);  // Timers count from the loop's time.
  close_timer_.After(kHandshakeMs);
  return false;
}

// Linux gives a socket that is bound to a missing interface no new connection, but completes its
// handshakes. Dropping the SYNs instead would delay each refusal by a second.
void Listener::RefuseNewConnections() {
  if (file_) return file_.reset();
  const int missing_interface = INT_MAX;
  // Before Linux 5.7 this may fail, and the last clients are then reset.
  (void)setsockopt(FileDescriptorOf(server_), SOL_SOCKET, SO_BINDTOIFINDEX, &missing_interface,
                   sizeof missing_interface);
}

void Listener::AcceptPending() {
  if (!server_) return;
  AcceptAnnounced();
  int fd = -1;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(server_.get()), &fd) != 0) return;
  while (true) {
    const int accepted = accept4(fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (accepted < 0) return;
    Stream stream = MakeStream(*server_);
    const int result = server_->type == UV_NAMED_PIPE
                           ? uv_pipe_open(reinterpret_cast<uv_pipe_t*>(stream.get()), accepted)
                           : uv_tcp_open(reinterpret_cast<uv_tcp_t*>(stream.get()), accepted);
    if (result != 0) {
      close(accepted);
      continue;
    }
    on_accept_(std::move(stream));
  }
}

void Listener::OnConnection(uv_stream_t* server, int status) {
  auto* listener = static_cast<Listener*>(server->data);
  if (status != 0 || std::exchange(listener->announced_, true)) return;
  listener->setups_.Run(SetupKind::kAccept,
                        listener->lifetime_.Guard([listener] { listener->AcceptAnnounced(); }));
}

void Listener::AcceptAnnounced() {
  if (!std::exchange(announced_, false)) return;
  Stream stream = MakeStream(*server_);
  if (uv_accept(server_.get(), stream.get()) == 0) on_accept_(std::move(stream));
}

}  // namespace server
