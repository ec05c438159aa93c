package io.holdfast.flink;

import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/** HTTP/1.1, as far as a client needs it: the bytes of a request, and where an answer begins and ends. */
final class Http {
    private static final int HEAD_MAX = 64 * 1024;
    private static final int INTERIM_MAX = 8;
    /** Payloads have 64 MiB at most; lists of results and checkpoints may have more. */
    private static final int BODY_MAX = 512 * 1024 * 1024;
    private static final Pattern STATUS = Pattern.compile("HTTP/1\\.[0-9] [1-9][0-9]{2}( .*)?");
    private static final Pattern LENGTH = Pattern.compile("[0-9]{1,18}");
    private static final Pattern CHUNK = Pattern.compile("[0-9a-fA-F]{1,15}");

    private Http() {}

    /** The head of a request. A header whose value is null is left out. */
    static byte[] head(String method, Endpoint to, boolean viaProxy, String path, byte[] body, String... headers) {
        StringBuilder head = new StringBuilder(512).append(method).append(' ');
        if (viaProxy) {
            head.append("http://").append(to.authority);
        }
        head.append(to.prefix).append(path).append(" HTTP/1.1\r\nHost: ").append(to.authority);
        // Without the comment, the daemon writes the submission record of each job at once.
        String agent = "holdfast-flink (submission-records)\r\n";
        // A proxy may replace User-Agent.
        head.append("\r\nUser-Agent: ").append(agent).append("Holdfast-Agent: ").append(agent);
        if (body != null || !method.equals("GET")) {
            head.append("Content-Length: ").append(body == null ? 0 : body.length).append("\r\n");
        }
        for (int i = 0; i + 1 < headers.length; i += 2) {
            if (headers[i + 1] != null) {
                head.append(headers[i]).append(": ").append(headers[i + 1]).append("\r\n");
            }
        }
        return head.append("\r\n").toString().getBytes(StandardCharsets.ISO_8859_1);
    }

    static final class Answer {
        final int code;
        byte[] body; /* null: not read yet */
        private JsonNode json;
        private final boolean keepsOpen;
        private final Map<String, String> headers = new HashMap<>(); /* names in lower case */

        private Answer(int code, boolean keepsOpen) {
            this.code = code;
            this.keepsOpen = keepsOpen;
        }

        JsonNode json() throws IOException {
            if (json == null) {
                json = Client.JSON.readTree(body);
            }
            return json;
        }

        String header(String name) {
            return headers.getOrDefault(name.toLowerCase(Locale.ROOT), "");
        }

        private boolean says(String name, String token) {
            for (String each : header(name).split(",")) {
                if (each.trim().equalsIgnoreCase(token)) {
                    return true;
                }
            }
            return false;
        }

        private boolean hasBody() {
            return code >= 200 && code != 204 && code != 304;
        }

        /** Whether another request may follow on this connection, once the body has been read. */
        boolean keepsOpen() {
            boolean isEndCertain = headers.containsKey("transfer-encoding") != headers.containsKey("content-length");
            return (isEndCertain || !hasBody()) && code != 101 && !says("connection", "close")
                    && (keepsOpen || says("connection", "keep-alive"));
        }

        /** Negative: the head does not say it. */
        private long length() throws IOException {
            String value = headers.get("content-length");
            if (value == null) {
                return -1;
            }
            String[] all = value.split(",");
            for (String each : all) {
                if (!each.trim().equals(all[0].trim()) || !LENGTH.matcher(each.trim()).matches()) {
                    throw new IOException("the response has an invalid Content-Length: " + shown(value));
                }
            }
            return Long.parseLong(all[0].trim());
        }
    }

    /** What arrives on one connection. */
    static final class Input {
        private final InputStream in;
        private long total;

        Input(InputStream in) {
            this.in = new BufferedInputStream(in);
        }

        /** Bytes of heads since the connection was made. Unchanged: the last request has no part of an answer. */
        long total() {
            return total;
        }

        boolean isEmpty() throws IOException {
            return in.available() == 0;
        }

