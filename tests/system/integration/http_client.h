// An HTTP client that sends one request per connection and parses the response.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace integration {

struct HttpReply {
  int status = 0;                              // 0: the response is missing or malformed.
  std::map<std::string, std::string> headers;  // Names in lower case.
  std::string body;
};

struct HttpCall {
  std::string method = "GET";
  std::string target = "/";
  std::vector<std::string> headers = {};  // "Name: value"
  std::string body = {};
};

HttpReply Http(uint16_t port, const HttpCall& call);
inline HttpReply HttpGet(uint16_t port, const std::string& target) {
  return Http(port, {.target = target});
}
HttpReply ParseHttpReply(const std::string& bytes);

}  // namespace integration
