package io.holdfast.flink;

import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.MissingNode;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Tells holdfastd's responses from those of a proxy, a gateway or another server at its address. It checks the shape of
 * the response (docs/reference/http-api.md, section 1), which all versions of the daemon share.
 */
final class Responses {
    static final String OK = "OK";

    /** The errors of base/status.h. */
    private static final Pattern ERRORS = Pattern.compile(
            "400 INVALID|401 UNAUTHENTICATED|403 FORBIDDEN|404 NOT_FOUND|405 METHOD|408 TIMEOUT|409 EXISTS|409 CONFLICT"
                    + "|409 FENCED|410 GONE|413 TOO_LARGE|414 HEADERS|415 WRONG_TYPE|421 NOT_LEADER|428 UNFENCED|429 LIMIT"
                    + "|431 HEADERS|500 CORRUPT|500 FOREIGN|500 INTERNAL|503 NO_MEMORY|503 UNAVAILABLE|503 CANCELED"
                    + "|504 UNKNOWN|507 FULL");
    private static final String CLUSTER = "/v1/clusters/[^/]+/[^/]+";
    private static final Pattern PAYLOAD = Pattern.compile("GET " + CLUSTER + "/(graphs|applications)/[^/]+");
    /** A field that each successful response to such a request has. The first match counts. */
    private static final Map<Pattern, String> FIELDS = new LinkedHashMap<>();
    private static final int EXCERPT_BYTES = 400;

    static {
        FIELDS.put(Pattern.compile("GET /readyz"), "leads");
        expect("GET", "/(leader/watch|sessions/[^/]+/events)", "event");
        expect("GET", "/(jobs/[^/]+/checkpoints|[^/]+/[^/]+/info)", "revision");
        expect("GET", "/(results|application-results)/[^/]+", "state");
        for (String kind : new String[] {"graphs", "applications", "results", "application-results", "quarantines"}) {
            expect("GET", "/" + kind, kind);
        }
        expect("GET", "", "namespace");
        expect("POST", "/sessions(/[^/]+/renew)?", "remaining_ms");
        expect("POST", "/sessions/[^/]+/resume", "fence");
        expect("POST", "/jobs/[^/]+/counter/reserve", "from");
        expect("POST", "/jobs/[^/]+/counter/raise", "next_id");
        expect("POST", "/jobs/[^/]+/discards/done", "struck");
        expect("POST", "/jobs/[^/]+/checkpoints", "subsumed");
        expect("POST", "/.*/(quarantine|clean|origin)", "revision");
        expect("PUT", "/.*", "revision");
        expect("DELETE", "/sessions/[^/]+", "ended");
        expect("DELETE", "(/.*)?", "removed");
    }

    private Responses() {}

    private static void expect(String method, String belowCluster, String field) {
        FIELDS.put(Pattern.compile(method + " " + CLUSTER + belowCluster), field);
    }

    /** {@link #OK} or the name of the daemon's error; null if the response is not the daemon's. A stream's body is its first line. */
    static String status(Client.Call call, Http.Answer answer) {
        if (answer.code == 200) {
            return isSuccess(call.method + " " + call.path.split("\\?", 2)[0], answer) ? OK : null;
        }
        JsonNode error = json(answer);
        String status = error.path("status").asText();
        boolean hasShape = error.path("message").isTextual() && error.path("retry").isBoolean();
        return hasShape && ERRORS.matcher(answer.code + " " + status).matches() ? status : null;
    }

    private static boolean isSuccess(String request, Http.Answer answer) {
        if (PAYLOAD.matcher(request).matches()) {
            return !answer.header("Holdfast-Digest").isEmpty();
        }
        for (Map.Entry<Pattern, String> each : FIELDS.entrySet()) {
            if (each.getKey().matcher(request).matches()) {
                return json(answer).has(each.getValue());
            }
        }
        return json(answer).isObject();
    }

    /** A missing node if the body is not JSON. */
    static JsonNode json(Http.Answer answer) {
        try {
            return answer.json();
        } catch (IOException e) {
            return MissingNode.getInstance();
        }
    }

    /** One line that helps to find out who sent a response that is not the daemon's. */
    static String describe(Http.Answer answer) {
        String text = new String(answer.body, 0, Math.min(answer.body.length, EXCERPT_BYTES), StandardCharsets.ISO_8859_1);
        String server = answer.header("Server");
        return "HTTP " + answer.code + (server.isEmpty() ? "" : " from server " + Http.shown(server)) + " with body "
                + Http.shown(text.replaceAll("(<[^>]*>|\\s)+", " ").trim())
                + (answer.code == 413 ? " (raise the proxy's limit for request bodies)" : "");
    }
}
