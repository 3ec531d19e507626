#include "tools/administration/frame/connector.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "base/ascii.h"
#include "server/platform/config/text_file.h"

namespace administration {
namespace {

constexpr size_t kPasswordSizeMax = 4096;

std::optional<std::string> Variable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  if (value == nullptr || *value == '\0') return std::nullopt;
  return value;
}

// The prefix is not LOOMCACHE_, because the server takes such variables for its settings.
std::optional<std::string> OptionOrVariable(const Arguments& arguments, std::string_view name) {
  if (arguments.Has(name)) return arguments.Text(name);
  std::string variable = "LOOMADMIN_" + base::ToUpper(name);
  std::ranges::replace(variable, '-', '_');
  return Variable(variable);
}

Result<std::string> ReadPasswordFile(const std::string& path) {
  const auto fail = [&path](const std::string& why) {
    return Fail("Cannot read a password from " + path + ": " + why + ".", Failure::Kind::kUsage);
  };
  std::FILE* const file = std::fopen(path.c_str(), "re");
  if (file == nullptr) return fail(std::strerror(errno));
  std::string bytes(4 * kPasswordSizeMax, '\0');  // Enough in any encoding.
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file));
  std::fclose(file);
  const auto lines = server::DecodeText(bytes);
  if (!lines) return fail("the file " + lines.error());
  std::string text = lines->substr(0, lines->find_first_of("\r\n"));
  if (text.empty() || text.size() > kPasswordSizeMax)
    return fail("its first line is empty or too long");
  return text;
}

Status ApplyOptions(const Arguments& arguments, client::Url& url) {
  if (const auto user = OptionOrVariable(arguments, "user")) url.user = *user;
  if (const auto path = OptionOrVariable(arguments, "password-file")) {
    const Result<std::string> password = ReadPasswordFile(*path);
    if (!password) return std::unexpected(password.error());
    url.password = *password;
  }
  for (const char* name : {"LOOMADMIN_PASSWORD", "REDISCLI_AUTH", "LOOMCACHE_REQUIREPASS"}) {
    if (url.password.empty()) url.password = Variable(name).value_or("");
  }
  const std::string tls = Variable("LOOMADMIN_TLS").value_or("no");
  if (tls != "yes" && tls != "no")
    return Fail("LOOMADMIN_TLS must be yes or no.", Failure::Kind::kUsage);
  if (arguments.Has("tls") || tls == "yes") url.tls.enabled = true;
  const std::pair<std::string_view, std::string*> fields[] = {{"cacert", &url.tls.ca_file},
                                                              {"cert", &url.tls.certificate_file},
                                                              {"key", &url.tls.key_file},
                                                              {"sni", &url.tls.host_name}};
  for (const auto& [name, field] : fields) {
    const std::optional<std::string> value = OptionOrVariable(arguments, name);
    if (!value) continue;
    *field = *value;
    url.tls.enabled = true;
  }
  return {};
}

bool WantsPassword(const client::Error& error) {
  return error.code == client::Code::kRefused &&
         (error.what.starts_with("NOAUTH") || error.what.starts_with("WRONGPASS"));
}

Failure Explain(const client::Error& error, const client::Url& url, const std::string& server,
                bool is_source) {
  std::string message = error.what;
  if (WantsPassword(error)) {
    message = url.password.empty()
                  ? server + " needs a password. Set LOOMADMIN_PASSWORD, or use --password-file."
                  : server + " refuses the login: the user or the password is wrong.";
  } else if (error.code == client::Code::kRefused) {
    message = server + " refuses the connection: " + error.what;
  } else if (error.what.find("Connection refused") != std::string::npos) {
    message += ". Start the server, or name a running node";
    message += is_source ? "." : " with --address.";
  } else if (url.tls.enabled && (error.code == client::Code::kInvalid ||
                                 error.what.find("certificate") != std::string::npos)) {
    message += ". Check --cacert and --sni, and --cert and --key if the server wants them.";
  } else if (url.tls.enabled) {
    message += ". Check that this is the server's tls-port.";
  } else if (error.code != client::Code::kUnreachable) {
    message += ". Check that this is the port for clients. If it is a tls-port, add --tls.";
  }
  return {Failure::Kind::kUnreachable, message};
}

}  // namespace

