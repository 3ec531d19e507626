# Installs the services and their settings. This runs at install time, when the prefix is known.
cmake_policy(VERSION 4.4)

get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}" ABSOLUTE)
set(etc "${prefix}/etc")
if(prefix STREQUAL /usr)
  set(etc /etc)
endif()

foreach(name loomcache-backup.service loomcache-continuous-backup.service)
  set(service "${prefix}/lib/systemd/system/${name}")
  message(STATUS "Installing: $ENV{DESTDIR}${service}")
  configure_file("${CMAKE_CURRENT_LIST_DIR}/${name}" "$ENV{DESTDIR}${service}" @ONLY NO_SOURCE_PERMISSIONS)
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${service}")
endforeach()

# The administrator's changes stay. The file may hold passwords.
if(NOT EXISTS "$ENV{DESTDIR}${etc}/loomcache/backup.env")
  file(INSTALL "${CMAKE_CURRENT_LIST_DIR}/backup.env" DESTINATION "${etc}/loomcache" PERMISSIONS OWNER_READ OWNER_WRITE)
endif()
