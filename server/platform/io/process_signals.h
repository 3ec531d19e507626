// The pid file, and signals outside the event loop, which handles SIGTERM and SIGINT while
// Node::Run serves.
#pragma once

#include <string>

namespace server {

// Keeps the process alive after a closed terminal (SIGHUP), a closed connection (SIGPIPE) or an
// exceeded file size limit (SIGXFSZ; the write fails instead).
void IgnoreSignals();

// For startup: SIGTERM and SIGINT remove the pid file and exit at once, as in Redis while it loads.
void EndOnSignals();

// For the time after the event loop: SIGTERM is ignored, and SIGINT exits at once with a status
// that reports an unclean shutdown.
void InsistOnSignals();

// Does nothing if the path is empty. As in Redis, a failure is only logged.
void WritePidFile(const std::string& path);
void RemovePidFile();  // If this process has written one.

}  // namespace server
