package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.configuration.Configuration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** What the client does when connections end, fall silent or say what they should not. */
@Timeout(60)
class ConnectionsTest {
    private static final Duration LONG = Duration.ofMinutes(10);
    private static final String OK = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";

    /** Serves one connection; the number counts from 0. */
    private interface Script {
        void serve(int number, Socket socket) throws Exception;
    }

    private final List<Socket> accepted = Collections.synchronizedList(new ArrayList<>());
    /** "number: first line" of each request. */
    private final List<String> requests = Collections.synchronizedList(new ArrayList<>());
    private ServerSocket server;
    private Client client;

    @BeforeEach
    void listen() throws Exception {
        server = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
        client = client(LONG);
    }

    @AfterEach
    void close() throws Exception {
        client.close();
        server.close();
        for (Socket each : new ArrayList<>(accepted)) {
            each.close();
        }
    }

    private Client client(Duration requestTimeout) {
        return new Client(List.of("http://127.0.0.1:" + server.getLocalPort()), requestTimeout, new Security(new Configuration()));
    }

    private static void run(Runnable task) {
        Thread thread = new Thread(task, "script");
        thread.setDaemon(true);
        thread.start();
    }

    private void serve(Script script) {
        run(() -> {
            try {
                for (int i = 0; ; i++) {
                    Socket socket = server.accept();
                    accepted.add(socket);
                    int number = i;
                    run(() -> {
                        try {
                            script.serve(number, socket);
                        } catch (Exception e) {
                            /* the client is gone */
                        }
                    });
                }
            } catch (IOException e) {
                /* closed */
            }
        });
    }

    /** The first line of the next request, whose body is read as well; null: the connection was closed. */
    private String request(int number, Socket socket) throws IOException {
        InputStream in = socket.getInputStream();
        StringBuilder head = new StringBuilder();
        while (head.indexOf("\r\n\r\n") < 0) {
            int next = in.read();
            if (next < 0) {
                return null;
            }
            head.append((char) next);
        }
        String length = head.toString().replaceAll("(?s).*Content-Length: (\\d+).*|.*", "$1");
        in.readNBytes(length.isEmpty() ? 0 : Integer.parseInt(length));
        String line = head.substring(0, head.indexOf("\r\n"));
        requests.add(number + ": " + line);
        return line;
    }

