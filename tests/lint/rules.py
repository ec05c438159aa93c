"""What lint.py forbids. One place to read the rules of the house."""

import re
from pathlib import Path

# Module -> the modules that its quoted includes may name, from the hf_module lines of CMakeLists.txt.
MAY_INCLUDE = {name: {name, *uses.split()} for name, uses in re.findall(
    r"^hf_module\((\w+)(?:\s+USES([a-z ]+))?", (Path(__file__).parents[2] / "CMakeLists.txt").read_text("utf-8"), re.M)}

# Pure folders: event in, effects out. Time, randomness and bytes come with the event.
PURE = {"store", "election", "znode", "gc", "alerts"}
# The same for single files of other folders.
PURE_FILES = {"door/frames.c", "door/frames.h", "door/proxy/upstream.c", "door/proxy/upstream.h", "door/server/four_letter_words.c", "door/server/four_letter_words.h"}
IMPURE_HEADERS = ("uv.h", "curl/", "zookeeper", "openssl/", "time.h", "sys/time.h", "unistd.h", "pthread.h",
                  "jansson.h", "llhttp.h", "yaml.h", "sys/socket.h", "fcntl.h")

# Function -> what to use instead.
BANNED = {
    "strcpy": "hf_buf or snprintf", "strcat": "hf_buf or snprintf", "sprintf": "snprintf",
    "vsprintf": "vsnprintf", "strtok": "a loop over the bytes", "atoi": "a checked number",
    "atol": "a checked number", "atoll": "a checked number", "localtime": "gmtime_r", "gmtime": "gmtime_r",
    "rand": "random bytes of the event", "system": "nothing: no shell", "popen": "nothing: no shell",
    "gets": "fgets", "alloca": "a buffer with a limit",
}

ALLOCATORS = ("malloc", "calloc", "realloc", "free", "strdup", "strndup", "asprintf", "vasprintf")
ALLOCATOR_HOME = "base/memory.c"

# Calls that remove or rename a file. In these modules they are allowed only in the files below. All other code deletes through
# maintenance/executor/ (docs/decisions/0026-one-rule-for-deletion.md).
DELETING_CALLS = ("unlink", "unlinkat", "remove", "rmdir", "rename", "renameat", "renameat2", "uv_fs_unlink", "uv_fs_rmdir", "uv_fs_rename", "hf_blob_remove")
DELETING_MODULES = ("cli", "daemon", "maintenance")
MAY_DELETE = {
    "cli/common/contexts.c": "the contexts file",
    "cli/doctor/check_store.c": "the directory in which it has tested the metadata store",
    "cli/ha/import_notes.c": "a mark of an import in the state directory",
    "cli/ha/undo_archives.c": "its records in the state directory of where an archive is listed",
    "cli/service/cmd_token.c": "a token file that it failed to write",
    "daemon/common/state_dir.c": "the temporary state directory",
    "daemon/purger.c": "payloads in the metadata store",
    "daemon/replica.c": "objects in the metadata store",
    "maintenance/executor/work_dir.c": "a probe file in .holdfast",
    "maintenance/orphans/archive.c": "archives in the state directory",
    "maintenance/orphans/pending_notes.c": "records of missing notes in the state directory",
    "maintenance/orphans/orphans.c": "the sightings in the state directory",
    "maintenance/storage/files_folder.c": "the implementation of maintenance/storage/destructive.h",
    "maintenance/storage/files_object.c": "the implementation of maintenance/storage/destructive.h",
}

TERMINAL_HOME = "cli/common/print.c"

PYTHON_LINE_MAX = 200
# Of flake8: where a line that goes on is indented to (E12), and blank lines (E30) between short functions that belong together.
PYTHON_IGNORED = "E12,E13,E30,W503"
TYPED_PYTHON = r"^from __future__ import annotations$"

FUNCTION_LINES_MAX = 150  # longer ones are listed for discussion, they do not fail

# Written in pieces so that this file is not a finding itself.
MACHINE_PATHS = ("/wo" + "rk/", "/tmp/br" + "ief", "/home/[a-z]", "/ro" + "ot/", "/Us" + "ers/[a-z]")
REGISTRY_HOSTS = r"(?:art" + r"ifactory|nex" + r"us|mir" + r"ror|pro" + r"xy)[a-z0-9-]*\.[a-z0-9.-]+\.[a-z]{2,}\b"

# Checks that the tree is not asked to pass yet.
PENDING = set()
