# Installs the service and its settings. This runs at install time, when the prefix is known.
cmake_policy(VERSION 4.4)

get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}" ABSOLUTE)
set(etc "${prefix}/etc")
if(prefix STREQUAL /usr)
  set(etc /etc)
endif()

set(service "${prefix}/lib/systemd/system/loomcache-backup.service")
message(STATUS "Installing: $ENV{DESTDIR}${service}")
configure_file("${CMAKE_CURRENT_LIST_DIR}/loomcache-backup.service" "$ENV{DESTDIR}${service}" @ONLY NO_SOURCE_PERMISSIONS)
list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${service}")

# The administrator's changes stay. The file may hold passwords.
if(NOT EXISTS "$ENV{DESTDIR}${etc}/loomcache/backup.env")
  file(INSTALL "${CMAKE_CURRENT_LIST_DIR}/backup.env" DESTINATION "${etc}/loomcache" PERMISSIONS OWNER_READ OWNER_WRITE)
endif()
