# What `cmake --install` installs, and how CPack makes a Debian package of it (tools/package).

set(tools ${PROJECT_SOURCE_DIR}/tools)
install(TARGETS loomcache DESTINATION bin)
install(TARGETS loomcache_inspect DESTINATION bin)
# The distribution's libstdc++ is older than the compiler, so the programs bring their own.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE runtime
                OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set(stripped ${CMAKE_CURRENT_BINARY_DIR}/libstdc++.so.6)
install(CODE "execute_process(COMMAND ${CMAKE_STRIP} -o [[${stripped}]] [[${runtime}]] COMMAND_ERROR_IS_FATAL ANY)")
install(FILES ${stripped} DESTINATION lib/loomcache)
set_target_properties(loomcache loomcache_admin loomcache_copy loomcache_inspect
                      PROPERTIES INSTALL_RPATH $ORIGIN/../lib/loomcache)
install(PROGRAMS ${tools}/cluster DESTINATION bin RENAME loomcache-cluster)
install(FILES ${tools}/helpers/loomcache.py ${tools}/helpers/loomcache.mjs DESTINATION share/loomcache/helpers)
install(FILES ${tools}/haproxy.cfg DESTINATION share/loomcache)
install(FILES ${PROJECT_SOURCE_DIR}/k8s/chart/files/alerts.yaml ${PROJECT_SOURCE_DIR}/k8s/chart/files/dashboard.json
        DESTINATION share/loomcache/monitoring)

install(FILES sysusers.conf DESTINATION lib/sysusers.d RENAME loomcache.conf)
foreach(program loomcache loomcache-admin loomcache-cluster loomcache-copy-from-redis loomcache-inspect)
  install(FILES completion/bash DESTINATION share/bash-completion/completions RENAME ${program})
endforeach()
install(FILES ${PROJECT_SOURCE_DIR}/README.md ${PROJECT_SOURCE_DIR}/CHANGELOG.md ${PROJECT_SOURCE_DIR}/LICENSE
              ${PROJECT_SOURCE_DIR}/CONTRIBUTING.md ${PROJECT_SOURCE_DIR}/SECURITY.md
        DESTINATION share/doc/loomcache)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION share/doc/loomcache)
install(FILES debian/copyright DESTINATION share/doc/loomcache)

set(CPACK_PACKAGE_CONTACT "LoomCache maintainers <maintainers@loomcache.invalid>"
    CACHE STRING "The Maintainer field of the Debian package")
install(CODE "set(version ${PROJECT_VERSION})\nset(maintainer [[${CPACK_PACKAGE_CONTACT}]])")
install(SCRIPT install.cmake)

set(CPACK_GENERATOR DEB)
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR})
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Redis-compatible cache replicated with Raft")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
"LoomCache speaks the Redis protocol, so existing clients work unchanged.
It runs as a single server or as a cluster in which each partition is a Raft
group: acknowledged writes survive the loss of a node.")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "redis-tools, logrotate")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS rclone)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA conffiles postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/debian/)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)
