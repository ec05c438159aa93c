# Preloaded into holdfast and holdfastd. Without hf_flags, because _FORTIFY_SOURCE defines openat inline.
add_library(deletion_shim MODULE shim.c)
target_compile_definitions(deletion_shim PRIVATE _GNU_SOURCE)
target_compile_options(deletion_shim PRIVATE -Wall -Wextra -U_FORTIFY_SOURCE)
target_link_libraries(deletion_shim PRIVATE ${CMAKE_DL_LIBS})
