package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/** Where an answer ends, and what is no answer. */
@Timeout(60)
class HttpTest {
    private static final String OK = "HTTP/1.1 200 OK\r\n";
    private static final String CHUNKED =
            OK + "Transfer-Encoding: chunked\r\n\r\n3;name=value\r\nabc\r\n0A\r\n0123456789\r\n0\r\nTrailer: x\r\nOther: y\r\n\r\n";

    private static Http.Input input(String text) {
        return new Http.Input(new ByteArrayInputStream(text.getBytes(StandardCharsets.ISO_8859_1)));
    }

    private static Http.Answer next(Http.Input in) throws IOException {
        return in.answer(in.head());
    }

    private static String body(Http.Answer answer) {
        return new String(answer.body, StandardCharsets.ISO_8859_1);
    }

    private static void refused(String part, String text) {
        Exception e = assertThrows(IOException.class, () -> next(input(text)), text);
        assertTrue(e.getMessage().contains(part), e.getMessage());
    }

    @Test
    void answers_follow_one_another_on_a_connection() throws Exception {
        Http.Input in = input(
                OK + "content-LENGTH: 5\r\nHoldfast-Digest:  abc \r\n\r\nhello" + CHUNKED + "HTTP/1.1 204 None\r\n\r\n"
                        + "HTTP/1.1 304 Same\r\nContent-Length: 7\r\n\r\n" + OK + "Content-Length: 0\r\n\r\n" + OK + "Content-Length: 1, 1\n\n!");
        Http.Answer first = next(in);
        assertEquals("hello", body(first));
        assertEquals("abc", first.header("holdfast-digest"));
        assertEquals("", first.header("Holdfast-Revision"));
        assertEquals("abc0123456789", body(next(in)));
        assertEquals(204, next(in).code);
        assertEquals(304, next(in).code);
        assertEquals("", body(next(in)));
        assertFalse(in.isEmpty());
        assertEquals("!", body(next(in)));
        assertTrue(in.isEmpty());
    }

    @Test
    void interim_answers_are_passed_over() throws Exception {
        String interim = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\n";
        assertEquals("abc0123456789", body(next(input(interim + CHUNKED))));
        refused("interim responses", interim.repeat(10) + CHUNKED);
    }

    @Test
    void answer_that_is_cut_anywhere_is_none() {
        for (String whole : List.of(CHUNKED, OK + "Content-Length: 5\r\n\r\nhello")) {
            for (int size = 0; size < whole.length(); size++) {
                String cut = whole.substring(0, size);
                assertThrows(EOFException.class, () -> next(input(cut)), cut);
            }
        }
    }

    @Test
    void endless_head_and_endless_trailers_are_given_up() {
        for (String begin : List.of("", OK, OK + "Transfer-Encoding: chunked\r\n\r\n0\r\n", OK + "Transfer-Encoding: chunked\r\n\r\n")) {
            for (String more : List.of("a", "a: b\r\n")) {
                InputStream endless = new InputStream() {
                    private int at;

                    @Override
                    public int read() {
                        int now = at++;
                        return now < begin.length() ? begin.charAt(now) : more.charAt((now - begin.length()) % more.length());
                    }
                };
                assertThrows(IOException.class, () -> next(new Http.Input(endless)), begin + more);
            }
        }
    }

    @Test
    void wrong_lengths_are_refused() {
        for (String length : List.of("-1", "+5", "abc", "", "5, 6", "5;5", "0x5", "99999999999999999999")) {
            refused("invalid Content-Length", OK + "Content-Length: " + length + "\r\n\r\nhello");
        }
        refused("at most", OK + "Content-Length: 999999999999\r\n\r\nhello");
        for (String size : List.of("", "x", "-3", "+3", "3 3", "fffffffffffffffff")) {
            refused("invalid size", OK + "Transfer-Encoding: chunked\r\n\r\n" + size + "\r\nabc\r\n0\r\n\r\n");
        }
        refused("longer than its declared size", OK + "Transfer-Encoding: chunked\r\n\r\n2\r\nabc\r\n0\r\n\r\n");
        refused("transfer coding", OK + "Transfer-Encoding: gzip, chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n");
    }

