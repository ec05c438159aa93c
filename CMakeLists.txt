# Holdfast. Each top-level source directory is one static library. The hf_module lines below are the
# dependency rule.
cmake_minimum_required(VERSION 3.25)
project(holdfast VERSION 0.8.0 LANGUAGES C)

set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

option(HF_WERROR "Warnings are errors" OFF)
option(HF_TESTS "Build the tests, as ./test does" OFF)
option(HF_FUZZ "Build the fuzzers (clang)" OFF)
option(HF_PACKAGES "Prepare installation, and packages by cpack" ON)
option(HF_COVERAGE "Instrument for gcov" OFF)
option(HF_CCACHE "Compile through ccache where it is installed" ON)
set(HF_SANITIZE "" CACHE STRING "Sanitizers: empty, address,undefined or thread")

# ccache knows a file again in another clone when no path of this one gets into the object: CCACHE_BASEDIR makes the paths of
# the command relative, the maps those in the debug information and in __FILE__. gcov needs them as they are.
find_program(HF_CCACHE_PROGRAM ccache)
mark_as_advanced(HF_CCACHE_PROGRAM)
if(HF_CCACHE AND HF_CCACHE_PROGRAM AND NOT HF_COVERAGE AND NOT CMAKE_C_COMPILER_LAUNCHER)
    # CCACHE_DEPEND: a file that is new to it is not preprocessed one more time.
    set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_DEPEND=1 ${HF_CCACHE_PROGRAM})
    file(RELATIVE_PATH root ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
    add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}=. -fmacro-prefix-map=${root}=)
endif()

add_library(hf_flags INTERFACE)
target_compile_definitions(hf_flags INTERFACE _GNU_SOURCE HF_VERSION="${PROJECT_VERSION}")
target_compile_options(hf_flags INTERFACE
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes
    -Wold-style-definition -Wformat=2 -Wundef -Wwrite-strings -Wpointer-arith -Wcast-qual -Wvla
    $<$<C_COMPILER_ID:GNU>:-Wno-format-truncation>
    $<$<C_COMPILER_ID:Clang>:-Wno-string-conversion> -fvisibility=hidden -fstack-protector-strong -fno-omit-frame-pointer)
target_link_options(hf_flags INTERFACE -Wl,-z,relro,-z,now)
if(HF_WERROR)
    target_compile_options(hf_flags INTERFACE -Werror)
endif()
if(HF_SANITIZE)
    target_compile_options(hf_flags INTERFACE -fsanitize=${HF_SANITIZE} -fno-sanitize-recover=all -O1 -g1)
    target_link_options(hf_flags INTERFACE -fsanitize=${HF_SANITIZE})
else()
    target_compile_definitions(hf_flags INTERFACE $<$<NOT:$<CONFIG:Debug>>:_FORTIFY_SOURCE=2>)
endif()
if(HF_COVERAGE)
    target_compile_options(hf_flags INTERFACE --coverage -O0)
    target_link_options(hf_flags INTERFACE --coverage)
endif()

find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson>=2.13)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto>=3.0)
pkg_check_modules(SSL REQUIRED IMPORTED_TARGET libssl>=3.0)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.88)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat>=2.5)
pkg_check_modules(KERBEROS REQUIRED IMPORTED_TARGET mit-krb5-gssapi>=1.18)
# CMake 3.25 treats this package's -isystem flag differently in the first and in later configure runs. Use the
# complete flags in both, so that configuring again does not relink holdfastd while tests are running it.
set_target_properties(PkgConfig::KERBEROS PROPERTIES
                      INTERFACE_INCLUDE_DIRECTORIES "" INTERFACE_COMPILE_OPTIONS "${KERBEROS_CFLAGS}")
pkg_check_modules(LLHTTP REQUIRED libllhttp)
# The archive, not the shared library: on Debian 12 the package is of another release, and its soname
# changes with every minor version.
find_library(HF_LLHTTP_ARCHIVE NAMES libllhttp.a HINTS ${LLHTTP_LIBRARY_DIRS} ${LLHTTP_LIBDIR} REQUIRED)
add_library(hf_llhttp INTERFACE)
target_include_directories(hf_llhttp SYSTEM INTERFACE ${LLHTTP_INCLUDE_DIRS})
target_link_libraries(hf_llhttp INTERFACE ${HF_LLHTTP_ARCHIVE})
# ZooKeeper's C library brings no pkg-config file. Whether it was built with SASL shows in its symbols only
# (Debian's was not); without SASL the setting is refused at start. TLS support is detected at run time.
find_library(HF_ZOOKEEPER_LIBRARY NAMES zookeeper_mt REQUIRED)
find_path(HF_ZOOKEEPER_INCLUDE NAMES zookeeper/zookeeper.h REQUIRED)
include(CheckLibraryExists)
check_library_exists(${HF_ZOOKEEPER_LIBRARY} zookeeper_init_sasl "" HF_HAVE_ZOOKEEPER_SASL)
add_library(hf_zookeeper INTERFACE)
target_include_directories(hf_zookeeper SYSTEM INTERFACE ${HF_ZOOKEEPER_INCLUDE})
target_link_libraries(hf_zookeeper INTERFACE ${HF_ZOOKEEPER_LIBRARY})
target_compile_definitions(hf_zookeeper INTERFACE $<$<BOOL:${HF_HAVE_ZOOKEEPER_SASL}>:HF_HAVE_ZOOKEEPER_SASL>)
if(HF_HAVE_ZOOKEEPER_SASL)
    target_link_libraries(hf_zookeeper INTERFACE sasl2)
