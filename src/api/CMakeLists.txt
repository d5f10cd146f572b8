# libspool.so. The static libraries' symbols stay hidden, and only their used objects are linked.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
# As in the program, the hot objects come first.
get_property(hot_objects GLOBAL PROPERTY SPOOL_HOT_OBJECTS)
add_library(spool_shared SHARED ${sources} ${hot_objects})
add_library(spool::spool ALIAS spool_shared)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
# The interface never breaks, so SOVERSION never changes.
set_target_properties(spool_shared PROPERTIES OUTPUT_NAME spool EXPORT_NAME spool SOVERSION 0
  VERSION ${PROJECT_VERSION} LINK_DEPENDS ${exports} LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
# The build tree gets a folder with the public header alone, as an installation has.
configure_file(spool/spool.h include/spool/spool.h COPYONLY)
target_include_directories(spool_shared INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_BINARY_DIR}/include>)
target_compile_definitions(spool_shared PRIVATE SPOOL_VERSION="${PROJECT_VERSION}")
target_link_libraries(spool_shared PRIVATE
  $<BUILD_INTERFACE:spool_directory> $<BUILD_INTERFACE:spool_flags> $<BUILD_INTERFACE:fmt::fmt>)
# nodelete: threads and thread-local strings may outlive a dlclose().
target_link_options(spool_shared PRIVATE
  LINKER:--version-script=${exports},--as-needed,-z,nodelete)
spool_compile_as(hot spool_shared)
spool_fewer_checks(spool_shared)

set(package ${CMAKE_INSTALL_LIBDIR}/cmake/spool)
install(TARGETS spool_shared EXPORT spool LIBRARY INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(FILES spool/spool.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/spool)
install(EXPORT spool NAMESPACE spool:: FILE spool-config.cmake DESTINATION ${package})
include(CMakePackageConfigHelpers)
write_basic_package_version_file(spool-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/spool-config-version.cmake DESTINATION ${package})
# spool.pc finds the rest from its own location, because the prefix is chosen at install time.
file(RELATIVE_PATH include_from_lib ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
configure_file(spool.pc.in spool.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/spool.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
