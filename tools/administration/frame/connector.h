// Opens connections as the command line and the environment ask, and explains what goes wrong.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/administration/frame/arguments.h"
#include "tools/administration/frame/terminal.h"
#include "tools/client/connection.h"

namespace administration {

class Connector {
 public:
  explicit Connector(Terminal& terminal) : terminal_(terminal) {}

  Status Configure(const Arguments& arguments);  // Call it first.

  // Instead, for a second cluster. A plain address gets the command line's login and TLS options. A
  // URL has its own, and perhaps the password in LOOMADMIN_SOURCE_PASSWORD.
  Status ConfigureSource(const Arguments& arguments, const std::string& list);

  // Lets Connect begin behind the address that has worked last.
  void PreferNext();
  // Tries the given addresses in turn. The connection is logged in, and speaks RESP3.
  Result<client::Connection> Connect();
  // Connects to another node, with the login and TLS options that worked last.
  Result<client::Connection> Connect(const std::string& host, int port);

  const client::Url& url() const { return urls_[current_]; }
  bool uses_tls() const { return url().tls.enabled; }
  uint64_t timeout_ms() const { return static_cast<uint64_t>(timeout_ms_); }

 private:
  Status AddAddresses(const Arguments& arguments, const std::string& list);
  Result<client::Connection> Open(client::Url& url, const client::Address& address);

  Terminal& terminal_;
  std::vector<client::Url> urls_;
  size_t current_ = 0;
  int64_t timeout_ms_ = 0;
  bool is_source_ = false;
};

// Runs one command. An error reply is kFailed, silence for `patience_ms` is kTimeout, and a lost
// connection is kUnreachable. The connection keeps the new timeout.
Result<client::Reply> Exchange(client::Connection& connection, const client::Words& command,
                               uint64_t patience_ms);

}  // namespace administration
