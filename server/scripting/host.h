// The services that the shard provides to scripts. Without a host, scripts can only access keys.
#pragma once

#include <span>
#include <string_view>

#include "resp/writer.h"
#include "server/platform/acl/denials.h"
#include "server/platform/acl/user.h"

namespace server {
struct Command;
class CommandNames;
}  // namespace server

namespace server::scripting {

struct Run;

// Numbered as in redis.log.
enum class LogLevel { kDebug, kVerbose, kNotice, kWarning };

class Host {
 public:
  virtual ~Host() = default;
  virtual const CommandNames& command_names() const = 0;
  // Called before a script's command runs.
  virtual void OnCommand(const Command& command, std::span<const std::string_view> args,
                         int database) = 0;
  // Called when a script's command is refused. `command` is null if it is unknown.
  virtual void OnRejected(const Command* command, std::string_view error) = 0;
  // Runs a session command, such as PING, TIME or SELECT. SELECT changes `database`. Returns false
  // if scripts may not call the command. `user` is the script's caller; null is unrestricted.
  virtual bool RunInSession(const Command& command, std::span<const std::string_view> args,
                            const acl::User* user, int& database, resp::Writer& reply) = 0;
  // Called about every millisecond while a long script runs. Returns true to kill it.
  virtual bool OnProgress(const Run& run) = 0;
  virtual void OnEnded() = 0;                     // Called only if OnProgress was.
  virtual void OnDenied(acl::Denial denial) = 0;  // For ACL LOG.
  virtual void Log(LogLevel level, std::string_view text) = 0;
};

}  // namespace server::scripting
