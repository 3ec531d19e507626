// The files of the web console, which are part of the program. tools/cmake/console.cmake embeds
// server/http/console/page/ and Chart.js.
#pragma once

#include <span>
#include <string_view>

#include "server/http/protocol/message.h"

namespace server::console {

struct File {
  std::string_view name;  // Such as "main.js".
  std::string_view bytes;
};

std::span<const File> AllFiles();  // Generated.

// Whether the console answers this path, if only with 404.
bool IsConsolePath(std::string_view path);

// Answers a GET or HEAD of "/" or "/console/<name>".
http::Response FileResponse(const http::Request& request);

// Adds the headers that confine a response of the console in a browser.
http::Response Confined(http::Response response);

}  // namespace server::console
