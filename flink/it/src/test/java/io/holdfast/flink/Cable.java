package io.holdfast.flink;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The connection between one JobManager and a test's daemon. */
final class Cable implements AutoCloseable {
    private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final Set<Socket> clients = ConcurrentHashMap.newKeySet();
    private final Set<Integer> acceptedPorts = ConcurrentHashMap.newKeySet();
    /** The connections from before a repair, which may have an unread request from the time of the fault. */
    private final Map<Socket, String> stillBlocked = new ConcurrentHashMap<>();
    private final int port;
    private volatile boolean isCut;
    /** The cable is cut when the daemon responds to a request that contains this text. */
    volatile String losesResponseTo;
    /** A request that contains this text is not delivered, as if the daemon's store were unavailable. */
    volatile String blocks;

    Cable(String endpoint) throws IOException {
        port = URI.create(endpoint).getPort();
        Cluster.threads("cable").newThread(this::accept).start();
    }

    String endpoint() {
        return "http://127.0.0.1:" + server.getLocalPort();
    }

    void cut() throws IOException {
        isCut = true;
        for (Socket each : clients) {
            each.close();
        }
    }

    /** A request that was sent before this call stays blocked. */
    void mend() throws Exception {
        String blocked = blocks;
        if (blocked != null) {
            try (Socket last = new Socket(InetAddress.getLoopbackAddress(), server.getLocalPort())) {
                Await.until("the queued connections", () -> acceptedPorts.contains(last.getLocalPort()));
            }
            clients.forEach(each -> stillBlocked.put(each, blocked));
        }
        losesResponseTo = null;
        blocks = null;
        isCut = false;
    }

    private void accept() {
        while (!server.isClosed()) {
            try {
                Socket client = server.accept();
                clients.add(client);
                acceptedPorts.add(client.getPort());
                if (isCut) {
                    clients.remove(client);
                    client.close();
                    continue;
                }
                Socket daemon = new Socket(InetAddress.getLoopbackAddress(), port);
                Set<String> seen = ConcurrentHashMap.newKeySet();
                Cluster.threads("cable").newThread(() -> pump(client, daemon, true, seen)).start();
                Cluster.threads("cable").newThread(() -> pump(daemon, client, false, seen)).start();
            } catch (IOException e) {
                Client.sleep(10);
            }
        }
    }

    private void pump(Socket from, Socket to, boolean isRequest, Set<String> seen) {
        byte[] buffer = new byte[65536];
        try (from; to) {
            for (int size; (size = from.getInputStream().read(buffer)) > 0; to.getOutputStream().write(buffer, 0, size)) {
                String text = new String(buffer, 0, size, StandardCharsets.ISO_8859_1);
                String lost = losesResponseTo;
                String current = blocks;
                String blocked = current != null ? current : stillBlocked.get(from);
                if (isRequest && blocked != null && text.contains(blocked)) {
                    return;
                }
                if (isRequest && lost != null && text.contains(lost)) {
                    seen.add(lost);
                } else if (!isRequest && !seen.isEmpty()) {
                    cut();
                }
            }
        } catch (IOException e) {
            clients.remove(isRequest ? from : to);
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
        cut();
    }
}
