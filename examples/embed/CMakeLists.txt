cmake_minimum_required(VERSION 3.25...4.4)
project(embed LANGUAGES CXX)

find_package(ql3 1.0 REQUIRED)

add_executable(embed embed.cpp)
target_link_libraries(embed PRIVATE ql3::ql3)
