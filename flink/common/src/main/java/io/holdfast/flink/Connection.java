package io.holdfast.flink;

import org.slf4j.LoggerFactory;

import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;

import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.regex.Pattern;

/** One connection to an endpoint, with TLS if that is asked for, and what is sent and read on it. */
final class Connection implements Closeable {
    private static final Pattern SERVER_NAME = Pattern.compile("[A-Za-z0-9-]+(\\.[A-Za-z0-9-]+)*");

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
    static Connection open(
            Endpoint to, Addresses addresses, SSLContext context, String purpose, long deadline, long secured, Wire.Patience patience)
            throws IOException {
        InetSocketAddress proxy = proxy(to);
        Addresses.Host host = addresses.of(proxy == null ? to.host : proxy.getHostString());
        InetAddress announced = host.announced();
        Wire wire = null;
        Connection opened = null;
        try {
            wire = new Wire(Dialer.connect(host, announced, proxy == null ? to.port : proxy.getPort(), deadline, patience));
            wire.limit(secured, patience);
            if (to.tls && proxy != null) {
                tunnel(wire, to);
            }
            Socket socket = to.tls ? secure(wire, to, context, purpose) : wire;
            opened = new Connection(to, context, proxy != null, wire, socket.getOutputStream(), new Http.Input(socket.getInputStream()));
            return opened;
        } finally {
            host.attempted(announced, opened == null ? null : wire.getInetAddress());
            if (opened == null && wire != null) {
                wire.close();
            }
        }
    }

    /** The certificate is verified against the endpoint's name, whichever address was used. */
    private static SSLSocket secure(Wire wire, Endpoint to, SSLContext context, String purpose) throws IOException {
        try {
            SSLContext used = context == null ? SSLContext.getDefault() : context;
            SSLSocket secure = (SSLSocket) used.getSocketFactory().createSocket(wire, to.host, to.port, true);
            SSLParameters parameters = secure.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            if (!Addresses.isLiteral(to.host) && SERVER_NAME.matcher(to.host).matches()) {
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

    // --------------------------------------------------------------- in use

    void limit(long deadline, Wire.Patience patience) {
        wire.limit(deadline, patience);
    }

    /** Whether the host has moved to another address. {@code announced} may be null. */
    boolean isOutdated(InetAddress announced) {
        return announced != null && !viaProxy && !announced.equals(wire.getInetAddress());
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
        out.write(Http.head(method, endpoint, viaProxy && !endpoint.tls, path, body, headers));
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
