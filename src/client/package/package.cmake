# libql3 as embedders get it: one shared library whose dependencies are nobody else's business, the
# headers of its interface, a CMake package and a pkg-config file.

# The interface: nothing of these headers includes one that is not installed.
file(GLOB ql3_headers CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/src ${CMAKE_SOURCE_DIR}/src/client/*.hpp)
list(APPEND ql3_headers core/dispatch.hpp core/state.hpp core/words.hpp)

set(ql3_package ${CMAKE_CURRENT_LIST_DIR})
set(ql3_generated ${CMAKE_BINARY_DIR}/package)

# The number in the soname. Increase it, and rename the Debian package, in every release that changes a
# struct layout, a vtable or an enum value in the installed headers.
set(ql3_abi_version 3)

add_library(libql3 SHARED $<TARGET_OBJECTS:ql3client> $<TARGET_OBJECTS:ql3core>)
add_library(ql3::ql3 ALIAS libql3)
set_target_properties(libql3 PROPERTIES
    OUTPUT_NAME ql3 EXPORT_NAME ql3 LINKER_LANGUAGE CXX
    VERSION ${ql3_abi_version}.${PROJECT_VERSION} SOVERSION ${ql3_abi_version}
    LINK_DEPENDS ${ql3_package}/exports.map)
target_link_libraries(libql3 PRIVATE ql3_options ${ql3client_libraries})
target_link_options(libql3 PRIVATE -Wl,--version-script=${ql3_package}/exports.map)
# A sanitizer's own symbols come from the program.
if(NOT SAN)
  target_link_options(libql3 PRIVATE -Wl,-z,defs)
endif()
target_compile_features(libql3 INTERFACE cxx_std_23)
target_include_directories(libql3 INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

file(RELATIVE_PATH up_from_pkgconfig /p/${CMAKE_INSTALL_LIBDIR}/pkgconfig /p)
configure_file(${ql3_package}/ql3.pc.in ${ql3_generated}/ql3.pc @ONLY)
configure_file(${ql3_package}/version.hpp.in ${ql3_generated}/version.hpp @ONLY)
include(CMakePackageConfigHelpers)
write_basic_package_version_file(${ql3_generated}/ql3ConfigVersion.cmake
                                 COMPATIBILITY SameMajorVersion)

install(TARGETS libql3 EXPORT ql3 LIBRARY)
install(EXPORT ql3 FILE ql3Targets.cmake NAMESPACE ql3::
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/ql3)
install(FILES ${ql3_package}/ql3Config.cmake ${ql3_generated}/ql3ConfigVersion.cmake
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/ql3)
install(FILES ${ql3_generated}/ql3.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
install(FILES ${ql3_generated}/version.hpp DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/ql3)
# Created here, so that it does not belong to root after `sudo make install`.
file(TOUCH ${ql3_generated}/headers.lock)
# A name like "client/probe.hpp" could be a file of the embedder's: installed, it is "ql3/probe.hpp".
install(CODE "
  # Concurrent installations share the rewritten headers.
  file(LOCK ${ql3_generated}/headers.lock)
  foreach(header ${ql3_headers})
    file(READ ${CMAKE_SOURCE_DIR}/src/\${header} text)
    string(REPLACE \"#include \\\"client/\" \"#include \\\"ql3/\" text \"\${text}\")
    string(REPLACE \"#include \\\"core/\" \"#include \\\"ql3/core/\" text \"\${text}\")
    # The headers of the core name each other without their folder.
    string(REGEX REPLACE \"#include \\\"([a-z_]+[.]hpp)\" \"#include \\\"ql3/core/\\\\1\" text \"\${text}\")
    string(REGEX REPLACE \"^client/\" \"\" name \${header})
    get_filename_component(folder ql3/\${name} DIRECTORY)
    file(WRITE ${ql3_generated}/ql3/\${name} \"\${text}\")
    file(INSTALL ${ql3_generated}/ql3/\${name}
         DESTINATION \${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_INCLUDEDIR}/\${folder})
  endforeach()
  ")
