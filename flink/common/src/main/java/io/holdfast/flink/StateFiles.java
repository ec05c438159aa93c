package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.state.filemerging.SegmentFileStateHandle;
import org.apache.flink.runtime.state.filesystem.FileStateHandle;
import org.apache.flink.runtime.state.filesystem.RelativeFileStateHandle;
import org.apache.flink.util.InstantiationUtil;

import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.ObjectOutputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;

/**
 * Finds and relocates the files that operator states reference. Java serialization does the traversal, because Flink has no
 * visitor for state handles, and their classes differ between versions and state backends.
 */
final class StateFiles {
    private StateFiles() {}

    static Set<Path> all(Collection<OperatorState> operators) throws IOException {
        Set<Path> files = new LinkedHashSet<>();
        visit(operators, OutputStream.nullOutputStream(), each -> {
            Path file = pathOf(each);
            if (file != null) {
                files.add(file);
            }
            return each;
        });
        return files;
    }

    /** Null unless the object is the handle of a file, or of a segment of one. */
    static Path pathOf(Object handle) {
        if (handle != null && handle.getClass().getName().endsWith(".SegmentFileStateHandle")) { /* the class exists since Flink 1.20 */
            return ((SegmentFileStateHandle) handle).getFilePath();
        }
        return handle instanceof FileStateHandle ? ((FileStateHandle) handle).getFilePath() : null;
    }

    /** The files that {@code _metadata} references relative to its own directory. */
    static Set<Path> relative(Collection<OperatorState> operators) throws IOException {
        Set<Path> files = new LinkedHashSet<>();
        visit(operators, OutputStream.nullOutputStream(), each -> {
            if (each instanceof RelativeFileStateHandle) {
                files.add(((FileStateHandle) each).getFilePath());
            }
            return each;
        });
        return files;
    }

    /** Returns a copy in which each relative handle whose file is a key of {@code moves} references that key's value. */
    static List<OperatorState> relocated(Collection<OperatorState> operators, Map<Path, Path> moves) throws IOException {
        return copy(operators, each -> {
            if (!(each instanceof RelativeFileStateHandle)) {
                return each;
            }
            RelativeFileStateHandle handle = (RelativeFileStateHandle) each;
            Path to = moves.get(handle.getFilePath());
            return to == null ? each : new RelativeFileStateHandle(to, handle.getRelativePath(), handle.getStateSize());
        });
    }

    static List<OperatorState> copy(Collection<OperatorState> operators, UnaryOperator<Object> replacement) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        visit(operators, bytes, replacement);
        try {
            return InstantiationUtil.deserializeObject(bytes.toByteArray(), Thread.currentThread().getContextClassLoader());
        } catch (ClassNotFoundException e) {
            throw new IOException(e);
        }
    }

    static void visit(Collection<OperatorState> operators, OutputStream to, UnaryOperator<Object> replacement) throws IOException {
        class Visitor extends ObjectOutputStream {
            Visitor() throws IOException {
                super(to);
                enableReplaceObject(true);
            }

            @Override
            protected Object replaceObject(Object each) {
                return replacement.apply(each);
            }
        }
        try (Visitor out = new Visitor()) {
            out.writeObject(new ArrayList<>(operators));
        }
    }

    /** Returns the files that do not exist. Each directory is listed once. */
    static List<Path> missing(Collection<Path> files) throws IOException {
        Map<Path, Set<String>> listings = new HashMap<>();
        List<Path> missing = new ArrayList<>();
        for (Path file : files) {
            Set<String> names = listings.get(file.getParent());
            if (names == null) {
                names = new HashSet<>();
                for (FileStatus each : list(file.getParent())) {
                    names.add(each.getPath().getName());
                }
                listings.put(file.getParent(), names);
            }
            if (!names.contains(file.getName())) {
                missing.add(file);
            }
        }
        return missing;
    }

    /** A directory that does not exist is empty. */
    static List<FileStatus> list(Path directory) throws IOException {
        try {
            FileStatus[] entries = directory.getFileSystem().listStatus(directory);
            return entries == null ? List.of() : List.of(entries);
        } catch (FileNotFoundException e) {
            return List.of();
        }
    }
}
