# Writes the status page into a C file, so that the daemon needs no files beside it.
# cmake -D OUT=FILE -D FOLDER=web -P embed.cmake
#
# The page is one document with its script, style and icon inline. It therefore loads under any path prefix, and as the body of
# a 401 response. The parts are also served on their own.
cmake_minimum_required(VERSION 3.25)

# In this order, the scripts form app.js. They share one scope.
set(scripts theme dom format api parts plots timeline runs jobs clusters observed service usage mirror app)

set(app.js "'use strict';\n")
foreach(script IN LISTS scripts)
    file(READ ${FOLDER}/${script}.js text)
    string(APPEND app.js "\n${text}")
endforeach()
file(READ ${FOLDER}/style.css style.css)
file(READ ${FOLDER}/icon.svg icon.svg)
file(READ ${FOLDER}/index.html index.html)
if("${app.js}${style.css}" MATCHES "</script|</style|<!--")
    message(FATAL_ERROR "the status page contains ${CMAKE_MATCH_0}, which breaks an inline script or style")
endif()
string(HEX "${icon.svg}" icon)
string(REGEX REPLACE "(..)" "%\\1" icon "${icon}")
string(REPLACE "@ICON@" "data:image/svg+xml,${icon}" index.html "${index.html}")
string(REPLACE "@STYLE@" "${style.css}" index.html "${index.html}")
string(REPLACE "@SCRIPT@" "${app.js}" index.html "${index.html}")

set(names index.html app.js style.css icon.svg)
set(types text/html text/javascript text/css image/svg+xml) # and UTF-8, all of them
set(arrays "")
set(table "")
foreach(name type IN ZIP_LISTS names types)
    string(HEX "${${name}}" bytes)
    string(SHA256 digest "${${name}}")
    string(SUBSTRING ${digest} 0 32 tag)
    # 24 bytes a line.
    string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," bytes "${bytes}")
    string(REPEAT "0x..," 24 line)
    string(REGEX REPLACE "(${line})" "\\1\n    " bytes "${bytes}")
    string(MAKE_C_IDENTIFIER ${name} symbol)
    string(APPEND arrays "static const uint8_t ${symbol}[] = {\n    ${bytes}\n};\n\n")
    string(APPEND table "    {\"${name}\", \"${type}; charset=utf-8\", \"\\\"${tag}\\\"\", {${symbol}, sizeof ${symbol}}},\n")
endforeach()
file(WRITE ${OUT} "/* Made by web/embed.cmake from the files of web/. */\n#include \"rpc/web_files.h\"\n\n${arrays}"
    "const struct hf_web_file hf_web_files[] = {\n${table}    {NULL, NULL, NULL, {NULL, 0}},\n};\n")
