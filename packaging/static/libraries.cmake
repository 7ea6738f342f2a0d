# The libraries of the static CLI, under the names that find_package would give them. QL3_PARTS is the folder of
# the parts that packaging/build-part has built.
add_library(ql3_parts INTERFACE)
foreach(part prometheus civetweb ncurses curl libpq openssl)
  file(GLOB archives ${QL3_PARTS}/${part}/lib/*.a)
  target_include_directories(ql3_parts SYSTEM INTERFACE ${QL3_PARTS}/${part}/include)
  target_link_libraries(ql3_parts INTERFACE ${archives})
endforeach()

# Header-only libraries come from the host, whose other headers must stay out of reach.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/include)
file(GLOB headers /usr/include/boost /usr/include/CLI /usr/include/fmt /usr/include/nlohmann /usr/include/kainjow
                  /usr/include/mustache.hpp)
foreach(header IN LISTS headers)
  get_filename_component(name ${header} NAME)
  file(CREATE_LINK ${header} ${CMAKE_BINARY_DIR}/include/${name} SYMBOLIC)
endforeach()
target_include_directories(ql3_parts SYSTEM INTERFACE ${CMAKE_BINARY_DIR}/include)
target_compile_definitions(ql3_parts INTERFACE QL3_STATIC FMT_HEADER_ONLY CURL_STATICLIB)
target_compile_options(ql3_parts INTERFACE "SHELL:-include ${CMAKE_CURRENT_LIST_DIR}/stderr.h")

foreach(name Boost::headers PostgreSQL::PostgreSQL CURL::libcurl OpenSSL::SSL nlohmann_json::nlohmann_json fmt::fmt
             Threads::Threads)
  add_library(${name} ALIAS ql3_parts)
endforeach()