    @Test
    void what_is_no_answer_is_quoted() {
        refused("'SSH-2.0-OpenSSH_9.2'", "SSH-2.0-OpenSSH_9.2\r\n");
        refused("'???'", "\u0015\u0003\u0001\r\n"); /* TLS */
        refused("HTTP/2", "HTTP/2 200\r\n\r\n");
        refused("HTTP/1.1 20", "HTTP/1.1 20\r\n\r\n");
        refused("invalid response header: 'x'", OK + "x\r\n\r\n");
        refused("invalid response header", OK + "Content-Length : 1\r\n\r\n1");
        refused("invalid response header", OK + "A: b\r\n Content-Length: 1\r\n\r\n1");
    }

    @Test
    void connection_is_kept_only_when_the_end_of_the_body_is_certain() throws Exception {
        assertTrue(input(CHUNKED).head().keepsOpen());
        assertFalse(input(OK + "Content-Length: 0\r\nConnection: x, Close\r\n\r\n").head().keepsOpen());
        assertFalse(input("HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n").head().keepsOpen());
        assertTrue(input("HTTP/1.0 200 OK\r\nContent-Length: 0\r\nConnection: keep-alive\r\n\r\n").head().keepsOpen());
        Http.Input toItsEnd = input("HTTP/1.1 200 OK\r\n\r\nall there is");
        Http.Answer head = toItsEnd.head();
        assertFalse(head.keepsOpen());
        assertEquals("all there is", body(toItsEnd.answer(head)));
        assertFalse(input(OK + "Transfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\n").head().keepsOpen(), "two lengths: one may be a trick");
    }

    @Test
    void large_bodies_arrive_as_they_were() throws Exception {
        byte[] body = new byte[3 << 20];
        new java.util.Random(1).nextBytes(body);
        byte[] head = (OK + "Content-Length: " + body.length + "\r\n\r\n").getBytes(StandardCharsets.ISO_8859_1);
        byte[] all = Arrays.copyOf(head, head.length + body.length);
        System.arraycopy(body, 0, all, head.length, body.length);
        assertArrayEquals(body, next(new Http.Input(new ByteArrayInputStream(all))).body);
    }

    @Test
    void endpoints_are_taken_as_they_are_typed() {
        String[][] forms = {
            /* as typed; host, port, the header Host, path before ours */
            {"http://a", "a", "80", "a", ""},
            {"https://a/", "a", "443", "a", ""},
            {"https://hf-0.hf.ns.svc:7070/", "hf-0.hf.ns.svc", "7070", "hf-0.hf.ns.svc:7070", ""},
            {"http://10.0.0.1:80", "10.0.0.1", "80", "10.0.0.1", ""},
            {"http://[::1]:7070", "::1", "7070", "[::1]:7070", ""},
            {"https://[fe80::1%eth0]", "fe80::1%eth0", "443", "[fe80::1%eth0]", ""},
            {"http://gate/holdfast/", "gate", "80", "gate", "/holdfast"},
            {"http://gate:/x/y", "gate", "80", "gate", "/x/y"},
            {"http://user:word@with_line:1", "with_line", "1", "with_line:1", ""},
        };
        for (String[] form : forms) {
            Endpoint to = Endpoint.parse(form[0]);
            assertEquals(List.of(form), List.of(form[0], to.host, "" + to.port, to.authority, to.prefix));
            assertEquals(form[0].startsWith("https"), to.tls);
        }
        for (String bad : List.of("", "a:1", "http://", "http://:1", "http://a:0", "http://a:65536", "http://a:b", "ftp://a", "http://::1:7070",
                "http://a b", "http://a?x", "http://a#x", "http://a\r\nX: y", "http://[]", "http://\u00e4")) {
            assertTrue(assertThrows(IllegalArgumentException.class, () -> Endpoint.parse(bad), bad).getMessage().contains("'" + bad + "'"));
        }
        assertEquals("https://b:2", Endpoint.parse("https://a:1/x").at("b:2").text);
    }
}
