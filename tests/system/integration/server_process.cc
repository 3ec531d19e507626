#include "tests/system/integration/server_process.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>

#include "tests/system/integration/client.h"
#include "tests/system/integration/ports.h"

namespace integration {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

bool WaitFor(const std::function<bool()>& condition, milliseconds limit, milliseconds pause) {
  const auto deadline = steady_clock::now() + limit;
  while (!condition()) {
    if (steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(pause);
  }
  return true;
}

TemporaryFolder::TemporaryFolder() {
  std::string name = std::filesystem::temp_directory_path() / "loomcache-test-XXXXXX";
  if (mkdtemp(name.data()) != nullptr) path_ = name;
}

TemporaryFolder::~TemporaryFolder() {
  std::error_code ignored;
  if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
}

std::string ServerBinary() {
  const char* chosen = std::getenv("LOOMCACHE_BINARY");
  return chosen != nullptr ? chosen : LOOMCACHE_BINARY;
}

ServerProcess::ServerProcess(Options options) : options_(std::move(options)) {
  if (options_.port == 0) options_.port = FreePorts();
  Start();
}

ServerProcess::~ServerProcess() {
  if (pid_ <= 0) return;
  Signal(SIGCONT);  // A paused process would not handle SIGTERM.
  if (!was_asked_to_stop_) Signal(SIGTERM);
  if (WaitFor([this] { return !IsRunning(); }, std::chrono::seconds(60))) return;
  FAIL_CHECK("the server on port ", port(), " does not end");
  Kill();
}

void ServerProcess::Start() {
  // A server that the caller names brings its own failpoints.
  const bool needs_failpoints =
      std::getenv("LOOMCACHE_FAILPOINTS") != nullptr && std::getenv("LOOMCACHE_BINARY") == nullptr;
  const std::string program = needs_failpoints ? LOOM_FAILPOINTS_BINARY : options_.program;
  std::vector<std::string> arguments = {program, "--port", std::to_string(options_.port), "--dir",
                                        options_.directory};
  arguments.insert(arguments.end(), options_.arguments.begin(), options_.arguments.end());
  std::vector<char*> argv;
  argv.reserve(arguments.size() + 1);
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  const std::string log = options_.directory + "/server-" + std::to_string(options_.port) + ".log";

  was_asked_to_stop_ = false;
  pid_ = fork();
  if (pid_ != 0) return;
  const int file = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644);
  dup2(file, STDOUT_FILENO);
  dup2(file, STDERR_FILENO);
  unsetenv("LOOMCACHE_BINARY");  // The server would take it for a setting.
  execvp(argv[0], argv.data());
  _exit(127);
}

bool ServerProcess::WaitReady() const {
  return WaitFor([this] { return Client(port()).Call({"PING"}) == "PONG" || !IsRunning(); }) &&
         IsRunning();
}

bool ServerProcess::IsRunning() const {
  if (pid_ <= 0) return false;
  int status = 0;
  if (waitpid(pid_, &status, WNOHANG) == 0) return true;
  OnEnded(status);
  return false;
}

void ServerProcess::OnEnded(int status) const {
  pid_ = 0;
  if (WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL) {
    FAIL_CHECK("the server on port ", port(), " ended with signal ", WTERMSIG(status));
  } else if (was_asked_to_stop_ && status != 0) {
    FAIL_CHECK("the server on port ", port(), " was asked to stop and ended with status ", status);
  }
}

void ServerProcess::Signal(int number) {
  was_asked_to_stop_ = was_asked_to_stop_ || number == SIGTERM;
  if (pid_ <= 0) return;
  kill(pid_, number);
  // Other threads run on until one has taken the signal.
  siginfo_t info;
  if (number == SIGSTOP)
    waitid(P_PID, static_cast<id_t>(pid_), &info, WSTOPPED | WEXITED | WNOWAIT);
}

void ServerProcess::Kill() {
  if (pid_ <= 0) return;
  was_asked_to_stop_ = false;
  kill(pid_, SIGKILL);
  int status = 0;
  waitpid(pid_, &status, 0);
  OnEnded(status);
}

bool ServerProcess::Terminate() {
  Signal(SIGTERM);
  int status = -1;
  const bool ended = WaitFor([&] { return waitpid(pid_, &status, WNOHANG) == pid_; });
  if (ended) OnEnded(status);
  return ended && status == 0;
}

uint64_t ServerProcess::ResidentBytes() const {
  std::ifstream status("/proc/" + std::to_string(pid_) + "/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("VmRSS:")) return std::strtoull(line.c_str() + 6, nullptr, 10) * 1024;
  }
  return 0;
}

}  // namespace integration
