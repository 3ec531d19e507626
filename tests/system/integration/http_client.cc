#include "tests/system/integration/http_client.h"

#include <algorithm>
#include <sstream>

#include "tests/system/integration/client.h"

namespace integration {

HttpReply Http(uint16_t port, const HttpCall& call) {
  std::string request = call.method + " " + call.target + " HTTP/1.1\r\nHost: 127.0.0.1\r\n";
  for (const std::string& header : call.headers) request += header + "\r\n";
  if (!call.body.empty() || call.method == "PUT") {
    request += "Content-Length: " + std::to_string(call.body.size()) + "\r\n";
  }
  request += "Connection: close\r\n\r\n" + call.body;
  RawClient client(port);
  if (!client.Send(request)) return {};
  return ParseHttpReply(client.ReadToEnd());
}

HttpReply ParseHttpReply(const std::string& bytes) {
  HttpReply reply;
  const size_t end = bytes.find("\r\n\r\n");
  if (!bytes.starts_with("HTTP/1.1 ") || end == std::string::npos) return reply;
  reply.status = std::stoi(bytes.substr(9, 3));
  std::istringstream lines(bytes.substr(0, end));
  std::string line;
  std::getline(lines, line);
  while (std::getline(lines, line)) {
    if (line.ends_with('\r')) line.pop_back();
    const size_t colon = line.find(": ");
    if (colon == std::string::npos) continue;
    std::string name = line.substr(0, colon);
    std::transform(name.begin(), name.end(), name.begin(),
                   [](unsigned char c) { return std::tolower(c); });
    reply.headers[name] = line.substr(colon + 2);
  }
  reply.body = bytes.substr(end + 4);
  return reply;
}

}  // namespace integration
