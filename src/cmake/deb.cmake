# Run by cpack on the staged files: what Debian asks of a package and a plain install has no need
# of. Manual pages and the changelog are compressed, and the licence is named by reference.
#
# Without these two cpack makes a package that asks for no library.
foreach(tool dpkg-shlibdeps file)
  find_program(found_${tool} ${tool})
  if(NOT found_${tool})
    message(FATAL_ERROR "there is no ${tool}: install the packages dpkg-dev and file")
  endif()
endforeach()
set(prefix ${CPACK_TEMPORARY_INSTALL_DIRECTORY}${CPACK_PACKAGING_INSTALL_PREFIX})
# The package uses shared libraries, so that it gets their security updates.
if(CPACK_SPOOL_STATIC_BUILD)
  file(REMOVE ${prefix}/bin/spool)
  execute_process(COMMAND ${CMAKE_COMMAND} --build ${CPACK_SPOOL_STATIC_BUILD}
    --target spool_with_shared_libs COMMAND_ERROR_IS_FATAL ANY)
  set(ENV{DESTDIR} ${CPACK_TEMPORARY_INSTALL_DIRECTORY})
  execute_process(COMMAND ${CMAKE_COMMAND} --install ${CPACK_SPOOL_STATIC_BUILD} --strip
    --component shared_program --prefix ${CPACK_PACKAGING_INSTALL_PREFIX}
    OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
endif()
set(share ${prefix}/share)
set(doc ${share}/doc/${CPACK_PACKAGE_NAME})
file(GLOB pages ${share}/man/man*/*.[1-8])
if(NOT pages OR NOT EXISTS ${doc}/copyright)
  message(FATAL_ERROR "${share} has no manual pages or no copyright")
endif()
set(packaging ${CMAKE_CURRENT_LIST_DIR}/../../.packaging)
execute_process(COMMAND sh ${packaging}/changelog.sh debian
  OUTPUT_FILE ${doc}/changelog COMMAND_ERROR_IS_FATAL ANY)
configure_file(${packaging}/copyright ${doc}/copyright COPYONLY)
file(CHMOD ${doc}/changelog ${doc}/copyright
  PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
configure_file(/usr/share/doc/libre2-dev/copyright ${doc}/copyright.re2
  COPYONLY NO_SOURCE_PERMISSIONS)
# Directories above the files are cpack's own, made under the umask.
file(GLOB_RECURSE below LIST_DIRECTORIES true ${CPACK_TEMPORARY_INSTALL_DIRECTORY}/*)
foreach(path IN LISTS below)
  if(IS_DIRECTORY ${path})
    file(CHMOD ${path} PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE
      GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  endif()
endforeach()
# -n: no name and no time inside, so that equal pages make equal files.
execute_process(COMMAND gzip -9nf ${pages} ${doc}/changelog COMMAND_ERROR_IS_FATAL ANY)