        /** Without its end. `left` is what a section may still have of bytes. */
        private String line(int[] left) throws IOException {
            StringBuilder line = new StringBuilder(64);
            for (;;) {
                int next = in.read();
                if (next < 0) {
                    throw new EOFException(total == 0 ? "the connection was closed without a response" : "the response was truncated");
                }
                total++;
                if (next == '\n') {
                    break;
                }
                if (--left[0] < 0) {
                    throw new IOException("the response header is larger than " + HEAD_MAX + " bytes");
                }
                line.append((char) next);
            }
            int size = line.length();
            if (size > 0 && line.charAt(size - 1) == '\r') {
                line.setLength(size - 1);
            }
            return line.toString();
        }

        /** The next answer that is no interim one, without its body. */
        Answer head() throws IOException {
            for (int i = 0; i < INTERIM_MAX; i++) {
                Answer head = anyHead();
                if (head.code / 100 != 1 || head.code == 101) {
                    return head;
                }
            }
            throw new IOException("more than " + INTERIM_MAX + " interim responses");
        }

        private Answer anyHead() throws IOException {
            int[] left = {HEAD_MAX};
            String status = line(left);
            if (!STATUS.matcher(status).matches()) {
                throw new IOException("not an HTTP/1.1 response: " + shown(status));
            }
            Answer head = new Answer(Integer.parseInt(status.substring(9, 12)), status.charAt(7) != '0');
            for (String line = line(left); !line.isEmpty(); line = line(left)) {
                int colon = line.indexOf(':');
                if (colon < 1 || line.charAt(0) <= ' ' || line.charAt(colon - 1) <= ' ') {
                    throw new IOException("invalid response header: " + shown(line));
                }
                head.headers.merge(
                        line.substring(0, colon).toLowerCase(Locale.ROOT), line.substring(colon + 1).trim(), (one, more) -> one + ", " + more);
            }
            return head;
        }

        /** The answer with all of its body. */
        Answer answer(Answer head) throws IOException {
            Body body = new Body(this, head);
            if (body.left > BODY_MAX) {
                throw new IOException("the response has " + body.left + " bytes, but at most " + BODY_MAX + " are accepted");
            }
            head.body = body.readNBytes(body.left >= 0 && !body.chunked ? (int) body.left : BODY_MAX + 1);
            if (head.body.length > BODY_MAX) {
                throw new IOException("the response is larger than " + BODY_MAX + " bytes");
            }
            return head;
        }
    }

    /** The body of one answer. A read returns what is there, so lines can be taken as they come. */
    static final class Body extends InputStream {
        private final Input in;
        private final boolean chunked;
        private final boolean toTheEnd;
        private long left; /* of the chunk, or of the whole body; negative: nobody knows */
        private boolean inChunk;
        private boolean ended;

        Body(Input in, Answer head) throws IOException {
            this.in = in;
            String coding = head.headers.get("transfer-encoding");
            if (coding != null && !coding.equalsIgnoreCase("chunked")) {
                throw new IOException("the response has the transfer coding " + shown(coding) + ", which was not requested");
            }
            this.chunked = coding != null && head.hasBody();
            this.left = chunked || !head.hasBody() ? 0 : head.length();
            this.toTheEnd = left < 0;
            this.ended = left == 0 && !chunked;
        }

        private void nextChunk() throws IOException {
            int[] room = {HEAD_MAX};
            if (inChunk && !in.line(room).isEmpty()) {
                throw new IOException("a response chunk is longer than its declared size");
            }
            String size = in.line(room).split(";", 2)[0].trim();
            if (!CHUNK.matcher(size).matches()) {
                throw new IOException("a response chunk has an invalid size: " + shown(size));
            }
            left = Long.parseLong(size, 16);
            inChunk = true;
            if (left == 0) {
                while (!in.line(room).isEmpty()) { /* trailers say nothing to us */
                }
                ended = true;
            }
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] to, int offset, int length) throws IOException {
            if (length == 0) {
                return 0;
            }
            if (chunked && left == 0 && !ended) {
                nextChunk();
            }
            if (ended) {
                return -1;
            }
            int n = in.in.read(to, offset, toTheEnd ? length : (int) Math.min(length, left));
            if (n < 0 && !toTheEnd) {
                throw new EOFException("the response was truncated");
            }
            left -= toTheEnd ? 0 : n;
            ended = n < 0 || left == 0 && !chunked;
            return n;
        }
    }

    /** What a stranger has sent, fit for a message. */
    static String shown(String text) {
        String start = text.length() > 80 ? text.substring(0, 80) + "..." : text;
        return "'" + start.replaceAll("[^\\x20-\\x7e]", "?") + "'";
    }
}
