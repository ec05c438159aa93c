package io.holdfast.flink;

import org.apache.flink.core.fs.FSDataInputStream;
import org.apache.flink.core.fs.FSDataOutputStream;
import org.apache.flink.core.fs.FileStatus;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.core.fs.FileSystemFactory;
import org.apache.flink.core.fs.Path;
import org.apache.flink.core.fs.local.LocalFileSystem;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.URI;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The local file system as {@code viewfs://}, with a hook before each operation below a directory. */
public final class FaultyStorage extends LocalFileSystem {
    static final String SCHEME = "viewfs";
    static final Map<String, Hook> HOOKS = new ConcurrentHashMap<>();

    interface Hook {
        /** {@code operation} is "create", "open", "exists" or "list". */
        void before(String operation, java.nio.file.Path file) throws Exception;
    }

    /** Flink finds it through META-INF/services. */
    public static final class Factory implements FileSystemFactory {
        @Override
        public String getScheme() {
            return SCHEME;
        }

        @Override
        public FileSystem create(URI uri) {
            return new FaultyStorage();
        }
    }

    private static void before(String operation, Path path) throws IOException {
        for (Map.Entry<String, Hook> each : HOOKS.entrySet()) {
            try {
                if (path.getPath().startsWith(each.getKey())) {
                    each.getValue().before(operation, java.nio.file.Path.of(path.getPath()));
                }
            } catch (FileNotFoundException e) {
                throw e;
            } catch (Exception e) {
                throw new IOException(e);
            }
        }
    }

    @Override
    public URI getUri() {
        return URI.create(SCHEME + ":///");
    }

    @Override
    public FSDataOutputStream create(Path path, WriteMode mode) throws IOException {
        before("create", path);
        return super.create(path, mode);
    }

    @Override
    public FSDataInputStream open(Path path) throws IOException {
        before("open", path);
        return super.open(path);
    }

    @Override
    public boolean exists(Path path) throws IOException {
        before("exists", path);
        return super.exists(path);
    }

    @Override
    public FileStatus[] listStatus(Path path) throws IOException {
        before("list", path);
        return super.listStatus(path);
    }
}
