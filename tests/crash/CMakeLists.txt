# Crash consistency of the folder store, and of the journal on it.
add_library(hf_crash_lib STATIC disk.c calls.c member.c trial.c)
target_link_libraries(hf_crash_lib PUBLIC hf_test_lib hf_daemon PRIVATE hf_flags)

file(GLOB crash_tests CONFIGURE_DEPENDS test_*.c)
foreach(source ${crash_tests})
    get_filename_component(name ${source} NAME_WE)
    add_executable(crash_${name} ${source})
    target_link_libraries(crash_${name} PRIVATE hf_crash_lib hf_flags)
    hf_add_criterion_test(crash.${name} crash_${name})
    set_tests_properties(crash.${name} PROPERTIES TIMEOUT 900 LABELS crash)
endforeach()
