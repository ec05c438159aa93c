package io.holdfast.flink;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;

/**
 * Opens one TCP connection to a host. The address of a deleted pod does not answer, so an attempt that is still pending after
 * {@link #STAGGER_NANOS} continues beside the next attempt. The order is the announced address, the result of a lookup, and the
 * known addresses. Finally a pending address is tried again, because a Kubernetes Service may then select another pod.
 */
final class Dialer {
    private static final long STAGGER_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final int REPEATS = 8;
    private static final long POLL_MILLIS = 20;

    /** No address accepted or refused the connection in time. */
    static final class Unanswered extends SocketTimeoutException {
        private static final long serialVersionUID = 1;

        Unanswered(String message) {
            super(message);
        }
    }

    private final Addresses.Host host;
    private final int port;
    private final ArrayDeque<InetAddress> queue = new ArrayDeque<>();
    private final Set<InetAddress> seen = new HashSet<>();
    private final List<SocketChannel> pending = new ArrayList<>();
    private Addresses.Lookup lookup;
    private boolean hasLookupEnded;
    private InetAddress latest;
    private long latestNanos;
    private int repeats;
    private IOException failure;

    private Dialer(Addresses.Host host, int port) {
        this.host = host;
        this.port = port;
    }

    /** Returns a connected channel in non-blocking mode. {@code announced} may be null. */
    static SocketChannel connect(Addresses.Host host, InetAddress announced, int port, long deadline, Wire.Patience patience)
            throws IOException {
        Dialer dialer = new Dialer(host, port);
        if (announced != null) {
            dialer.add(announced);
        }
        try (Selector selector = Selector.open()) {
            return dialer.race(selector, deadline, patience);
        } finally {
            for (SocketChannel loser : dialer.pending) {
                loser.close();
            }
        }
    }

    private SocketChannel race(Selector selector, long deadline, Wire.Patience patience) throws IOException {
        for (long nextLook = System.nanoTime() + STAGGER_NANOS; ; ) {
            if (pending.isEmpty() || System.nanoTime() - latestNanos >= STAGGER_NANOS) {
                startNext(selector);
            }
            SocketChannel connected = finish();
            if (connected != null) {
                return connected;
            }
            if (pending.isEmpty() && !queue.isEmpty()) {
                continue;
            }
            if (pending.isEmpty() && failure != null && (hasLookupEnded || isLookupSlow())) {
                throw failure;
            }
            if (deadline - System.nanoTime() <= 0) {
                throw new Unanswered(seen.isEmpty() ? "DNS lookup timed out for " + host.name : "the connection timed out");
            }
            selector.select(ready -> {}, pending.isEmpty() ? 1 : POLL_MILLIS);
            if (Thread.currentThread().isInterrupted()) {
                throw new InterruptedIOException("interrupted");
            }
            if (System.nanoTime() - nextLook >= 0) {
                patience.stillConnecting();
                nextLook = System.nanoTime() + STAGGER_NANOS;
            }
        }
    }

    private void add(InetAddress... addresses) {
        for (InetAddress address : addresses) {
            if (seen.add(address)) {
                queue.add(address);
            }
        }
    }

    private boolean isLookupSlow() {
        return lookup != null && System.nanoTime() - lookup.startedNanos >= STAGGER_NANOS;
    }

    private void refill() {
        InetAddress announced = host.announced(); /* a search can change it during the attempt */
        if (announced != null) {
            add(announced);
        }
        if (lookup == null) {
            lookup = host.lookUp();
        }
        if (!hasLookupEnded && lookup.result.isDone()) {
            hasLookupEnded = true;
            try {
                add(lookup.result.join().toArray(new InetAddress[0]));
            } catch (CompletionException e) {
                if (failure == null) {
                    failure = new UnknownHostException(host.name);
                    failure.initCause(e.getCause());
                }
            }
        }
        if (hasLookupEnded || isLookupSlow()) {
            add(host.known());
        }
        if (queue.isEmpty() && !pending.isEmpty() && (hasLookupEnded || isLookupSlow()) && repeats++ < REPEATS) {
            queue.add(latest);
        }
    }

    private void startNext(Selector selector) throws IOException {
        if (queue.isEmpty()) {
            refill();
        }
        if (queue.isEmpty()) {
            return;
        }
        latest = queue.remove();
        latestNanos = System.nanoTime();
        SocketChannel channel = SocketChannel.open();
        pending.add(channel);
        try {
            channel.configureBlocking(false);
            channel.register(selector, SelectionKey.OP_CONNECT);
            channel.connect(new InetSocketAddress(latest, port));
        } catch (IOException e) {
            failed(channel, e);
        } catch (UnsupportedAddressTypeException e) {
            failed(channel, new IOException("this JVM cannot use the address " + latest, e));
        }
    }

    /** Null: no attempt has succeeded yet. */
    private SocketChannel finish() throws IOException {
        for (SocketChannel channel : List.copyOf(pending)) {
            try {
                if (channel.finishConnect()) {
                    pending.remove(channel);
                    return channel;
                }
            } catch (IOException e) {
                failed(channel, e);
            }
        }
        return null;
    }

    private void failed(SocketChannel channel, IOException cause) throws IOException {
        pending.remove(channel);
        channel.close();
        failure = cause;
    }
}
