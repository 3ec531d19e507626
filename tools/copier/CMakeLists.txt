# loomcache-copy-from-redis. Its reader of RDB files and its writer also serve loomcache-admin.
loom_library(loom_copier SOURCES *.cc EXCLUDE "/main.cc$" LINK loom_tool_client loom_redis Threads::Threads)
loom_program(loomcache_copy SOURCES main.cc LINK loom_copier CLI11::CLI11)
set_target_properties(loomcache_copy PROPERTIES OUTPUT_NAME loomcache-copy-from-redis
                      RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tools)
install(TARGETS loomcache_copy DESTINATION bin)
