#include "server/scripting/redis_table.h"

#include <cmath>
#include <span>

#include "resp/double_text.h"
#include "resp/reply_type.h"
#include "server/call/access.h"
#include "server/call/call.h"
#include "server/call/replies.h"
#include "server/scripting/interpreter.h"
#include "server/scripting/library.h"
#include "server/scripting/lua_errors.h"
#include "server/scripting/to_lua.h"

namespace server::scripting {
namespace {

// One byte for each part: "7.0.15" is 0x07000F.
constexpr int VersionNumber(std::string_view version) {
  int number = 0;
  int part = 0;
  for (const char c : version) {
    if (c == '.') number = (number + part) << 8;
    part = c == '.' ? 0 : part * 10 + (c - '0');
  }
  return number + part;
}
static_assert(VersionNumber("7.0.15") == 0x07000F);

constexpr int kRedisVersionNumber = VersionNumber(commands::kCompatibleRedisVersion);
constexpr int kReplicateAll = 3;

Interpreter& InterpreterOf(lua_State* lua) {
  return *static_cast<Interpreter*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

int Raise(lua_State* lua, std::string_view text) {
  PushError(lua, text);
  return lua_error(lua);
}

// Lua's own conversion has only 14 digits.
void FormatNumber(lua_Number number, std::string& out) {
  out = resp::DoubleText(number == 0 ? 0 : number).view();  // Never "-0".
}

// Fills interpreter.args() with views that are valid while the strings are on the stack. Returns
// the error, or an empty string.
std::string_view ReadArguments(lua_State* lua, Interpreter& interpreter) {
  const int count = lua_gettop(lua);
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  std::vector<std::string_view>& args = interpreter.args();
  std::vector<std::string>& numbers = interpreter.numbers();
  args.resize(static_cast<size_t>(count));
  if (numbers.size() < args.size()) numbers.resize(args.size());
  for (size_t i = 0; i < args.size(); ++i) {
    const int index = static_cast<int>(i) + 1;
    const int type = lua_type(lua, index);
    if (type == LUA_TNUMBER) {
      FormatNumber(lua_tonumber(lua, index), numbers[i]);
      args[i] = numbers[i];
    } else if (type == LUA_TSTRING) {
      args[i] = ToString(lua, index);
    } else {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
  }
  return {};
}

// Pushes the reply. Returns true if it is an error.
bool CallCommand(lua_State* lua) {
  Interpreter& interpreter = InterpreterOf(lua);
  std::string_view error = ReadArguments(lua, interpreter);
  if (!error.empty()) {
    PushError(lua, error);
    return true;
  }
  std::string& reply = interpreter.reply();
  reply.clear();
  error = interpreter.caller().Call(*interpreter.run(), interpreter.args(), reply);
  lua_settop(lua, 0);
  if (!error.empty()) {
    PushCommandError(lua, error);
    return true;
  }
  PushReply(lua, reply);
  const bool failed = resp::IsError(reply);
  constexpr size_t kKeptBytesMax = 1 << 20;
  if (reply.capacity() > kKeptBytesMax) std::string().swap(reply);
  return failed;
}

int CallOrRaise(lua_State* lua) { return CallCommand(lua) ? lua_error(lua) : 1; }

int CallOrReturn(lua_State* lua) {
  CallCommand(lua);
  return 1;
}

int Sha1Hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return Raise(lua, "ERR wrong number of arguments");
  const Digest digest(ToString(lua, 1));
  PushString(lua, digest.hex());
  return 1;
}

bool HasOneString(lua_State* lua) {
  return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}

int PushWrongArguments(lua_State* lua) {
  PushError(lua, "ERR wrong number or type of arguments");
  return 1;
}

int ErrorReply(lua_State* lua) {
  if (!HasOneString(lua)) return PushWrongArguments(lua);
  std::string_view text = lua_tostring(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  if (HasErrorCode(text)) {
    PushError(lua, text);
    return 1;
  }
  lua_pushliteral(lua, "ERR ");
  PushString(lua, text);
  lua_concat(lua, 2);
  PushError(lua, ToString(lua, -1));
  return 1;
}

int StatusReply(lua_State* lua) {
  if (!HasOneString(lua)) return PushWrongArguments(lua);
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

// Only validates the flags. All writes are replicated, because replicas must not diverge.
int SetRepl(lua_State* lua) {
  if (lua_gettop(lua) != 1) return Raise(lua, "ERR redis.set_repl() requires one argument.");
  const auto flags = static_cast<int>(lua_tonumber(lua, 1));
  if ((flags & ~kReplicateAll) != 0) {
    return Raise(lua,
                 "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
                 "REPL_NONE.");
  }
  return 0;
}

int SetResp(lua_State* lua) {
  if (lua_gettop(lua) != 1) return Raise(lua, "ERR redis.setresp() requires one argument.");
  const lua_Number version = std::trunc(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) return Raise(lua, "ERR RESP version must be 2 or 3.");
  InterpreterOf(lua).run()->resp_version = static_cast<int>(version);
  return 0;
}

int AclCheckCommand(lua_State* lua) {
  const std::string_view error = ReadArguments(lua, InterpreterOf(lua));
  if (!error.empty()) return Raise(lua, error);
  const std::span<const std::string_view> args = InterpreterOf(lua).args();
  const Command* command = InterpreterOf(lua).caller().CommandOf(args);
  if (command == nullptr) {
    return Raise(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  if (!ArityFits(*command, args.size())) {
    return Raise(lua, "ERR Wrong number of args for redis.acl_check_cmd()");
  }
  const acl::User* user = InterpreterOf(lua).run()->call.user();
  const bool may = user == nullptr || CheckAccess(*user, *command, args).denied == acl::Denied::kNo;
  lua_pushboolean(lua, may ? 1 : 0);
  return 1;
}

int Log(lua_State* lua) {
  constexpr size_t kLogBytesMax = 1 << 20;  // The rest is dropped.
  const int count = lua_gettop(lua);
  if (count < 2) return Raise(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    return Raise(lua, "ERR First argument must be a number (log level).");
  }
  const auto level = static_cast<int>(lua_tonumber(lua, 1));
  if (level < 0 || level > static_cast<int>(LogLevel::kWarning)) {
    return Raise(lua, "ERR Invalid log level.");
  }
  Interpreter& interpreter = InterpreterOf(lua);
  std::string& text = interpreter.reply();  // The buffer is unused now.
  text.clear();
  for (int i = 2; i <= count && text.size() < kLogBytesMax; ++i) {
    if (lua_isstring(lua, i) == 0) continue;
    if (i != 2) text += ' ';
    text += ToString(lua, i).substr(0, kLogBytesMax - text.size());
  }
  if (interpreter.host() != nullptr) interpreter.host()->Log(static_cast<LogLevel>(level), text);
  return 0;
}

// There is no debugger.
int PushFalse(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}
int PushNothing(lua_State* /*lua*/) { return 0; }
int PushTrue(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

struct Constant {
  const char* name;
  int value;
};

void SetFunctions(lua_State* lua, Interpreter& interpreter, std::span<const luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushlightuserdata(lua, &interpreter);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -2, function.name);
  }
}

void SetConstants(lua_State* lua, std::span<const Constant> constants) {
  for (const Constant& constant : constants) {
    lua_pushinteger(lua, constant.value);
    lua_setfield(lua, -2, constant.name);
  }
}

}  // namespace

void SetLogAndVersion(lua_State* lua, Interpreter& interpreter) {
  static constexpr luaL_Reg kFunctions[] = {{"log", Log}};
  static constexpr Constant kConstants[] = {
      {"LOG_DEBUG", 0},
      {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2},
      {"LOG_WARNING", 3},
      {"REDIS_VERSION_NUM", kRedisVersionNumber},
      {"VALKEY_VERSION_NUM", kRedisVersionNumber},
  };
  SetFunctions(lua, interpreter, kFunctions);
  SetConstants(lua, kConstants);
  // Valkey continues Redis's version numbers, so scripts can compare either with the same result.
  for (const char* name : {"REDIS_VERSION", "VALKEY_VERSION"}) {
    PushString(lua, commands::kCompatibleRedisVersion);
    lua_setfield(lua, -2, name);
  }
  lua_pushliteral(lua, "loomcache");
  lua_setfield(lua, -2, "SERVER_NAME");
}

void AddValkeyAlias(lua_State* lua) {
  lua_getfield(lua, -1, "redis");
  lua_setfield(lua, -2, "server");
}

void PushRedisTable(lua_State* lua, Interpreter& interpreter) {
  static constexpr luaL_Reg kFunctions[] = {
      {"call", CallOrRaise},       {"pcall", CallOrReturn},
      {"setresp", SetResp},        {"sha1hex", Sha1Hex},
      {"error_reply", ErrorReply}, {"status_reply", StatusReply},
      {"set_repl", SetRepl},       {"acl_check_cmd", AclCheckCommand},
  };
  static constexpr luaL_Reg kOfScripts[] = {
      {"breakpoint", PushFalse},
      {"debug", PushNothing},
      {"replicate_commands", PushTrue},
  };
  static constexpr Constant kConstants[] = {
      {"REPL_NONE", 0},
      {"REPL_AOF", 1},
      {"REPL_SLAVE", 2},
      {"REPL_REPLICA", 2},
      {"REPL_ALL", kReplicateAll},
  };
  lua_newtable(lua);
  SetLogAndVersion(lua, interpreter);
  SetFunctions(lua, interpreter, kFunctions);
  if (interpreter.kind() == Kind::kScript) SetFunctions(lua, interpreter, kOfScripts);
  SetConstants(lua, kConstants);
}

}  // namespace server::scripting
