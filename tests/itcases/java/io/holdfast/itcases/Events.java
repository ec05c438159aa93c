package io.holdfast.itcases;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;

/** Lines of the form "KIND TEXT" for worker.py. Each is written at once, so neither Flink nor a crash can hide it. */
public final class Events {
    private static OutputStream pipe;

    private Events() {}

    public static synchronized void send(String kind, String text) {
        try {
            if (pipe == null) {
                pipe = new FileOutputStream(System.getProperty("itcases.events"));
            }
            pipe.write((kind + " " + text.replaceAll("\\s+", " ") + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
