# loomcache-admin, and the frame that its commands are written against.

loom_library(loom_admin_frame SOURCES frame/*.cc LINK loom_tool_client loom_config nlohmann_json::nlohmann_json)
loom_program(loomcache_admin SOURCES *.cc LINK loom_admin_frame loom_backup loom_standby loom_operations)
target_compile_definitions(loomcache_admin PRIVATE LOOM_ADMIN_VERSION="${PROJECT_VERSION}")
set_target_properties(loomcache_admin PROPERTIES OUTPUT_NAME loomcache-admin
                                                 RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tools)
install(TARGETS loomcache_admin)
