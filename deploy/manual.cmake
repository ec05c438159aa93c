# Installs the manual into the directory ${manual_directory}: README.md and every file that is reachable from it by links.
# The files keep their paths of the source tree, so relative links and the docs/PAGE.md of messages lead to them.
# Screenshots are larger than all the text, and are replaced by their descriptions.
#
# Runs in `cmake --install` and `cpack`, or by itself: cmake -D manual_directory=DIR -P deploy/manual.cmake
cmake_policy(VERSION 3.25)

function(hf_install_manual source destination)
    set(pending README.md)
    set(seen ${pending})
    while(pending)
        list(POP_FRONT pending path)
        cmake_path(GET path PARENT_PATH directory)
        if(IS_DIRECTORY "${source}/${path}")
            file(GLOB_RECURSE links RELATIVE "${source}/${directory}" "${source}/${path}/*")
        else()
            file(INSTALL "${source}/${path}" DESTINATION "${destination}/${directory}" MESSAGE_NEVER)
            if(NOT path MATCHES "\\.md$")
                continue()
            endif()
            file(READ "${source}/${path}" text)
            string(REGEX REPLACE "!\\[([^]]*)\\]\\([^)]*screenshots/[^)]*\\)" "*(Screenshot in the source tree: \\1)*" text "${text}")
            file(WRITE "$ENV{DESTDIR}${destination}/${path}" "${text}")
            # A bracket in an element would disable the separators of a CMake list.
            string(REPLACE "](" "@link@" text "${text}")
            string(REGEX MATCHALL "@link@[A-Za-z0-9_./-]+[#)]" links "${text}")
            list(TRANSFORM links REPLACE "^@link@(.*).$" "\\1")
        endif()
        foreach(link IN LISTS links)
            cmake_path(APPEND directory "${link}" OUTPUT_VARIABLE target)
            cmake_path(NORMAL_PATH target)
            if(EXISTS "${source}/${target}" AND NOT target IN_LIST seen)
                list(APPEND seen "${target}")
                list(APPEND pending "${target}")
            endif()
        endforeach()
    endwhile()
    set(CMAKE_INSTALL_MANIFEST_FILES "${CMAKE_INSTALL_MANIFEST_FILES}" PARENT_SCOPE)
endfunction()

cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH manual_source)
cmake_path(ABSOLUTE_PATH manual_directory)
message(STATUS "Installing the manual: $ENV{DESTDIR}${manual_directory}")
hf_install_manual("${manual_source}" "${manual_directory}")
