package io.holdfast.flink;

import javax.net.ssl.SSLContext;

import java.io.Closeable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.SocketTimeoutException;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;

/** Sends requests, each on the caller's thread, and keeps connections for the next ones. */
final class Connections implements Closeable {
    private static final long CONNECT_NANOS = TimeUnit.SECONDS.toNanos(2);
    /** Shorter than what servers and proxies usually wait before they close an idle connection. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final int IDLE_MAX = 64;

    final Addresses addresses = new Addresses();
    private final Security security;
    private final ArrayDeque<Connection> idle = new ArrayDeque<>(); /* newest first */
    private boolean closed;

    Connections(Security security) {
        this.security = security;
    }

    /** A connection with the head of an answer, whose body is still to be read. */
    static final class Begun {
        final Connection connection;
        final Http.Answer head;
        private final boolean wasInDoubt;

        private Begun(Connection connection, Http.Answer head, boolean wasInDoubt) {
            this.connection = connection;
            this.head = head;
            this.wasInDoubt = wasInDoubt;
        }
    }

    Http.Answer exchange(Endpoint to, Client.Call call, long deadline, Wire.Patience patience) throws IOException {
        return finish(begin(to, call, deadline, 0, patience), call);
    }

    /** Reads the body, and keeps or closes the connection. */
    Http.Answer finish(Begun begun, Client.Call call) throws IOException {
        Http.Answer answer = null;
        try {
            answer = begun.connection.in.answer(begun.head);
            call.isInDoubt = begun.wasInDoubt;
            return answer;
        } finally {
            if (answer != null && begun.head.keepsOpen()) {
                give(begun.connection);
            } else {
                begun.connection.close();
            }
        }
    }

    /**
     * Sends a request and waits for the head of its answer. If a TLS handshake is needed, it may take `handshakeNanos` even beyond
     * the deadline, which then moves by the time that it took, within that limit.
     */
    Begun begin(Endpoint to, Client.Call call, long deadline, long handshakeNanos, Wire.Patience patience) throws IOException {
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("interrupted before anything was sent");
        }
        Connection kept = take(to);
        if (kept != null) {
            long received = kept.in.total();
            try {
                return on(kept, call, deadline, patience);
            } catch (SocketTimeoutException e) {
                forget(to);
                throw e;
            } catch (InterruptedIOException e) {
                throw e;
            } catch (IOException e) {
                if (kept.in.total() != received) {
                    throw e;
                }
                /* The other side closed it at this very moment, as it may with any connection that is idle. */
            }
        }
        long start = System.nanoTime();
        long connected = Math.min(deadline - start, to.tls ? 2 * CONNECT_NANOS : CONNECT_NANOS);
        long secured = to.tls ? Math.max(connected, handshakeNanos) : connected;
        Connection opened =
                Connection.open(to, addresses, security.context(), call.purpose(), start + connected, start + secured, patience);
        long spare = Math.max(0, start + secured - deadline);
        return on(opened, call, deadline + Math.min(spare, System.nanoTime() - start), patience);
    }

    private Begun on(Connection connection, Client.Call call, long deadline, Wire.Patience patience) throws IOException {
        boolean wasInDoubt = call.isInDoubt;
        Begun begun = null;
        try {
            connection.limit(deadline, patience);
            IOException refused = send(connection, call);
            try {
                begun = new Begun(connection, connection.in.head(), wasInDoubt);
                return begun;
            } catch (IOException e) {
                throw refused == null ? e : refused;
            }
        } finally {
            if (begun == null) {
                connection.close();
            }
        }
    }

    /** Not null: the other side stopped to listen, as it does when it refuses a large request; it may have said why. */
    private IOException send(Connection connection, Client.Call call) throws IOException {
        try {
            connection.send(call.method, call.path, call.body, call.headers(security.authorization()));
            call.isInDoubt = true;
            return null;
        } catch (InterruptedIOException e) {
            throw e;
        } catch (IOException e) {
            return e;
        }
    }

    private Connection take(Endpoint to) {
        SSLContext context = security.context();
        for (;;) {
            Connection found;
            synchronized (this) {
                found = idle.stream().filter(each -> each.endpoint.equals(to)).findFirst().orElse(null);
                idle.remove(found);
            }
            if (found == null || found.context == context && !found.isOutdated(addresses.of(to.host).announced()) && found.isQuiet()) {
                return found;
            }
            found.close();
        }
    }

    private synchronized void give(Connection connection) {
        connection.idleSince = System.nanoTime();
        idle.addFirst(connection);
        while (!idle.isEmpty()
                && (closed || idle.size() > IDLE_MAX || System.nanoTime() - idle.getLast().idleSince > IDLE_NANOS)) {
            idle.removeLast().close();
        }
    }

    /** Closes the idle connections to an endpoint. After one has timed out, each of the others could cost another timeout. */
    synchronized void forget(Endpoint to) {
        idle.stream().filter(each -> each.endpoint.equals(to)).forEach(Connection::close);
        idle.removeIf(each -> each.endpoint.equals(to));
    }

    /** What is sent after that has connections of its own. */
    @Override
    public synchronized void close() {
        closed = true;
        idle.forEach(Connection::close);
        idle.clear();
    }
}
