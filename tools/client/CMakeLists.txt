# A blocking client of the Redis protocol, for the installed programs.
loom_library(loom_tool_client SOURCES *.cc LINK loom_resp PkgConfig::OPENSSL)
