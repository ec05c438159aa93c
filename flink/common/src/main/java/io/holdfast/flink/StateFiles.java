package io.holdfast.flink;

import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.FileSystem;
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
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Paths;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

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
                names = accessibleNames(file.getParent());
                listings.put(file.getParent(), names);
            }
            if (!names.contains(file.getName())) {
                missing.add(file);
            }
        }
        return missing;
    }

    /** Flink cannot tell a local file that it may not access from a missing one. */
    private static Set<String> accessibleNames(Path directory) throws IOException {
        try {
            return list(directory).stream().map(each -> each.getPath().getName()).collect(Collectors.toSet());
        } catch (AccessDeniedException e) {
            if (directory.getFileSystem().isDistributedFS()) {
                throw e;
            }
            return Set.of();
        }
    }

    /** A directory that does not exist is empty. */
    static List<FileStatus> list(Path directory) throws IOException {
        FileSystem files = directory.getFileSystem();
        FileStatus[] entries;
        try {
            entries = files.listStatus(directory);
        } catch (FileNotFoundException e) {
            entries = null;
        }
        if (entries != null) {
            return List.of(entries);
        }
        return files.isDistributedFS() ? List.of() : listLocal(files, directory);
    }

    /** Flink's local file system also reports a directory as missing after an I/O error, or if a file is deleted during the listing. */
    private static List<FileStatus> listLocal(FileSystem files, Path directory) throws IOException {
        List<FileStatus> entries = new ArrayList<>();
        try (DirectoryStream<java.nio.file.Path> names = Files.newDirectoryStream(Paths.get(directory.getPath()))) {
            for (java.nio.file.Path each : names) {
                try {
                    entries.add(files.getFileStatus(new Path(directory, each.getFileName().toString())));
                } catch (FileNotFoundException e) {
                    if (existsLocally(each.toString())) {
                        throw e;
                    }
                }
            }
        } catch (NoSuchFileException | NotDirectoryException | InvalidPathException e) {
            return List.of();
        } catch (DirectoryIteratorException e) {
            throw e.getCause();
        }
        return entries;
    }

    /** Unlike Flink's local file system, throws if the answer is unknown. */
    static boolean exists(Path file) throws IOException {
        FileSystem files = file.getFileSystem();
        return files.exists(file) || (!files.isDistributedFS() && existsLocally(file.getPath()));
    }

    private static boolean existsLocally(String file) throws IOException {
        try {
            return Files.readAttributes(Paths.get(file), BasicFileAttributes.class) != null;
        } catch (NoSuchFileException | InvalidPathException e) {
            return false;
        }
    }
}
