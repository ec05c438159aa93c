# holdfastd and holdfast with the object store in acme/. They link the libraries of the released programs; only
# the registry is compiled again, and the linker uses it instead of the one in hf_backends.
add_library(hf_test_acme OBJECT registry.c acme/blob_acme.c)
target_link_libraries(hf_test_acme PRIVATE hf_backends hf_flags)

add_executable(holdfastd_acme ${CMAKE_SOURCE_DIR}/daemon/main.c)
target_link_libraries(holdfastd_acme PRIVATE hf_test_acme hf_daemon hf_flags)
add_executable(holdfast_acme ${CMAKE_SOURCE_DIR}/cli/main.c)
target_link_libraries(holdfast_acme PRIVATE hf_test_acme hf_cli hf_flags)