Status Connector::Configure(const Arguments& arguments) {
  const std::string list = OptionOrVariable(arguments, "address").value_or("127.0.0.1:6379");
  return AddAddresses(arguments, list);
}

Status Connector::ConfigureSource(const Arguments& arguments, const std::string& list) {
  is_source_ = true;
  return AddAddresses(arguments, list);
}

Status Connector::AddAddresses(const Arguments& arguments, const std::string& list) {
  const std::string title = is_source_ ? "SOURCE: " : "--address: ";
  const Result<int64_t> timeout_s =
      NumberIn("--timeout", OptionOrVariable(arguments, "timeout").value_or("10"), 1, 86400);
  if (!timeout_s) return std::unexpected(timeout_s.error());
  timeout_ms_ = *timeout_s * 1000;
  for (size_t begin = 0; begin <= list.size();) {
    // A comma before a URL's last @ may be part of a password, which must not become a host name.
    const size_t next_url = list.find(",redis", begin);
    const size_t at = list.rfind('@', next_url);
    const size_t host = at != std::string::npos && at > begin ? at : begin;
    const size_t end = std::min(list.find(',', host), list.size());
    // An unset shell variable must not send a command to the local server.
    if (end == begin) return Fail(title + "an address is empty.", Failure::Kind::kUsage);
    const std::string text = list.substr(begin, end - begin);
    client::Result<client::Url> parsed = client::ParseUrl(text);
    if (!parsed) return Fail(title + parsed.error().what, Failure::Kind::kUsage);
    if (!is_source_ || !text.contains("://")) {
      if (Status applied = ApplyOptions(arguments, *parsed); !applied) return applied;
    } else if (parsed->password.empty()) {
      parsed->password = Variable("LOOMADMIN_SOURCE_PASSWORD").value_or("");
    }
    urls_.push_back(std::move(*parsed));
    begin = end + 1;
  }
  return {};
}

Result<client::Connection> Connector::Open(client::Url& url, const client::Address& address) {
  const client::ConnectOptions options{
      .connect_timeout_ms = timeout_ms_, .timeout_ms = timeout_ms_, .protocol = 3};
  client::Result<client::Connection> opened = client::Connection::Open(url, address, options);
  if (!opened && WantsPassword(opened.error()) && url.password.empty()) {
    url.password = terminal_.AskSecret("Password for " + address.ToString() + ": ").value_or("");
    if (!url.password.empty()) opened = client::Connection::Open(url, address, options);
  }
  if (!opened) return std::unexpected(Explain(opened.error(), url, address.ToString(), is_source_));
  return std::move(*opened);
}

void Connector::PreferNext() {
  std::ranges::rotate(urls_, urls_.begin() + static_cast<ptrdiff_t>(current_) + 1);
  current_ = urls_.size() - 1;
}

Result<client::Connection> Connector::Connect() {
  std::optional<Failure> first;
  for (size_t i = 0; i < urls_.size(); ++i) {
    Result<client::Connection> opened = Open(urls_[i], urls_[i].address);
    if (opened) {
      current_ = i;
      return opened;
    }
    if (!first) first = opened.error();
  }
  return std::unexpected(first.value_or(Failure()));
}

Result<client::Connection> Connector::Connect(const std::string& host, int port) {
  return Open(urls_[current_], {.host = host, .port = static_cast<uint16_t>(port)});
}

Result<client::Reply> Exchange(client::Connection& connection, const client::Words& command,
                               uint64_t patience_ms) {
  connection.set_timeout_ms(static_cast<int64_t>(patience_ms));
  client::Result<client::Reply> reply = connection.Call(command);
  if (reply) return std::move(*reply);
  const auto& [code, what] = reply.error();
  if (code == client::Code::kRefused) return Fail(what.substr(what.starts_with("ERR ") ? 4 : 0));
  return Fail(what + ".", code == client::Code::kTimeout ? Failure::Kind::kTimeout
                                                         : Failure::Kind::kUnreachable);
}

}  // namespace administration
