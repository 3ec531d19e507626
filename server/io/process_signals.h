// The pid file, and signals outside the event loop, which handles SIGTERM and SIGINT while
// Node::Run serves.
#pragma once

#include <string>

namespace server {

// For the whole life of the process: neither a closed terminal (SIGHUP), nor a closed connection
// (SIGPIPE), nor a limit on file sizes (SIGXFSZ; the write fails instead) ends it.
void IgnoreSignals();

// While the process starts, SIGTERM and SIGINT end it at once, as Redis does while it loads. The
// pid file goes with it.
void EndOnSignals();

// Once the event loop has ended: SIGTERM changes nothing any more, and SIGINT ends the process at
// once with a status that says that it was not shut down in order.
void InsistOnSignals();

// Nothing happens without a path. A failure is logged, and the server goes on, as Redis does.
void WritePidFile(const std::string& path);
void RemovePidFile();  // If this process has written one.

}  // namespace server
