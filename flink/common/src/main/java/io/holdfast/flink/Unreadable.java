package io.holdfast.flink;

import java.io.IOException;

/** Stored data is missing or corrupt, or this Flink version cannot read it. An immediate retry has the same result. */
class Unreadable extends IOException {
    private static final long serialVersionUID = 1L;

    Unreadable(String message, Throwable cause) {
        super(message, cause);
    }
}