    private static void say(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(StandardCharsets.ISO_8859_1));
    }

    private void answerAll(int number, Socket socket) throws IOException {
        while (request(number, socket) != null) {
            say(socket, OK);
        }
    }

    private Http.Answer post(Client by, Duration timeout) throws IOException {
        return by.call(new Client.Call("POST", "/x").json(Client.object()), timeout);
    }

    private static String refusal(String status) {
        String body = "{\"status\":\"" + status + "\",\"message\":\"refused\",\"retry\":false}";
        return "HTTP/1.1 " + (status.equals("TOO_LARGE") ? 413 : 409) + " Refused\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
    }

    /** A client whose leader has answered once and then exited. Its other endpoints are the script's. */
    private Client bereaved(String... others) throws Exception {
        try (ServerSocket leader = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            List<String> endpoints = new ArrayList<>(List.of(others));
            endpoints.add(0, "http://127.0.0.1:" + leader.getLocalPort());
            Client made = new Client(endpoints, Duration.ofSeconds(3), new Security(new Configuration()));
            run(() -> {
                try (Socket socket = leader.accept()) {
                    request(-1, socket);
                    say(socket, OK.replace("\r\n\r\n", "\r\nConnection: close\r\n\r\n"));
                } catch (IOException e) {
                    /* the call below fails */
                }
            });
            post(made, LONG);
            requests.clear();
            return made;
        }
    }

    @Test
    void slow_handshake_is_not_repeated_after_a_takeover() throws Exception {
        serve((number, socket) -> {});
        client = bereaved("https://127.0.0.1:" + server.getLocalPort());
        assertThrows(HoldfastException.class, () -> post(client, Duration.ofSeconds(4).plusMillis(500)));
        assertEquals(1, accepted.size());
    }

    @Test
    void other_replicas_are_not_polled_after_a_takeover() throws Exception {
        serve((number, socket) -> request(number, socket));
        client = bereaved("http://127.0.0.1:" + server.getLocalPort(), "http://localhost:" + server.getLocalPort());
        assertThrows(HoldfastException.class, () -> post(client, Duration.ofMillis(2500)));
        assertEquals(List.of("0: POST /x HTTP/1.1"), requests);
    }

    @Test
    void stream_waits_while_a_call_searches_for_the_new_leader() throws Exception {
        CompletableFuture<Void> asked = new CompletableFuture<>();
        serve((number, socket) -> {
            while (request(number, socket) != null) {
                if (asked.complete(null)) {
                    Thread.sleep(1000);
                    requests.add("response");
                }
                say(socket, refusal("FENCED"));
            }
        });
        client = bereaved("http://127.0.0.1:" + server.getLocalPort());
        run(() -> assertThrows(HoldfastException.class, () -> post(client, LONG)));
        asked.get();
        assertThrows(HoldfastException.class, () -> client.stream("/events"));
        assertEquals(List.of("0: POST /x HTTP/1.1", "response", "0: GET /events HTTP/1.1"), requests);
    }

    @Test
    void connection_is_used_again() throws Exception {
        serve(this::answerAll);
        for (int i = 0; i < 5; i++) {
            assertEquals("{}", post(client, LONG).json().toString());
        }
        assertEquals(1, accepted.size());
    }

    @Test
    void connection_that_was_closed_between_two_requests_is_no_doubt() throws Exception {
        CompletableFuture<Void> closed = new CompletableFuture<>();
        serve((number, socket) -> {
            request(number, socket);
            say(socket, number == 0 ? OK : refusal("FENCED"));
            if (number == 0) {
                socket.close();
                closed.complete(null);
            }
        });
        post(client, LONG);
        closed.get();
        assertFalse(assertThrows(HoldfastException.class, () -> post(client, LONG)).isAmbiguous());
        assertEquals(List.of("0: POST /x HTTP/1.1", "1: POST /x HTTP/1.1"), requests);
    }

    @Test
    void request_that_was_read_and_not_answered_is_sent_again_and_stays_in_doubt() throws Exception {
        serve((number, socket) -> {
            request(number, socket);
            say(socket, number == 0 ? OK : refusal("FENCED"));
            if (number == 0) {
                request(number, socket);
                socket.close(); /* as a daemon that was killed right after the write */
            }
        });
        post(client, LONG);
        assertTrue(assertThrows(HoldfastException.class, () -> post(client, LONG)).isAmbiguous());
        assertEquals(List.of("0: POST /x HTTP/1.1", "0: POST /x HTTP/1.1", "1: POST /x HTTP/1.1"), requests);
    }

    @Test
    void error_of_a_proxy_leaves_the_outcome_open_and_is_no_refusal() throws Exception {
        String gone = "HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/html\r\nContent-Length: 13\r\n\r\n<html></html>";
        serve((number, socket) -> {
            for (String answer : List.of(gone, OK, gone, refusal("FENCED"))) {
                request(number, socket);
                say(socket, answer);
            }
        });
        assertEquals(200, post(client, LONG).code);
        assertTrue(assertThrows(HoldfastException.class, () -> post(client, LONG)).isAmbiguous());
    }

    @Test
    void answer_that_nobody_asked_for_is_not_taken_for_the_next_one() throws Exception {
        CompletableFuture<Void> said = new CompletableFuture<>();
        serve((number, socket) -> {
            request(number, socket);
            say(socket, OK);
            if (number == 0) {
                say(socket, refusal("GONE"));
                said.complete(null);
            }
            answerAll(number, socket);
        });
        post(client, LONG);
        said.get();
        assertEquals(200, post(client, LONG).code);
        assertEquals(2, accepted.size());
    }

    @Test
    void interrupt_ends_a_call_that_waits() throws Exception {
        CompletableFuture<Void> read = new CompletableFuture<>();
        serve((number, socket) -> {
            request(number, socket);
            read.complete(null);
        });
        CompletableFuture<HoldfastException> end = new CompletableFuture<>();
        Thread caller = new Thread(() -> {
            HoldfastException e = assertThrows(HoldfastException.class, () -> post(client, LONG));
            assertTrue(Thread.currentThread().isInterrupted());
            end.complete(e);
        });
        caller.start();
        read.get();
        caller.interrupt();
        assertTrue(end.get().isAmbiguous());
        assertEquals(1, accepted.size());
    }

    @Test
    void interrupted_thread_sends_nothing() throws Exception {
        serve(this::answerAll);
        post(client, LONG);
        Thread.currentThread().interrupt();
        HoldfastException e = assertThrows(HoldfastException.class, () -> post(client, LONG));
        assertTrue(Thread.interrupted());
        assertFalse(e.isAmbiguous());
        post(client, LONG);
        assertEquals(2, requests.size());
    }

    @Test
    void connections_that_died_silently_cost_one_request_and_not_one_each() throws Exception {
        Client hasty = client(Duration.ofSeconds(3));
        CompletableFuture<Void> both = new CompletableFuture<>();
        serve((number, socket) -> {
            request(number, socket);
            if (number == 1) {
                both.complete(null);
            }
            both.get();
            say(socket, OK);
            while (request(number, socket) != null) {
                if (number > 1) {
                    say(socket, OK);
                }
            }
        });
        CompletableFuture<Void> other = CompletableFuture.runAsync(() -> assertEquals(200, unchecked(hasty)));
        post(hasty, LONG);
        other.get();
        requests.clear();
        post(hasty, LONG);
        assertEquals(2, requests.size(), "one that is silent, then a new one: " + requests);
        assertEquals("2: POST /x HTTP/1.1", requests.get(1));
        hasty.close();
    }

    private int unchecked(Client by) {
        try {
            return post(by, LONG).code;
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void large_request_that_nobody_reads_has_its_time() throws Exception {
        serve((number, socket) -> {});
        Client hasty = client(Duration.ofMillis(200));
        Client.Call call = new Client.Call("PUT", "/x").payload(new byte[64 << 20], null, null);
        HoldfastException e = assertThrows(HoldfastException.class, () -> hasty.call(call, Duration.ofMillis(200)));
        assertFalse(e.isAmbiguous(), "no server has all of it");
    }

    @Test
    void refusal_of_a_request_that_is_too_large_is_heard() throws Exception {
        serve((number, socket) -> {
            while (socket.getInputStream().read() != '\n') { /* and no more */
            }
            say(socket, refusal("TOO_LARGE"));
            socket.close();
        });
        Client.Call call = new Client.Call("PUT", "/x").payload(new byte[64 << 20], null, null);
        HoldfastException e = assertThrows(HoldfastException.class, () -> client.call(call, LONG));
        assertTrue(e.is("TOO_LARGE"), e.getMessage());
        assertFalse(e.isAmbiguous());
    }

    @Test
    void events_come_one_by_one_and_silence_ends_them() throws Exception {
        CompletableFuture<Void> first = new CompletableFuture<>();
        serve((number, socket) -> {
            request(number, socket);
            say(socket, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n8\r\n{\"a\":1}\n\r\n");
            first.get(); /* what is there is handed on before more comes */
            say(socket, "4\r\n{\"b\"\r\n4\r\n:2}\n\r\n");
            if (number == 0) {
                say(socket, "0\r\n\r\n");
            }
        });
        try (EventStream events = client.stream("/events")) {
            assertEquals(1, events.next(LONG).path("a").asInt());
            first.complete(null);
            assertEquals(2, events.next(LONG).path("b").asInt());
            assertNull(events.next(LONG));
        }
        try (EventStream events = client.stream("/events")) {
            events.next(LONG);
            events.next(LONG);
            assertThrows(java.net.SocketTimeoutException.class, () -> events.next(Duration.ofMillis(100)));
        }
    }

    @Test
    void refused_stream_keeps_its_connection() throws Exception {
        String refusal = "{\"status\":\"NOT_LEADER\",\"message\":\"\",\"retry\":true}";
        serve((number, socket) -> {
            request(number, socket);
            say(socket, "HTTP/1.1 421 Misdirected Request\r\nContent-Length: " + refusal.length() + "\r\n\r\n" + refusal);
            request(number, socket);
            say(socket, "HTTP/1.1 200 OK\r\n\r\n{}\n");
        });
        assertThrows(HoldfastException.class, () -> client.stream("/events"));
        client.stream("/events").close();
        assertEquals(1, accepted.size());
    }

    @Test
    void renewals_and_watches_name_their_purpose() {
        assertEquals("holdfast-renew", new Client.Call("POST", "/v1/clusters/n/c/sessions/1/renew").purpose());
        assertEquals("holdfast-renew", new Client.Call("POST", "/v1/clusters/n/c/sessions/1/renew?report=1").purpose());
        assertEquals("holdfast-watch", new Client.Call("GET", "/v1/clusters/n/c/leader/watch").purpose());
        assertNull(new Client.Call("GET", "/v1/clusters/n/c/sessions/1/events").purpose());
    }

    @Test
    void stream_can_be_closed_while_it_is_read() throws Exception {
        serve((number, socket) -> {
            request(number, socket);
            say(socket, "HTTP/1.1 200 OK\r\n\r\n{}\n");
        });
        EventStream events = client.stream("/events");
        events.next(LONG);
        CompletableFuture<Void> end = CompletableFuture.runAsync(() -> assertThrows(IOException.class, () -> events.next(LONG)));
        events.close();
        end.get();
    }

    /** A JVM whose settings name a proxy has no other way out. */
    @Test
    void proxy_of_the_jvm_is_used() throws Exception {
        serve((number, socket) -> {
            String line = request(number, socket);
            say(socket, line.startsWith("CONNECT") ? "HTTP/1.1 407 Who are you\r\n\r\n" : OK);
            socket.close();
        });
        for (String scheme : List.of("http", "https")) {
            System.setProperty(scheme + ".proxyHost", "127.0.0.1");
            System.setProperty(scheme + ".proxyPort", "" + server.getLocalPort());
        }
        try {
            Security none = new Security(new Configuration());
            assertEquals(200, OneAttempt.call(new Client(List.of("http://holdfast.test:7070/x/"), LONG, none), new Client.Call("GET", "/y")).code);
            Client secure = new Client(List.of("https://holdfast.test"), LONG, none);
            assertTrue(assertThrows(HoldfastException.class, () -> OneAttempt.call(secure, new Client.Call("GET", "/y"))).getMessage().contains("407"));
        } finally {
            for (String scheme : List.of("http", "https")) {
                System.clearProperty(scheme + ".proxyHost");
                System.clearProperty(scheme + ".proxyPort");
            }
        }
        assertEquals(List.of("0: GET http://holdfast.test:7070/x/y HTTP/1.1", "1: CONNECT holdfast.test:443 HTTP/1.1"), requests);
    }
}
