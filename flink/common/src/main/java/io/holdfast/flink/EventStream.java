package io.holdfast.flink;

import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;

/** An answer that never ends: one JSON object a line. One thread reads it, any may close it. */
final class EventStream implements Closeable {
    /** A leader map has some 200 bytes for each job. */
    private static final int LINE_MAX = 64 * 1024 * 1024;

    private final Connection connection;
    private final InputStream in;
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();
    private Http.Answer first; /* null once next() has returned it */

    /** Waits for the first line, within the time limit of the request, and makes it the body of {@code begun.head}. */
    EventStream(Connections.Begun begun) throws IOException {
        this.connection = begun.connection;
        this.in = new BufferedInputStream(new Http.Body(connection.in, begun.head));
        this.first = begun.head;
        readLine();
        first.body = line.toByteArray();
    }

    /**
     * Null: it has ended. {@link java.net.SocketTimeoutException}: there was no event for so long, heartbeats included, so the
     * connection is dead.
     */
    JsonNode next(Duration silence) throws IOException {
        if (first != null) {
            JsonNode event = first.json();
            first = null;
            return event;
        }
        connection.limit(System.nanoTime() + silence.toNanos(), Wire.ENDLESS);
        return readLine() ? Client.JSON.readTree(line.toByteArray()) : null;
    }

    /** False: the stream ended before the line did. */
    private boolean readLine() throws IOException {
        line.reset();
        for (int next = in.read(); next >= 0; next = in.read()) {
            if (next == '\n') {
                return true;
            }
            if (line.size() >= LINE_MAX) {
                throw new IOException("an event is larger than " + LINE_MAX + " bytes");
            }
            line.write(next);
        }
        return false;
    }

    @Override
    public void close() {
        connection.close();
    }
}
