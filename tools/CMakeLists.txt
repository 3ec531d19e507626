# The programs behind the scripts of this folder. Code that has unit tests is a library.

loom_library(loom_inspector SOURCES inspector/*.cc EXCLUDE "/main.cc$" LINK loom_storage nlohmann_json::nlohmann_json)
loom_program(loomcache_inspect SOURCES inspector/main.cc LINK loom_inspector loom_admin_frame CLI11::CLI11)
set_target_properties(loomcache_inspect PROPERTIES OUTPUT_NAME loomcache-inspect)
foreach(folder client copier backup standby administration packaging)
  add_subdirectory(${folder})
endforeach()

if(NOT BUILD_TESTING)
  return()
endif()

loom_program(settings_page UNOPTIMISED SOURCES generate/settings_page.cc LINK loom_config)