endif()

# hf_module(name USES modules... PUBLIC libraries... PRIVATE libraries...) builds the directory NAME, with its
# subdirectories, as the library hf_NAME. Each module has its own include root, so a header of a module that is
# not below it cannot be found. tests/lint reads USES, and allows direct includes of those modules only.
function(hf_module name)
    cmake_parse_arguments(M "" "" "USES;PUBLIC;PRIVATE" ${ARGN})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${name}/*.c)
    list(FILTER sources EXCLUDE REGEX "/main\\.c$")
    list(TRANSFORM M_USES PREPEND hf_)
    add_library(hf_${name} STATIC ${sources})
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/inc/${name})
    file(CREATE_LINK ${CMAKE_SOURCE_DIR}/${name} ${CMAKE_BINARY_DIR}/inc/${name}/${name} SYMBOLIC)
    target_include_directories(hf_${name} PUBLIC ${CMAKE_BINARY_DIR}/inc/${name})
    target_link_libraries(hf_${name} PUBLIC ${M_USES} ${M_PUBLIC} PRIVATE hf_flags ${M_PRIVATE})
endfunction()

hf_module(base        PRIVATE PkgConfig::CRYPTO PkgConfig::YAML)
hf_module(store       USES base)
hf_module(election    USES base)
hf_module(gc          USES base)
hf_module(alerts      USES base)
hf_module(znode       USES base store election)
hf_module(loop        USES base election
                      PUBLIC PkgConfig::UV PRIVATE PkgConfig::CURL PkgConfig::SSL PkgConfig::CRYPTO)
hf_module(door        USES base election znode loop
                      PRIVATE PkgConfig::KERBEROS)
hf_module(backends    USES base store election znode loop
                      PRIVATE PkgConfig::CRYPTO PkgConfig::EXPAT PkgConfig::JANSSON PkgConfig::YAML hf_zookeeper)
hf_module(maintenance USES base gc loop backends
                      PUBLIC PkgConfig::JANSSON PRIVATE PkgConfig::YAML)
hf_module(rpc         USES base store election gc znode loop
                      PUBLIC PkgConfig::JANSSON PRIVATE hf_llhttp)
hf_module(daemon      USES base store election gc alerts znode loop door backends maintenance rpc)
hf_module(cli         USES base gc loop backends maintenance
                      PRIVATE PkgConfig::CRYPTO PkgConfig::CURL PkgConfig::YAML)

# Only these files can include maintenance/storage/destructive.h (docs/decisions/0026-one-rule-for-deletion.md).
file(GLOB may_delete CONFIGURE_DEPENDS maintenance/executor/*.c maintenance/storage/files_folder.c maintenance/storage/files_object.c)
set_property(SOURCE ${may_delete} APPEND PROPERTY COMPILE_DEFINITIONS HF_MAY_DELETE)

# The commit is in a generated file of its own, so a new commit recompiles nothing else.
add_custom_target(hf_commit BYPRODUCTS ${CMAKE_BINARY_DIR}/commit.c
    COMMAND ${CMAKE_COMMAND} -D SOURCE=${CMAKE_SOURCE_DIR} -D OUT=${CMAKE_BINARY_DIR}/commit.c
        -P ${CMAKE_SOURCE_DIR}/base/version.cmake VERBATIM)
target_sources(hf_base PRIVATE ${CMAKE_BINARY_DIR}/commit.c)
add_dependencies(hf_base hf_commit)

# The status page goes into the program: web/embed.cmake writes its files as C.
file(GLOB web_files CONFIGURE_DEPENDS web/*)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/web_files.c
    COMMAND ${CMAKE_COMMAND} -D OUT=${CMAKE_BINARY_DIR}/web_files.c -D FOLDER=${CMAKE_SOURCE_DIR}/web
        -P ${CMAKE_SOURCE_DIR}/web/embed.cmake
    DEPENDS ${web_files} VERBATIM)
target_sources(hf_rpc PRIVATE ${CMAKE_BINARY_DIR}/web_files.c)

foreach(program daemon cli)
    if(program STREQUAL "daemon")
        set(binary holdfastd)
    else()
        set(binary holdfast)
    endif()
    if(EXISTS ${CMAKE_SOURCE_DIR}/${program}/main.c)
        add_executable(${binary} ${program}/main.c)
        target_link_libraries(${binary} PRIVATE hf_${program} hf_flags)
        set_target_properties(${binary} PROPERTIES
            RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/${program})
    endif()
endforeach()

if(HF_PACKAGES AND NOT HF_SANITIZE AND NOT HF_COVERAGE)
    include(deploy/packages.cmake)
    include(deploy/archive/targets.cmake)
endif()

if(HF_TESTS OR HF_FUZZ)
    enable_testing()
    add_subdirectory(tests)
endif()
