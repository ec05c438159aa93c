# The simulator: the pure folders compiled once more, with the mutants in them, and what stands in
# for the rest of the world. One source of the cores, no library: production objects are not touched.
file(GLOB sim_sources CONFIGURE_DEPENDS *.c)
file(GLOB sim_core CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/store/*.c ${CMAKE_SOURCE_DIR}/election/*.c
    ${CMAKE_SOURCE_DIR}/znode/*.c)
add_executable(hf_sim ${sim_sources} ${sim_core}
    ${CMAKE_SOURCE_DIR}/base/bytes.c ${CMAKE_SOURCE_DIR}/base/flink_znodes.c
    ${CMAKE_SOURCE_DIR}/base/error.c ${CMAKE_SOURCE_DIR}/base/redact.c ${CMAKE_SOURCE_DIR}/base/status.c ${CMAKE_SOURCE_DIR}/base/text.c
    ${CMAKE_SOURCE_DIR}/base/uri.c ${CMAKE_SOURCE_DIR}/base/yarn.c)
target_include_directories(hf_sim PRIVATE ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(hf_sim PRIVATE HF_MUTANTS)
target_compile_options(hf_sim PRIVATE -O2)
target_link_libraries(hf_sim PRIVATE hf_flags)
