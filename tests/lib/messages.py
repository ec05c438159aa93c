"""Wording of product messages that several test modules match, because no code or field tells these messages from others.

Prefer an exit code, a reason code, a log event, an option, a path or a JSON field. tests/lint/wording.py rejects a second copy
of a phrase.
"""
from __future__ import annotations

# Command line and settings
DID_YOU_MEAN = "did you mean"
USE_ONE_OF = "use one of: "
UNUSED_OPTION = "does not use"
NOT_A_STORE_URI = "is not a store URI"
UNSUPPORTED_ELECTION = "is not supported by this build"
NOT_A_DIRECTORY = "not a directory"
INSIDE_THE_SOURCE = "inside the source"
UNKNOWN_ROLE = "the role must be"
ACCESS_COLUMNS = "expected the columns"

# Metadata store
NO_CREDENTIALS = "none found; tried"
WRONG_BUCKET = "check the bucket's name in the URI"
WRONG_CLOCK = "clock is wrong"
SECOND_PUT_ACCEPTED = "a second put of the same object was not rejected"
LOG_HAS_A_GAP = "missing, although the later object log/"

# Checkpoints and garbage collection
NOT_RESTORABLE = "is not restorable"
NOT_A_RESTORE_PATH = "cannot be used as a restore path"
EMPTY_METADATA = "is corrupt: it is empty"
STATE_INCOMPLETE = "files missing or of another size"
NOT_MOUNTED = "not mounted here, or it was deleted"
NO_CHECKPOINT_LEFT = "the job has no checkpoint left"
ZEROS = "is filled with zeros"
FILES_EXIST = "all files exist; the content of state files is not verified"
HIGHER_ID = "has a higher ID"
OTHER_CLUSTER = "may belong to cluster"
OTHER_RUN = "may be of another run"
UNKNOWN_RUN = "failover history does not show"
STOPPED_WITH_SAVEPOINT = "the job was stopped with this savepoint"
SUGGESTED_PURGE = "`holdfast (gc purge .*?)`"
PURGED = "deleted {files} file(s) of {runs} run(s)"
ROOT_IS_MISSING = "does not exist"
PIN_IS_UNCERTAIN = "is set, but may not protect it"
PIN_HOLDS = "is pinned; Holdfast keeps it until it is unpinned"
CREATE_EMPTY_DIRECTORY = "create it as an empty directory"
DIRECTORY_IS_LOCKED = "holds the lock"
CLUSTER_HAS_LEADER = "has a leader"
ORIGINAL_PATHS_TAKEN = "file(s) remain in the trash because other files exist at their original paths"
MISSING_FROM_TRASH = "file(s) cannot be restored"

# Orphans, imports and admission
CLEAN_UP_PLAN = "Archive and delete:"
WOULD_BE_REVIVED = "would be revived from checkpoint"
ADMISSION_NOT_CHECKED = "has not checked"
METADATA_RESTORED_BUT = "the HA metadata was restored, but"
STILL_BROKEN = "is still broken"
JOB_NOT_CHECKED = "a job was not checked"
CHANGED_SINCE = "has changed since"
DIFFERENT_CONTENT = "already exists with different content"
OPTIONS_SELECT_OTHER = "but the options select"
FILES_OF_OTHER_CLUSTER = "the HA metadata of another cluster references them"
FILES_OF_OTHER_IMPORT = "another import needs them"
NO_NOTE = "no note was left"
CANNOT_BE_RESTORED = "cannot be restored"
SEARCH_EXTENT = "searched for other jobs' checkpoints: "
CONFIGURATION_NOT_APPLIED = "was not applied"

# Alerts
NO_LEADER = "The cluster has {jobs} unfinished job(s) and no leading JobManager"
