# The simulator of garbage collection: the readers, the plan and the sweep compiled once more, with the
# mutants in them.
add_executable(gc_sim sim.c world.c fake.c ${CMAKE_SOURCE_DIR}/gc/formats/java.c ${CMAKE_SOURCE_DIR}/gc/formats/metadata.c
    ${CMAKE_SOURCE_DIR}/gc/formats/misplaced_files.c
    ${CMAKE_SOURCE_DIR}/gc/sweep/plan.c ${CMAKE_SOURCE_DIR}/gc/sweep/refs.c ${CMAKE_SOURCE_DIR}/gc/sweep/sweep.c
    ${CMAKE_SOURCE_DIR}/maintenance/inventory/tree/storage_search.c
    ${CMAKE_SOURCE_DIR}/maintenance/inventory/tree/walker.c ${CMAKE_SOURCE_DIR}/maintenance/inventory/tree/names.c
    ${CMAKE_SOURCE_DIR}/gc/sweep/checkpoints.c
    ${CMAKE_SOURCE_DIR}/gc/sweep/linked_files.c ${CMAKE_SOURCE_DIR}/gc/files.c ${CMAKE_SOURCE_DIR}/gc/paths.c
    ${CMAKE_SOURCE_DIR}/gc/newest.c)
target_include_directories(gc_sim PRIVATE ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(gc_sim PRIVATE HF_MUTANTS)
target_compile_options(gc_sim PRIVATE -O2)
target_link_libraries(gc_sim PRIVATE hf_base hf_flags)

# Verdicts on evidence from seeds, with mutants as well.
file(GLOB verdict_core CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/gc/orphans/verdict*.c)
add_executable(verdict_sim verdict_sim.c ${CMAKE_SOURCE_DIR}/tests/lib/evidence_words.c
    ${CMAKE_SOURCE_DIR}/gc/orphans/evidence.c ${verdict_core})
target_include_directories(verdict_sim PRIVATE ${CMAKE_SOURCE_DIR})
target_compile_definitions(verdict_sim PRIVATE HF_MUTANTS)
target_compile_options(verdict_sim PRIVATE -O2)
target_link_libraries(verdict_sim PRIVATE hf_gc hf_base hf_flags)
