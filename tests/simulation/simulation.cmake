# A program that links loom_cluster_simulation runs the server's libraries on simulated machines.
set(simulation ${CMAKE_CURRENT_LIST_DIR})

# Objects, so that their definitions precede those of the libraries.
add_library(loom_machine OBJECT)
loom_configure_target(loom_machine FOLDERS ${simulation}/machine LINK loom_simulated loom_node)
target_compile_options(loom_machine PRIVATE -Wno-unused-parameter)  # See wrap.h.
target_sources(loom_machine INTERFACE $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:$<TARGET_OBJECTS:loom_machine>>)
get_target_property(sources loom_machine SOURCES)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${sources})
foreach(source IN LISTS sources)
  file(READ ${source} text)
  string(REGEX MATCHALL "WRAP\\([ \n]*[A-Za-z0-9_]+" wrapped "${text}")
  list(TRANSFORM wrapped REPLACE "WRAP\\([ \n]*" "-Wl,--wrap=")
  target_link_options(loom_machine INTERFACE ${wrapped})
endforeach()

loom_library(loom_workloads FOLDERS ${simulation}/workloads LINK loom_machine loom_linearizability loom_changes)
loom_library(loom_cluster_simulation FOLDERS ${simulation}/cluster LINK loom_workloads)
# Little of a run's time is spent here.
target_compile_options(loom_workloads PRIVATE $<$<CONFIG:Release>:-Og>)
target_compile_options(loom_cluster_simulation PRIVATE $<$<CONFIG:Release>:-O1>)
