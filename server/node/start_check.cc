#include "server/node/start_check.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "server/node/node_users.h"
#include "server/platform/io/event_loop.h"
#include "server/platform/io/listener.h"
#include "server/platform/io/tls_context.h"
#include "storage/disk/file.h"

namespace server {
namespace {

// Returns why the path cannot be used with this `mode` of access(2), or created together with its
// parents.
std::string WhyUnusable(const std::filesystem::path& path, int mode) {
  if (eaccess(path.c_str(), mode) == 0) return {};
  if (errno != ENOENT || !path.has_relative_path()) return std::strerror(errno);
  return WhyUnusable(path.parent_path(), W_OK | X_OK);
}

std::string WhyNoLogFile(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored) ? std::strerror(EISDIR)
                                                      : WhyUnusable(path, W_OK);
}

// Binds to a port that the kernel chooses, since a running server may have the real one.
std::string WhyNoListener(const std::vector<std::string>& hosts) {
  EventLoop loop;
  std::vector<std::unique_ptr<Listener>> listeners;
  std::string error;
  const bool bound = Listener::Bind(loop, hosts, {}, nullptr, listeners, error);
  return bound ? "" : error;
}

// A start creates `dir`, but no other folder for the socket.
std::string WhyNoUnixSocket(const Settings& settings) {
  const std::filesystem::path folder = std::filesystem::path(settings.unixsocket).parent_path();
  if (folder == settings.dir || eaccess(folder.c_str(), W_OK | X_OK) == 0) return {};
  return std::strerror(errno);
}

}  // namespace

Settings WithFileNamesResolved(Settings settings) {
  for (std::string* name :
       {&settings.logfile, &settings.unixsocket, &settings.aclfile, &settings.tls_cert_file,
        &settings.tls_key_file, &settings.tls_client_cert_file, &settings.tls_client_key_file,
        &settings.tls_ca_cert_file, &settings.tls_ca_cert_dir}) {
    if (name->empty()) continue;
    const std::filesystem::path joined = std::filesystem::path(settings.dir) / *name;
    *name = storage::SystemDisk().Exists(settings.dir) ? joined : joined.lexically_normal();
  }
  return settings;
}

bool KeepsData(const Settings& settings) {
  return settings.cluster_enabled || settings.appendonly || !settings.save.empty();
}

bool MayOnlyRead(const Settings& settings) {
  return !KeepsData(settings) &&
         !storage::SystemDisk().IsWritable(settings.dir.empty() ? "." : settings.dir);
}

std::string ApplyRenames(const Settings& settings, CommandNames& names) {
  for (const RenamedCommand& renamed : settings.renamed_commands) {
    const std::string fault = names.Rename(renamed.name, renamed.new_name);
    if (fault.empty()) continue;
    return "rename-command " + renamed.name + " \"" + renamed.new_name + "\": " + fault;
  }
  return {};
}

std::vector<std::string> CheckStart(Settings settings) {
  settings = WithFileNamesResolved(std::move(settings));
  std::vector<std::string> faults;
  const auto note = [&faults](const std::string& subject, const std::string& fault) {
    if (!fault.empty()) faults.push_back(subject + fault);
  };
  note("cannot use dir " + settings.dir + ": ",
       WhyUnusable(settings.dir + "/", KeepsData(settings) ? W_OK | X_OK : X_OK));
  if (!settings.logfile.empty()) {
    note("cannot open the log file " + settings.logfile + ": ", WhyNoLogFile(settings.logfile));
  }
  if (settings.port != 0 || settings.tls_port != 0)
    note("cannot listen on ", WhyNoListener(settings.bind));
  if (settings.http_port != 0) note("cannot listen on ", WhyNoListener(settings.http_bind));
  if (!settings.unixsocket.empty()) {
    note("cannot listen on " + settings.unixsocket + ": ", WhyNoUnixSocket(settings));
  }
  if (!settings.import_file.empty() && access(settings.import_file.c_str(), R_OK) != 0)
    note("cannot import " + settings.import_file + ": ", std::strerror(errno));
  CommandNames names;
  note("", ApplyRenames(settings, names));
  NodeUsers::Events events;
  events.publish = [](const acl::UsersPtr&, bool) {};
  note("access control lists: ", NodeUsers(std::move(events)).Start(settings));
  std::string error;
  if (TlsContext::IsWanted(settings) && !TlsContext::Make(settings, error)) {
    note("cannot set up TLS: ", error);
  }
  return faults;
}

}  // namespace server
