#include "server/platform/io/process_signals.h"

#include <unistd.h>

#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fstream>

#include "server/platform/logging/logging.h"

namespace server {
namespace {

// These are global, because a signal handler gets no context and must not allocate.
char pid_file[PATH_MAX] = "";  // Empty: none was written.
volatile sig_atomic_t exit_status = EXIT_SUCCESS;

// Uses _exit instead of raising the signal again. The kernel does not apply a signal's default
// action to the first process of a container.
void End(int /*signal*/) {
  RemovePidFile();
  _exit(exit_status);
}

}  // namespace

void IgnoreSignals() {
  for (const int signal : {SIGHUP, SIGPIPE, SIGXFSZ}) std::signal(signal, SIG_IGN);
}

void EndOnSignals() {
  for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, End);
}

void InsistOnSignals() {
  exit_status = EXIT_FAILURE;
  std::signal(SIGTERM, SIG_IGN);
  std::signal(SIGINT, End);
}

void WritePidFile(const std::string& path) {
  if (path.empty()) return;
  errno = 0;
  std::ofstream file(path);
  file << getpid() << "\n";
  file.close();
  if (!file || path.size() >= sizeof pid_file) {
    logging::Warn("cannot write the pid file {}: {}", path,
                  std::strerror(file ? ENAMETOOLONG : errno));
    return;
  }
  std::memcpy(pid_file, path.c_str(), path.size() + 1);
}

void RemovePidFile() {
  if (pid_file[0] != '\0') unlink(pid_file);
}

}  // namespace server
