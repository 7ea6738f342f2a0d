# What the target ql3 needs in the static build.
target_sources(ql3 PRIVATE ${CMAKE_CURRENT_LIST_DIR}/runtime.cpp)
target_link_options(ql3 PRIVATE -static -pie -Wl,--gc-sections)

# The table in src/cli/presets/preset_files.cpp.
file(GLOB_RECURSE presets CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/queues queues/*.sql)
set(table "")
foreach(preset IN LISTS presets)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS queues/${preset})
  file(READ queues/${preset} text)
  string(APPEND table "{\"${preset}\", R\"ql3_preset(${text})ql3_preset\"},\n")
endforeach()
file(CONFIGURE OUTPUT embedded/presets.inc CONTENT "@table@" @ONLY)
