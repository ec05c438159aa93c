package io.holdfast.flink;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.CancelledKeyException;
import java.nio.channels.ClosedSelectorException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.concurrent.TimeUnit;

/**
 * A TCP connection on which every wait ends: at its deadline, when the waiting thread is interrupted, or when another
 * thread closes it. The JDK's blocking sockets notice no interrupt, and have no limit for a write.
 *
 * <p>One thread at a time uses it; any thread may close it. It is a Socket because the JDK puts TLS on nothing else.
 */
final class Wire extends Socket {
    /** Asked by whoever waits for longer than a moment; it ends the wait by an exception. */
    interface Patience {
        void stillWaiting() throws IOException;

        /** The same, while no address has accepted the TCP connection. */
        default void stillConnecting() throws IOException {
            stillWaiting();
        }
    }

    static final Patience ENDLESS = () -> {};
    /** The JDK copies a whole buffer out of the heap for each call, however much of it is sent. */
    private static final int PIECE = 64 * 1024;
    private static final long FIRST_LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(1000);
    private static final long NEXT_LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final SocketChannel channel;
    private final Selector selector;
    private final SelectionKey key;
    private final InputStream in = new In();
    private final OutputStream out = new Out();
    private long deadline;
    private long nextLook;
    private Patience patience = ENDLESS;

    /** Takes over a channel from {@link Dialer}. */
    Wire(SocketChannel connected) throws IOException {
        channel = connected;
        Selector opened = null;
        try {
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            opened = Selector.open();
            key = channel.register(opened, 0);
        } catch (IOException | RuntimeException e) {
            channel.close();
            if (opened != null) {
                opened.close();
            }
            throw e;
        }
        selector = opened;
    }

    /** From now on waits end at that {@link System#nanoTime}, and the patience of who waits is asked. */
    void limit(long until, Patience who) {
        deadline = until;
        patience = who;
        nextLook = who == ENDLESS ? until : System.nanoTime() + FIRST_LOOK_NANOS;
    }

    /** False: closed by the other side, or it has said something that nobody asked for. */
    boolean isQuiet() throws IOException {
        return channel.read(ByteBuffer.allocate(1)) == 0;
    }

    private void await(int what) throws IOException {
        long now = System.nanoTime();
        if (deadline - now <= 0) {
            throw new SocketTimeoutException("the response timed out");
        }
        try {
            if (key.interestOps() != what) {
                key.interestOps(what);
            }
            selector.select(ready -> {}, Math.max(0, Math.min(deadline - now, nextLook - now)) / 1_000_000 + 1);
        } catch (CancelledKeyException | ClosedSelectorException e) {
            throw new AsynchronousCloseException();
        }
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("interrupted");
        }
        if (System.nanoTime() - nextLook >= 0) {
            patience.stillWaiting();
            nextLook = System.nanoTime() + NEXT_LOOK_NANOS;
        }
    }

    private final class In extends InputStream {
        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            if (length == 0) {
                return 0;
            }
            ByteBuffer to = ByteBuffer.wrap(bytes, offset, Math.min(length, PIECE));
            for (;;) {
                int n = channel.read(to);
                if (n != 0) {
                    return n;
                }
                await(SelectionKey.OP_READ);
            }
        }
    }

    private final class Out extends OutputStream {
        @Override
        public void write(int one) throws IOException {
            write(new byte[] {(byte) one}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            for (int sent = 0; sent < length; ) {
                int n = channel.write(ByteBuffer.wrap(bytes, offset + sent, Math.min(length - sent, PIECE)));
                if (n == 0) {
                    await(SelectionKey.OP_WRITE);
                }
                sent += n;
            }
        }
    }

    // ---------------------------------------------- what an SSLSocket asks of the socket below it

    @Override
    public InputStream getInputStream() {
        return in;
    }

    @Override
    public OutputStream getOutputStream() {
        return out;
    }

    @Override
    public void close() throws IOException {
        channel.close();
        selector.close();
    }

    @Override
    public boolean isConnected() {
        return channel.isConnected();
    }

    @Override
    public boolean isClosed() {
        return !channel.isOpen();
    }

    @Override
    public boolean isInputShutdown() {
        return isClosed();
    }

    @Override
    public boolean isOutputShutdown() {
        return isClosed();
    }

    @Override
    public void shutdownInput() {}

    @Override
    public void shutdownOutput() {}

    @Override
    public int getSoLinger() {
        return -1;
    }

    @Override
    public int getSoTimeout() {
        return 0;
    }

    @Override
    public void setSoTimeout(int millis) {}

    @Override
    public InetAddress getInetAddress() {
        return channel.socket().getInetAddress();
    }

    @Override
    public int getPort() {
        return channel.socket().getPort();
    }
}
