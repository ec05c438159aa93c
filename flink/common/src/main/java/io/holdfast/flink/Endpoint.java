package io.holdfast.flink;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Where a server answers: {@code http://host:port} or {@code https://host:port}, also with the path that a gateway puts before ours. */
final class Endpoint {
    private static final Pattern FORM =
            Pattern.compile("(https?)://(?:[^@/?#]*@)?(\\[[^\\]/?#]+\\]|[^:/?#\\[\\]]+)(?::([0-9]{0,5}))?(/[^?#]*)?");
    private static final Pattern PRINTABLE = Pattern.compile("[\\x21-\\x7e]+");

    final String text;
    final boolean tls;
    /** An IPv6 address has no brackets here. */
    final String host;
    final int port;
    /** As in the header Host. */
    final String authority;
    /** What stands before the path of each request, or "". */
    final String prefix;

    private Endpoint(String text, Matcher parts) {
        this.text = text;
        this.tls = parts.group(1).equals("https");
        String name = parts.group(2);
        this.host = name.startsWith("[") ? name.substring(1, name.length() - 1) : name;
        int standard = tls ? 443 : 80;
        this.port = parts.group(3) == null || parts.group(3).isEmpty() ? standard : Integer.parseInt(parts.group(3));
        this.authority = port == standard ? name : name + ":" + port;
        String path = parts.group(4) == null ? "" : parts.group(4);
        this.prefix = path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
    }

    /** Throws {@link IllegalArgumentException} with a message that quotes the text. */
    static Endpoint parse(String text) {
        Matcher parts = FORM.matcher(text);
        if (PRINTABLE.matcher(text).matches() && parts.matches()) {
            Endpoint found = new Endpoint(text, parts);
            if (found.port > 0 && found.port < 65536) {
                return found;
            }
        }
        throw new IllegalArgumentException("'" + text + "' is not http://host:port or https://host:port");
    }

    /** The same server under another address, spoken to in the same way. */
    Endpoint at(String hostAndPort) {
        return parse((tls ? "https://" : "http://") + hostAndPort);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Endpoint && ((Endpoint) other).key().equals(key());
    }

    @Override
    public int hashCode() {
        return key().hashCode();
    }

    private String key() {
        return tls + " " + authority.toLowerCase(Locale.ROOT) + prefix;
    }

    @Override
    public String toString() {
        return text;
    }
}
