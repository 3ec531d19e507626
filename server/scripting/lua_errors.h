// Errors as scripts see them: tables with the text of an error reply in "err".
#pragma once

#include <string>
#include <string_view>

#include "server/scripting/lua_api.h"

namespace server::scripting {

// `text` begins with a code: "ERR wrong number of arguments".
void PushError(lua_State* lua, std::string_view text);

// Like PushError, for a command's error. The statistics do not count it again for the script.
void PushCommandError(lua_State* lua, std::string_view text);

// The handler for lua_pcall. Converts the raised value to a table, and adds the source and line.
int DescribeError(lua_State* lua);

// Converts the error on top of the stack to an error reply's text, for calls without DescribeError.
std::string TextOfError(lua_State* lua);

// As in Redis's luaPushErrorBuff, a text without a space has no code and needs one.
bool HasErrorCode(std::string_view text);

}  // namespace server::scripting
