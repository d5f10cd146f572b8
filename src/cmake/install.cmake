# What `cmake --install` and cpack add to libspool's own files (src/api) and the manual.

install(TARGETS spool RUNTIME)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME copyright)
# bash looks for the bare name of the command.
install(FILES completions/spool.bash RENAME spool
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES completions/spool.fish
  DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
# Debian's zsh looks into vendor-completions below /usr, and any zsh into site-functions below its
# own prefix and /usr/local. Which one is meant is known when the files are installed.
install(CODE "
  set(zsh site-functions)
  if(CMAKE_INSTALL_PREFIX MATCHES \"^(.*/_CPack_Packages/.*)?/usr$\")
    set(zsh vendor-completions)
  endif()
  file(INSTALL \"${PROJECT_SOURCE_DIR}/completions/_spool\"
    DESTINATION \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}/zsh/\${zsh}\")")

# The unit names the program by where it will be, which is known when the files are installed.
install(CODE "
  string(REGEX REPLACE \"^.*/_CPack_Packages/.*/usr$\" /usr prefix \"\${CMAKE_INSTALL_PREFIX}\")
  set(SPOOL_BINDIR \"\${prefix}/${CMAKE_INSTALL_BINDIR}\")
  configure_file(\"${PROJECT_SOURCE_DIR}/src/broker/spool.service.in\"
    \"${PROJECT_BINARY_DIR}/spool.service\" @ONLY)
  file(INSTALL \"${PROJECT_BINARY_DIR}/spool.service\"
    DESTINATION \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system\")")
install(FILES .packaging/sysusers.conf DESTINATION lib/sysusers.d RENAME spool.conf)

# cpack makes a Debian package.
if(SPOOL_STATIC_LIBS)
  install(TARGETS spool_with_shared_libs RUNTIME COMPONENT shared_program EXCLUDE_FROM_ALL)
  set(CPACK_SPOOL_STATIC_BUILD ${PROJECT_BINARY_DIR})
endif()
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME spool)
set(CPACK_PACKAGE_VENDOR "the spool developers")
set(CPACK_PACKAGE_CONTACT "the spool developers <spool@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "log in Apache Kafka's format, without a server")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
"Topics, partitions, offsets, keys and headers, kept in a directory in the
format of Apache Kafka's own log. Shell pipelines append records and read
them back, many processes at the same time; no daemon runs. Logs that a
broker wrote can be read, and appended to while the broker is stopped.
Includes libspool, the C library for such directories, with its header.")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_SOURCE_DIR}/src/cmake/deb.cmake)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION utils)
# --exec and --pipe run their command in bash.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "bash (>= 4.4)")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS
  "libcurl4, libexpat1, libpcre2-8-0, libpq5, libprotobuf32, librdkafka1, libsqlite3-0, libssl3")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${PROJECT_SOURCE_DIR}/.packaging/postinst)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)
