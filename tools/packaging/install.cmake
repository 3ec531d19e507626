# Installs the files whose contents or paths depend on the prefix. This runs at install time, since
# `cmake --install --prefix` may name another one than the build knew.
cmake_policy(VERSION 4.4)

get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}" ABSOLUTE)
if(prefix STREQUAL /usr)
  set(etc /etc)
  set(zsh_functions vendor-completions)
else()
  set(etc "${prefix}/etc")
  set(zsh_functions site-functions)
endif()

# Fills in the @variables@ of a file in this folder, and compresses it if `path` ends in .gz.
function(install_template template path)
  string(REGEX REPLACE "\\.gz$" "" plain "$ENV{DESTDIR}${path}")
  message(STATUS "Installing: $ENV{DESTDIR}${path}")
  configure_file("${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${template}" "${plain}" @ONLY NO_SOURCE_PERMISSIONS)
  if(path MATCHES "\\.gz$")
    execute_process(COMMAND gzip --best --no-name --force "${plain}" COMMAND_ERROR_IS_FATAL ANY)
  endif()
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} "${path}" PARENT_SCOPE)
endfunction()

# The administrator's changes stay.
if(NOT EXISTS "$ENV{DESTDIR}${etc}/loomcache/loomcache.conf")
  install_template(loomcache.conf "${etc}/loomcache/loomcache.conf")
endif()
if(NOT EXISTS "$ENV{DESTDIR}${etc}/logrotate.d/loomcache")
  install_template(logrotate "${etc}/logrotate.d/loomcache")
endif()

set(description "LoomCache")
set(name loomcache)
set(state loomcache)
set(runtime loomcache)
install_template(loomcache.service "${prefix}/lib/systemd/system/loomcache.service")
set(description "LoomCache (%i)")
set(name %i)
set(state loomcache-instances/%i)  # Outside the main server's dir, which a restore replaces.
set(runtime loomcache-%i)
install_template(loomcache.service "${prefix}/lib/systemd/system/loomcache@.service")

string(TIMESTAMP date "%Y-%m-%d" UTC)  # Follows SOURCE_DATE_EPOCH.
foreach(page loomcache loomcache-admin loomcache-cluster loomcache-copy-from-redis loomcache-inspect)
  install_template(man/${page}.1 "${prefix}/share/man/man1/${page}.1.gz")
endforeach()
install_template(completion/zsh "${prefix}/share/zsh/${zsh_functions}/_loomcache")

string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
install_template(debian/changelog "${prefix}/share/doc/loomcache/changelog.gz")
