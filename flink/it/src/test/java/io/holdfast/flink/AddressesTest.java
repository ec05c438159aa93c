package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import org.apache.flink.configuration.Configuration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;

/** The client follows replicas whose addresses change, with stale DNS and without DNS. Each pod is a loopback address. */
@Timeout(60)
class AddressesTest {
    private final Map<String, String> dns = new ConcurrentHashMap<>();
    /** Address, or address and path -> the response of the replica there. */
    private final Map<String, String> responses = new ConcurrentHashMap<>();
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final List<HttpServer> servers = new ArrayList<>();
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile boolean dnsHangs;
    private int port;
    private Client client;

    @BeforeEach
    void start() throws IOException {
        for (String address : List.of("127.0.0.2", "127.0.0.3", "127.0.0.4")) {
            HttpServer server = HttpServer.create(new InetSocketAddress(address, port), 50);
            port = server.getAddress().getPort();
            server.createContext("/", exchange -> {
                String place = address + exchange.getRequestURI().getPath();
                requests.add(place);
                String response = responses.getOrDefault(place, responses.get(address));
                byte[] body = response.getBytes(StandardCharsets.UTF_8);
                exchange.getResponseHeaders().set("Content-Type", "application/json");
                exchange.sendResponseHeaders(response.contains("NOT_LEADER") ? 421 : 200, body.length);
                exchange.getResponseBody().write(body);
                exchange.close();
            });
            server.start();
            servers.add(server);
            leads(address);
        }
    }

    @AfterEach
    void stop() {
        ended.countDown();
        client.close();
        servers.forEach(server -> server.stop(0));
    }

    private InetAddress[] resolve(String host) throws UnknownHostException {
        try {
            if (dnsHangs) {
                ended.await();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (!dns.containsKey(host)) {
            throw new UnknownHostException(host);
        }
        return InetAddress.getAllByName(dns.get(host));
    }

    private void connect(String... hosts) {
        List<String> endpoints = new ArrayList<>();
        for (String host : hosts) {
            endpoints.add("http://" + host + ":" + port);
        }
        client = new Client(endpoints, Duration.ofSeconds(20), new Security(new Configuration()));
        client.connections.addresses.resolver = this::resolve;
    }

    private void leads(String address) {
        responses.put(address, "{\"at\":\"" + address + "\"}");
    }

    private void redirects(String address, String name, String ip) {
        responses.put(address, "{\"status\":\"NOT_LEADER\",\"message\":\"\",\"retry\":true,\"leader\":\"" + name + ":" + port + "\""
                + (ip == null ? "" : ",\"leader_ip\":\"" + ip + "\"") + "}");
    }

    private String leader() throws IOException {
        return client.call(new Client.Call("GET", "/x"), Duration.ofSeconds(20)).json().path("at").asText();
    }

    @Test
    void followsTheAnnouncedAddressWhileDnsIsStale() throws Exception {
        dns.putAll(Map.of("service", "127.0.0.2", "pod-1", "127.0.0.9"));
        redirects("127.0.0.2", "pod-1", "127.0.0.3");
        connect("service");
        assertEquals("127.0.0.3", leader());
    }

    @Test
    void leavesAnIdleConnectionToAnotherReplicaThatHasTheOldAddress() throws Exception {
        dns.put("pod-1", "127.0.0.2");
        connect("pod-1");
        assertEquals("127.0.0.2", leader());
        redirects("127.0.0.2", "pod-1", "127.0.0.4");
        assertEquals("127.0.0.4", leader());
    }

    @Test
    void fallsBackToDnsIfTheAnnouncedAddressFails() throws Exception {
        dns.putAll(Map.of("service", "127.0.0.2", "pod-1", "127.0.0.3"));
        redirects("127.0.0.2", "pod-1", "127.0.0.9");
        connect("service");
        assertEquals("127.0.0.3", leader());
        assertNull(client.connections.addresses.of("pod-1").announced());
    }

    @Test
    void leavesADeletedPodBeforeTheConnectTimeoutAlsoAfterATakeover() throws Exception {
        leavesADeletedPod(false);
    }

    @Test
    void doesNotStayWithTheServiceIfItHappensToSelectTheLeader() throws Exception {
        leavesADeletedPod(true);
    }

    private void leavesADeletedPod(boolean searchReachesLeader) throws Exception {
        dns.put("service", "127.0.0.2");
        redirects("127.0.0.2", "pod-1", "127.0.0.3");
        connect("service");
        leader();
        InetAddress deleted = InetAddress.getByName("127.0.0.5");
        /* The kernel drops further connection requests while the backlog is full. */
        try (ServerSocket full = new ServerSocket(port, 1, deleted); Socket first = new Socket(deleted, port); Socket second = new Socket(deleted, port)) {
            assertTrue(full.isBound() && first.isConnected() && second.isConnected());
            redirects("127.0.0.3", "pod-2", "127.0.0.5");
            redirects("127.0.0.2", "pod-0", "127.0.0.4");
            responses.put("127.0.0.2/readyz", "{\"leads\":" + searchReachesLeader + ",\"leader\":\"pod-0:" + port + "\",\"leader_ip\":\"127.0.0.4\"}");
            assertEquals("127.0.0.4", leader());
        }
        assertEquals(1, Collections.frequency(requests, "127.0.0.2/x"), "the call returned to the Service, as after a timeout");
    }

    @Test
    void usesKnownAddressesWhenDnsFailsOrHangs() throws Exception {
        dns.put("service", "127.0.0.2");
        connect("service");
        leader();
        client.close(); /* each further call opens a connection */
        dns.clear();
        assertEquals("127.0.0.2", leader());
        dnsHangs = true;
        assertEquals("127.0.0.2", leader());
    }

    @Test
    void knowsAStandbyThatItHasNeverCalled() throws Exception {
        dns.putAll(Map.of("pod-0", "127.0.0.2", "pod-1", "127.0.0.3"));
        connect("pod-0", "pod-1");
        leader();
        Await.until("the lookup of the standby", () -> client.connections.addresses.of("pod-1").known().length > 0);
        dnsHangs = true;
        servers.get(0).stop(0);
        assertEquals("127.0.0.3", leader());
    }

    @Test
    void prefersDnsToAKnownAddress() throws Exception {
        dns.put("service", "127.0.0.2");
        connect("service");
        leader();
        client.close();
        dns.put("service", "127.0.0.3");
        Await.until("the new address", () -> leader().equals("127.0.0.3"));
    }

    @Test
    void leavesAStandbyBehindTheServiceThatNamesNoLeader() throws Exception {
        dns.put("service", "127.0.0.2");
        connect("service");
        leader();
        responses.put("127.0.0.2", "{\"status\":\"NOT_LEADER\",\"message\":\"\",\"retry\":true}");
        dns.put("service", "127.0.0.3");
        assertEquals("127.0.0.3", leader());
    }

    @Test
    void reportsANameThatWasNeverResolvedAndIgnoresAMalformedAnnouncement() {
        connect("nowhere");
        client.connections.addresses.of("nowhere").announce("localhost");
        HoldfastException e = assertThrows(HoldfastException.class, () -> client.call(new Client.Call("GET", "/x"), Duration.ofSeconds(2)));
        assertTrue(e.getMessage().contains("nowhere"), e.getMessage());
    }
}
