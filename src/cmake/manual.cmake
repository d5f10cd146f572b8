# The target spool_manual converts man/NAME.SECTION.md to man/manSECTION/NAME.SECTION in the build
# directory. The library alone gets only its own page.
find_program(SPOOL_LOWDOWN lowdown)
if(NOT SPOOL_LOWDOWN)
  spool_leave_out("man pages" "lowdown was not found")
  add_custom_target(spool_manual)
  return()
endif()

block()
  if(SPOOL_LIBRARY_ONLY)
    set(sources ${PROJECT_SOURCE_DIR}/man/libspool.3.md)
  else()
    file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/man/*.[1-8].md)
  endif()
  set(scripts ${PROJECT_SOURCE_DIR}/.packaging/manual)
  set(pages "")
  foreach(source IN LISTS sources)
    cmake_path(GET source STEM LAST_ONLY name)
    string(REGEX MATCH ".$" section ${name})
    set(page ${PROJECT_BINARY_DIR}/man/man${section}/${name})
    add_custom_command(OUTPUT ${page}
      COMMAND env LOWDOWN=${SPOOL_LOWDOWN} sh ${scripts}/render.sh ${source} ${page}
      DEPENDS ${source} ${scripts}/render.sh ${scripts}/prepare.awk ${scripts}/layout.awk
        ${PROJECT_SOURCE_DIR}/.packaging/changelog.sh ${PROJECT_SOURCE_DIR}/CHANGELOG.md
      VERBATIM)
    install(FILES ${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
    list(APPEND pages ${page})
  endforeach()
  if(NOT SPOOL_LIBRARY_ONLY)
    # Each line has another name for a page, and then that page.
    file(STRINGS ${scripts}/links.txt links)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scripts}/links.txt)
    foreach(link IN LISTS links)
      string(REGEX MATCH "^([^ ]+([1-8])) (.+([1-8]))$" link "${link}")
      set(page ${PROJECT_BINARY_DIR}/man/man${CMAKE_MATCH_2}/${CMAKE_MATCH_1})
      file(CONFIGURE OUTPUT ${page} CONTENT ".so man${CMAKE_MATCH_4}/${CMAKE_MATCH_3}\n")
      install(FILES ${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${CMAKE_MATCH_2})
    endforeach()
  endif()
  add_custom_target(spool_manual ALL DEPENDS ${pages})
endblock()
