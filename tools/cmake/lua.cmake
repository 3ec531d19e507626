# Defines loom_lua: the distribution's Lua 5.1 with cjson and bit.
#
# Lua is linked statically, because only then can the linker redirect its internal calls to
# string_table.cc and variable_journal.cc in server/scripting. cjson and bit find Lua's functions in the program.
pkg_check_modules(LUA REQUIRED lua5.1)
pkg_check_modules(LUA_MODULES REQUIRED lua5.1-cjson lua5.1-bitop)
find_library(LUA_ARCHIVE liblua5.1.a HINTS ${LUA_LIBRARY_DIRS} REQUIRED)
list(FILTER LUA_MODULES_LINK_LIBRARIES EXCLUDE REGEX "/liblua5\\.1\\.so$")

add_library(loom_lua INTERFACE)
target_include_directories(loom_lua SYSTEM INTERFACE ${LUA_INCLUDE_DIRS} ${LUA_MODULES_INCLUDE_DIRS})
target_link_libraries(loom_lua INTERFACE ${LUA_MODULES_LINK_LIBRARIES} ${LUA_ARCHIVE} m ${CMAKE_DL_LIBS})
# As a link option, it would not reach the programs that get Lua through the cycle with loom_call.
foreach(function luaS_newlstr luaH_new luaH_set luaH_setnum luaF_newLclosure luaD_precall luaV_execute)
  target_link_libraries(loom_lua INTERFACE -Wl,--wrap=${function},--undefined=__wrap_${function})
endforeach()
