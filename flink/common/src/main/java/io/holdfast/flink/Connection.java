package io.holdfast.flink;

import org.slf4j.LoggerFactory;

import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;

import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/** One connection to an endpoint, with TLS if that is asked for, and what is sent and read on it. */
final class Connection implements Closeable {
    private static final Pattern LITERAL = Pattern.compile("[0-9.]+|.*:.*");
    private static final Pattern SERVER_NAME = Pattern.compile("[A-Za-z0-9-]+(\\.[A-Za-z0-9-]+)*");
    private static final Map<String, Future<InetAddress[]>> ASKED = new ConcurrentHashMap<>();

    final Endpoint endpoint;
    final SSLContext context;
    private final boolean viaProxy;
    private final Wire wire;
    private final OutputStream out;
    final Http.Input in;
    /** Since when it waits for its next request. */
    long idleSince;

    private Connection(Endpoint endpoint, SSLContext context, boolean viaProxy, Wire wire, OutputStream out, Http.Input in) {
        this.endpoint = endpoint;
        this.context = context;
        this.viaProxy = viaProxy;
        this.wire = wire;
        this.out = new BufferedOutputStream(out);
        this.in = in;
    }

    /** Connects by `deadline`, and ends the handshake by `secured`. `context` null: the JDK's own. `purpose`: see {@link Client.Call#purpose}. */
    static Connection open(Endpoint to, SSLContext context, String purpose, long deadline, long secured, Wire.Patience patience)
            throws IOException {
        InetSocketAddress proxy = proxy(to);
        InetAddress[] addresses = resolve(proxy == null ? to.host : proxy.getHostString(), deadline);
        for (int i = 0; ; i++) {
            Wire wire = new Wire();
            boolean isReached = false;
            try {
                /* Each address has its share of the time, so that a dead one leaves some for the next. */
                long share = (deadline - System.nanoTime()) / (addresses.length - i);
                wire.limit(System.nanoTime() + share, patience);
                wire.connect(new InetSocketAddress(addresses[i], proxy == null ? to.port : proxy.getPort()));
                isReached = true;
                wire.limit(secured, patience);
                if (!to.tls) {
                    return new Connection(to, context, proxy != null, wire, wire.getOutputStream(), new Http.Input(wire.getInputStream()));
                }
                if (proxy != null) {
                    tunnel(wire, to);
                }
                SSLSocket secure = secure(wire, to, context, purpose);
                return new Connection(to, context, false, wire, secure.getOutputStream(), new Http.Input(secure.getInputStream()));
            } catch (IOException | RuntimeException e) {
                wire.close();
                if (isReached || i + 1 == addresses.length || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
            }
        }
    }

    private static SSLSocket secure(Wire wire, Endpoint to, SSLContext context, String purpose) throws IOException {
        try {
            SSLContext used = context == null ? SSLContext.getDefault() : context;
            SSLSocket secure = (SSLSocket) used.getSocketFactory().createSocket(wire, to.host, to.port, true);
            SSLParameters parameters = secure.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            if (!LITERAL.matcher(to.host).matches() && SERVER_NAME.matcher(to.host).matches()) {
                parameters.setServerNames(List.of(new SNIHostName(to.host))); /* the JDK leaves out names without a dot */
            }
            if (purpose != null) {
                parameters.setApplicationProtocols(new String[] {"http/1.1", purpose});
            }
            secure.setSSLParameters(parameters);
            secure.startHandshake();
            return secure;
        } catch (NoSuchAlgorithmException e) {
            throw new IOException(e);
        }
    }

    /** That of the JVM's settings (http.proxyHost, http.nonProxyHosts and so on), or null. */
    private static InetSocketAddress proxy(Endpoint to) {
        ProxySelector selector = ProxySelector.getDefault();
        if (selector != null) {
            for (Proxy each : selector.select(URI.create((to.tls ? "https://" : "http://") + to.authority))) {
                return each.type() == Proxy.Type.HTTP ? (InetSocketAddress) each.address() : null;
            }
        }
        return null;
    }

    private static void tunnel(Wire wire, Endpoint to) throws IOException {
        String target = (to.host.contains(":") ? "[" + to.host + "]" : to.host) + ":" + to.port;
        wire.getOutputStream().write(("CONNECT " + target + " HTTP/1.1\r\nHost: " + target + "\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
        int code = new Http.Input(wire.getInputStream()).head().code;
        if (code / 100 != 2) {
            throw new IOException("the proxy in the JVM's settings returned " + code + " to CONNECT " + target);
        }
    }

    /** A name service that is away takes half a minute and notices no interrupt: so another thread asks, one for each name. */
    private static InetAddress[] resolve(String host, long deadline) throws IOException {
        if (LITERAL.matcher(host).matches()) {
            return InetAddress.getAllByName(host);
        }
        Future<InetAddress[]> answer = ASKED.computeIfAbsent(host, Connection::ask);
        try {
            return answer.get(Math.max(0, deadline - System.nanoTime()), TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            UnknownHostException unknown = new UnknownHostException(host);
            unknown.initCause(e.getCause());
            throw unknown;
        } catch (TimeoutException e) {
            throw new SocketTimeoutException("DNS lookup timed out for " + host);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    private static Future<InetAddress[]> ask(String host) {
        FutureTask<InetAddress[]> answer = new FutureTask<>(() -> {
            try {
                return InetAddress.getAllByName(host);
            } finally {
                ASKED.remove(host);
            }
        });
        Cluster.threads("holdfast-resolve").newThread(answer).start();
        return answer;
    }

    // --------------------------------------------------------------- in use

    void limit(long deadline, Wire.Patience patience) {
        wire.limit(deadline, patience);
    }

    /** False: it was closed meanwhile, or it said something that nobody asked for. */
    boolean isQuiet() {
        try {
            return in.isEmpty() && wire.isQuiet();
        } catch (IOException e) {
            return false;
        }
    }

    /** When this throws, the other side has not got the whole request, and so cannot have acted on it. */
    void send(String method, String path, byte[] body, String... headers) throws IOException {
        out.write(Http.head(method, endpoint, viaProxy, path, body, headers));
        if (body != null) {
            out.write(body);
        }
        out.flush();
    }

    /** From any thread. TLS says no goodbye: that could wait for a lock that a reader holds. */
    @Override
    public void close() {
        try {
            wire.close();
        } catch (IOException e) {
            LoggerFactory.getLogger(Connection.class).debug("Closing a connection", e);
        }
    }
}
