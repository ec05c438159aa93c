# The two small programs of the CLI archive; see deploy/archive/assemble. They are built by default only with the tests,
# because not every distribution installs a static C library.
add_executable(archive_launcher deploy/archive/launcher.c)
target_link_options(archive_launcher PRIVATE -static-pie)
add_library(archive_nss MODULE deploy/archive/nss.c)
foreach(target archive_launcher archive_nss)
    target_link_libraries(${target} PRIVATE hf_flags)
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON EXCLUDE_FROM_ALL $<NOT:$<BOOL:${HF_TESTS}>>
        RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/archive LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/archive)
endforeach()
