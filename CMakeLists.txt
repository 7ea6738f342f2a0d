cmake_minimum_required(VERSION 3.18)
# The one place that says the version.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ql3.control)
file(STRINGS ql3.control version REGEX "^default_version *=")
string(REGEX REPLACE "^[^']*'([0-9.]+)'.*" "\\1" version "${version}")
project(ql3 VERSION ${version} LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(SAN "" CACHE STRING "sanitizer flags for compiling and linking")
option(QL3_BUILD_TESTS "build the unit tests" ON)
# Not every Debian that has a server has what only the program needs.
option(QL3_BUILD_PROGRAM "build the program ql3" ON)
option(QL3_UNITY "compile the sources in a few large units (requires Python)" ON)

include(GNUInstallDirs)
find_package(Python3 COMPONENTS Interpreter)
find_package(PostgreSQL REQUIRED)
find_package(Boost 1.74 REQUIRED CONFIG)
find_package(Threads REQUIRED)
find_package(CURL 7.74 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(fmt REQUIRED)
if(QL3_BUILD_PROGRAM)
  find_package(CLI11 REQUIRED)
endif()

add_library(ql3_options INTERFACE)
string(REPLACE " " ";" sanitizer_flags "${SAN}")
target_compile_options(ql3_options INTERFACE -Wall -Wextra -Wconversion ${sanitizer_flags})
target_link_options(ql3_options INTERFACE ${sanitizer_flags})
# CMake 3.24 has a property for this; Debian 12's 3.25 honours it, older ones ignore it.
if(CMAKE_COMPILE_WARNING_AS_ERROR AND CMAKE_VERSION VERSION_LESS 3.24)
  target_compile_options(ql3_options INTERFACE -Werror)
endif()

if(QL3_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ 12 suspects its own std::stop_source, and takes the sources of a unit for headers.
  target_compile_options(ql3_options INTERFACE -Wno-maybe-uninitialized -Wno-subobject-linkage)
endif()

# Sets `result` to the files to compile for the given sources. CMake's own unity build fails on
# sources that use the same private name; tools/unity keeps those apart.
function(ql3_units result name)
  set(units ${ARGN})
  if(QL3_UNITY AND Python3_FOUND)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tools/unity ${ARGN})
    execute_process(COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tools/unity
                            ${CMAKE_BINARY_DIR}/unity/${name} ${ARGN}
                    OUTPUT_VARIABLE units OUTPUT_STRIP_TRAILING_WHITESPACE RESULT_VARIABLE status)
    if(NOT status EQUAL 0)
      message(FATAL_ERROR "tools/unity failed for ${name}")
    endif()
    string(REPLACE "\n" ";" units "${units}")
  endif()
  set(${result} ${units} PARENT_SCOPE)
endfunction()

function(ql3_library name directory)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${directory}/*.cpp)
  ql3_units(sources ${name} ${sources})
  add_library(${name} STATIC ${sources})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR}/src)
  target_link_libraries(${name} PRIVATE ql3_options PUBLIC ${ARGN})
endfunction()

# The program and the unit tests take the objects themselves: they may use what the library hides.
set(ql3client_libraries PostgreSQL::PostgreSQL CURL::libcurl OpenSSL::SSL nlohmann_json::nlohmann_json
                        fmt::fmt Threads::Threads)
ql3_library(ql3core src/core Boost::headers)
ql3_library(ql3client src/client ql3core ${ql3client_libraries})
include(src/client/package/package.cmake)

if(QL3_BUILD_PROGRAM)
  file(GLOB_RECURSE cli_sources CONFIGURE_DEPENDS src/cli/*.cpp)
  ql3_units(cli_sources cli ${cli_sources})
  add_executable(ql3 ${cli_sources})
  # The archives: as shared libraries they would cost every supervisor 0.2 MiB for a screen it never draws.
  find_library(ncursesw_library NAMES libncursesw.a ncursesw REQUIRED)
  find_library(tinfo_library NAMES libtinfo.a tinfo REQUIRED)
  set(cli_libraries CLI11::CLI11 prometheus-cpp-pull prometheus-cpp-core civetweb ${ncursesw_library} ${tinfo_library})
  target_link_libraries(ql3 PRIVATE ql3_options ql3client ${cli_libraries})
  file(GLOB_RECURSE update_scripts CONFIGURE_DEPENDS src/sql/ql3/*.sql)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${update_scripts})
  execute_process(COMMAND ${CMAKE_SOURCE_DIR}/tools/view-names OUTPUT_VARIABLE views)
  target_compile_definitions(ql3 PRIVATE QL3_VERSION="${PROJECT_VERSION}" QL3_VIEWS="${views}")
  # Most of it is read once, at the start: what a supervisor keeps of it in memory is to be small.
  target_compile_options(ql3 PRIVATE -Os)
  target_link_options(ql3 PRIVATE -Wl,--export-dynamic-symbol=_gnutls_global_init_skip)
  install(TARGETS ql3 RUNTIME)
  # The program finds them beside itself: here too.
  install(DIRECTORY queues DESTINATION ${CMAKE_INSTALL_DATADIR}/ql3)
  install(DIRECTORY bench/ DESTINATION ${CMAKE_INSTALL_DATADIR}/ql3/bench USE_SOURCE_PERMISSIONS
          PATTERN __pycache__ EXCLUDE)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/share/ql3)
  file(CREATE_LINK ${CMAKE_SOURCE_DIR}/queues ${CMAKE_BINARY_DIR}/share/ql3/queues SYMBOLIC)
  if(Python3_FOUND AND NOT SAN AND NOT CMAKE_CROSSCOMPILING)
    add_custom_command(OUTPUT ql3.1 DEPENDS ql3 src/cli/man_page.py VERBATIM
                       COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_SOURCE_DIR}/src/cli/man_page.py
                               $<TARGET_FILE:ql3> > ql3.1)
    add_custom_command(OUTPUT ql3.bash DEPENDS ql3 src/cli/completion.py VERBATIM
                       COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_SOURCE_DIR}/src/cli/completion.py
                               $<TARGET_FILE:ql3> > ql3.bash)
    add_custom_target(manual ALL DEPENDS ql3.1 ql3.bash)
    install(FILES ${CMAKE_BINARY_DIR}/ql3.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
    install(FILES ${CMAKE_BINARY_DIR}/ql3.bash RENAME ql3
            DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
  endif()
  # build/demo is where the demo runs, and removes what it left.
  add_subdirectory(demo demo-worker)
endif()

if(QL3_BUILD_TESTS AND EXISTS ${CMAKE_SOURCE_DIR}/test/unit)
  enable_testing()
  find_package(GTest REQUIRED)
  include(GoogleTest)
  # Who only wants the program need not wait for the tests: they are built by the target `units`.
  add_custom_target(units)
  file(GLOB_RECURSE test_sources CONFIGURE_DEPENDS test/unit/*_test.cpp)
  if(NOT QL3_BUILD_PROGRAM)
    list(FILTER test_sources EXCLUDE REGEX "/cli_[^/]*$")
  endif()
  ql3_units(test_sources tests ${test_sources})
  add_executable(unit_tests EXCLUDE_FROM_ALL ${test_sources})
  add_dependencies(units unit_tests)
  # Compiled far more often than run.
  target_compile_options(unit_tests PRIVATE -O0 $<IF:$<BOOL:${QL3_UNITY}>,-g0,-g1>)
  set_target_properties(unit_tests PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/unit)
  target_include_directories(unit_tests PRIVATE test/unit)
  target_link_libraries(unit_tests PRIVATE ql3_options ql3client GTest::gtest)
  # The tests link the CLI's own objects, which include its main(): see test/unit/main.cpp.
  target_sources(unit_tests PRIVATE test/unit/main.cpp)
  target_link_options(unit_tests PRIVATE -Wl,--wrap=main)
  if(QL3_BUILD_PROGRAM)
    target_sources(unit_tests PRIVATE $<TARGET_OBJECTS:ql3>)
    target_link_libraries(unit_tests PRIVATE ${cli_libraries})
  endif()
  gtest_discover_tests(unit_tests DISCOVERY_TIMEOUT 60)

  # Each fuzz target replays its corpus with any compiler; QL3_FUZZ makes libFuzzer programs of them (clang).
  option(QL3_FUZZ "build the fuzz targets for libFuzzer" OFF)
  file(GLOB fuzz_targets CONFIGURE_DEPENDS test/fuzz/*.cpp)
  list(REMOVE_ITEM fuzz_targets ${CMAKE_SOURCE_DIR}/test/fuzz/replay.cpp)
  add_custom_target(fuzz_programs)
  add_library(fuzz_replay OBJECT EXCLUDE_FROM_ALL test/fuzz/replay.cpp)
  target_compile_options(fuzz_replay PRIVATE -O0 -g1)
  target_link_libraries(fuzz_replay PRIVATE ql3_options ql3client)
  foreach(source ${fuzz_targets})
    get_filename_component(name ${source} NAME_WE)
    set(program fuzz_${name})
    if(QL3_FUZZ)
      add_executable(${program} EXCLUDE_FROM_ALL ${source})
      target_compile_options(${program} PRIVATE -fsanitize=fuzzer)
      target_link_options(${program} PRIVATE -fsanitize=fuzzer)
    else()
      add_executable(${program} EXCLUDE_FROM_ALL ${source} $<TARGET_OBJECTS:fuzz_replay>)
      add_test(NAME ${program} COMMAND ${program} ${CMAKE_SOURCE_DIR}/test/fuzz/corpus/${name})
    endif()
    add_dependencies(units ${program})
    add_dependencies(fuzz_programs ${program})
    target_compile_options(${program} PRIVATE $<IF:$<BOOL:${QL3_FUZZ}>,-O1,-O0> -g1)
    set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
    target_include_directories(${program} PRIVATE test/fuzz)
    target_link_libraries(${program} PRIVATE ql3_options ql3client)
  endforeach()
endif()
