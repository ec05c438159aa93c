/* Requests, as the HTTP server of rpc/http/http_server.h takes them: bodies of each form, and bytes that
 * are not HTTP/1.1, which are refused before any of them can be read in two ways. */
#include "tests/lib/http_peers.h"

/* --------------------------------------------------------------------------------- bodies */

HF_TEST(http_requests, keeps_what_follows_a_chunked_body_apart_from_the_head)
{
    begin(NULL);
    struct peer *p = talk("POST /collect HTTP/1.1\r\n" HOST
                          "Transfer-Encoding: chunked\r\n\r\n"
                          "2\r\nab\r\n0\r\nX-Note: smuggled\r\nX-Note2: x\r\n\r\n"
                          "GET /now HTTP/1.1\r\n" HOST "\r\n",
                          2);
    cr_assert(seen_is("POST/collect body=2 GET/now "), "a trailer is not a header");
    peer_close(p);
    /* Trailers are bounded like a head. */
    p = peer_open();
    peer_send(p, "POST /collect HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n0\r\n");
    bool open = true;
    for (int i = 0; i < 20 && open; i++) {
        char line[1024];
        memset(line, 'a', sizeof line);
        memcpy(line, "X-T: ", 5);
        memcpy(line + sizeof line - 2, "\r\n", 2);
        open = peer_send_bytes(p, line, sizeof line);
    }
    until(p, p->eof);
    cr_assert(peer_has(p, "HTTP/1.1 431 "));
    cr_assert(seen_is("POST/collect closed-by-server "));
    end();
}

HF_TEST(http_requests, bounds_every_body)
{
    static const struct {
        const char *request;
        size_t body; /* sent in pieces of this many bytes, see `chunk` */
        bool chunked;
        const char *seen;
        const char *answer;
    } cases[] = {
        {"POST /collect HTTP/1.1\r\n" HOST "Content-Length: 1000\r\n\r\n", 1000, false,
         "POST/collect body=1000 ", "HTTP/1.1 200 "},
        {"POST /collect HTTP/1.1\r\n" HOST "Content-Length: 1001\r\n\r\n", 1001, false,
         "POST/collect closed-by-server ", "HTTP/1.1 413 "},
        {"POST /collect HTTP/1.1\r\n" HOST "Content-Length: 18446744073709551615\r\n\r\n", 10,
         false, "POST/collect closed-by-server ", "HTTP/1.1 413 "},
        {"POST /collect HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n", 1000, true,
         "POST/collect body=1000 ", "HTTP/1.1 200 "},
        {"POST /collect HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n", 1001, true,
         "POST/collect closed-by-server ", "HTTP/1.1 413 "},
        {"POST /collect HTTP/1.1\r\n" HOST "Content-Length: 0\r\n\r\n", 0, false,
         "POST/collect body=0 ", "HTTP/1.1 200 "},
        {"POST /collect HTTP/1.1\r\n" HOST "\r\n", 0, false, "POST/collect body=0 ",
         "HTTP/1.1 200 "},
        {"PUT /stream HTTP/1.1\r\n" HOST "Content-Length: 300000\r\n\r\n", 300000, false,
         "PUT/stream end ", "HTTP/1.1 200 "},
        {"PUT /stream HTTP/1.1\r\n" HOST "Content-Length: 300001\r\n\r\n", 300001, false,
         "PUT/stream closed-by-server ", "HTTP/1.1 413 "},
        {"PUT /stream HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n", 300000, true,
         "PUT/stream end ", "HTTP/1.1 200 "},
        {"PUT /stream HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n", 300001, true,
         "PUT/stream closed-by-server ", "HTTP/1.1 413 "},
    };

    begin(NULL);
    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        struct peer *p = peer_open();
        size_t left = cases[i].body;
        bool open = peer_send(p, cases[i].request);
        while (left > 0 && open) {
            char line[32];
            size_t piece = left < 777 ? left : 777;
            int n = snprintf(line, sizeof line, "%zx\r\n", piece);
            if (cases[i].chunked)
                peer_send_bytes(p, line, (size_t)n);
            open = peer_send_bytes(p, zeros, piece);
            if (cases[i].chunked && open)
                peer_send(p, "\r\n");
            left -= piece;
        }
        if (cases[i].chunked && open)
            peer_send(p, "0\r\n\r\n");
        until(p, peer_has(p, cases[i].answer));
        cr_assert_eq(peer_count(p, "HTTP/1.1 "), 1);
        cr_assert(seen_is(cases[i].seen), "case %zu", i);
        peer_close(p);
    }
    end();
}

HF_TEST(http_requests, gives_no_piece_while_it_is_paused)
{
    struct hf_buf body;
    unsigned resumed = 0;

    begin(NULL);
    hf_buf_init(&body, SEEN_MAX);
    hf_buf_append_string(&body,
                         "PUT /pauses HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n");
    for (int i = 0; i < 1000; i++)
        hf_buf_append_string(&body, "1\r\nx\r\n"); /* all of them in one read */
    hf_buf_append_string(&body, "0\r\n\r\nGET /now HTTP/1.1\r\n" HOST "\r\n");
    struct peer *p = peer_open();
    peer_send_bytes(p, body.data, body.size);
    hf_buf_release(&body);
    while (!peer_has(p, "hi")) {
        until(p, world.paused || peer_has(p, "hi"));
        turn_reading(NULL, p); /* nothing must come by itself */
        if (world.paused) {
            resumed++;
            world.paused = false;
            hf_http_resume(world.held);
        }
    }
    cr_assert_eq(resumed, 1000);
    cr_assert(peer_has(p, "\r\n\r\n1000"));
    cr_assert(seen_is("PUT/pauses end GET/now "));
    hf_buf_clear(&p->in);

    /* A pause stops the sender, whatever the kernel still takes. */
    peer_send(p, "PUT /pauses HTTP/1.1\r\n" HOST "Content-Length: 300000\r\n\r\n");
    peer_send_bytes(p, zeros, 200000);
    until(p, world.paused);
    uint64_t size = world.body_size;
    cr_assert_leq(size, 128 * 1024);
    for (int i = 0; i < 5; i++)
        turn_reading(p, p);
    cr_assert_eq(world.body_size, size);
    while (peer_count(p, "HTTP/1.1 200") == 0) {
        if (world.body_size > 150000 && size != 0) {
            size = 0;
            peer_send_bytes(p, zeros, 100000);
        }
        until(p, world.paused || peer_count(p, "HTTP/1.1 200") > 0);
        if (world.paused) {
            world.paused = false;
            hf_http_resume(world.held);
        }
    }
    cr_assert(peer_has(p, "\r\n\r\n300000"));
    end();
}

/* --------------------------------------------------------------------- what is not HTTP/1.1 */

#define POST "POST /collect HTTP/1.1\r\n" HOST
#define SMUGGLED "GET /smuggled HTTP/1.1\r\n" HOST "\r\n"

/* As one whose token is asked about: its message is read to the end before anybody wants its body. */
HF_TEST(http_requests, answers_who_sends_no_body_where_one_is_wanted)
{
    begin(NULL);
    struct peer *p = peer_open();
    peer_send(p, "POST /later HTTP/1.1\r\n" HOST "\r\nGET /now HTTP/1.1\r\n" HOST "\r\n");
    until(p, world.held != NULL);
    struct hf_http_exchange *req = world.held;
    hf_http_resume(req);
    hf_http_collect(req, 1000, collected);
    until(p, peer_count(p, "HTTP/1.1 200") == 2);
    cr_assert(seen_is("POST/later body=0 GET/now "));
    end();
}

HF_TEST(http_requests, understands_no_request_in_two_ways)
{
    /* Each is refused with 400 and the end of the connection, whatever follows. */
    static const char *const cases[] = {
        POST "Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\nContent-Length: 4\r\n\r\n0\r\n\r\n",
        POST "Content-Length: 4\r\nContent-Length: 5\r\n\r\nabcd",
        POST "Content-Length: 4\r\nContent-Length: 4\r\n\r\nabcd",
        POST "Content-Length: 4, 4\r\n\r\nabcd",
        POST "Content-Length: +4\r\n\r\nabcd",
        POST "Content-Length: -4\r\n\r\nabcd",
        POST "Content-Length: 0x4\r\n\r\nabcd",
        POST "Content-Length: 4 4\r\n\r\nabcd",
        POST "Content-Length: \r\n\r\nabcd",
        POST "Content-Length: 4a\r\n\r\nabcd",
        POST "Content-Length: 18446744073709551616\r\n\r\nabcd",
        POST "Content-Length : 4\r\n\r\nabcd",
        POST "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked, chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: identity\r\n\r\n",
        POST
        "Transfer-Encoding: \x0b"
        "chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: \"chunked\"\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding:\r\n chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding\r\n: chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer_Encoding: chunked\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "POST /collect HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n0x1\r\na\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n-1\r\na\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n 1\r\na\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n1 \r\na\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n10000000000000001\r\na\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n1\na\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n1;e\nxt\r\na\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n1\r\na\n0\r\n\r\n",
        POST "Transfer-Encoding: chunked\r\n\r\n\r\n0\r\n\r\n",
        "GET /now HTTP/1.1\nHost: x\n\n",
        "GET /now HTTP/1.1\r\nHost: x\nX: y\r\n\r\n",
        "GET /now HTTP/1.1\r\nHost: x\rX: y\r\n\r\n",
        "GET /now HTTP/1.1\r\n" HOST "X: a\r\n b\r\n\r\n",
        "GET /now HTTP/1.1\r\n" HOST "X: a\x01\r\n\r\n",
        "GET /now HTTP/1.1\r\n" HOST "no colon\r\n\r\n",
        "GET /now HTTP/1.1\r\n" HOST ": no name\r\n\r\n",
        "GET /now HTTP/1.1\r\n" HOST "X Y: z\r\n\r\n",
        "GET /now HTTP/1.1\r\n Host: x\r\n\r\n",
        "GET /now HTTP/1.1\r\n\r\n",
        "GET /now HTTP/1.1\r\n" HOST "Host: y\r\n\r\n",
        "GET http:///now HTTP/1.1\r\n" HOST "\r\n",
        "GET http://u@x/now HTTP/1.1\r\n" HOST "\r\n",
        "GET http://x/now#there HTTP/1.1\r\n" HOST "\r\n",
        "GET http://x/now HTTP/1.1\r\n\r\n",
        "GET http://x/now HTTP/1.1\r\n" HOST "Host: y\r\n\r\n",
        "GET ftp://x/now HTTP/1.1\r\n" HOST "\r\n",
        "GET * HTTP/1.1\r\n" HOST "\r\n",
        "OPTIONS * HTTP/1.1\r\n" HOST "\r\n",
        "CONNECT x:80 HTTP/1.1\r\n" HOST "\r\n",
        "GET now HTTP/1.1\r\n" HOST "\r\n",
        "GET /now#there HTTP/1.1\r\n" HOST "\r\n",
        "GET /n\xc3\xb6w HTTP/1.1\r\n" HOST "\r\n",
        "GET /now\x7f HTTP/1.1\r\n" HOST "\r\n",
        "GET /now\tHTTP/1.1\r\n" HOST "\r\n",
        "GET /now\r\n\r\n",
        "GET /now HTTP/1.2\r\n" HOST "\r\n",
        "GET /now HTTP/2.0\r\n" HOST "\r\n",
        "GET /now HTTP/0.9\r\n" HOST "\r\n",
        "GET /now HTTP/1.10\r\n" HOST "\r\n",
        "GET /now http/1.1\r\n" HOST "\r\n",
        "get /now HTTP/1.1\r\n" HOST "\r\n",
        "BREW /now HTTP/1.1\r\n" HOST "\r\n",
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        "\x16\x03\x01\x02\x3f\x01",
        "\xff\xfe\x01",
    };

    begin(NULL);
    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        struct peer *p = peer_open();
        peer_send(p, cases[i]);
        peer_send(p, SMUGGLED);
        until(p, p->eof || peer_count(p, "HTTP/1.1 200") > 0);
        cr_expect_eq(peer_count(p, "\r\nContent-Length: "), 1, "case %zu: %s", i, cases[i]);
        cr_expect(peer_has(p, "HTTP/1.1 400 Bad Request\r\n"), "case %zu: %s", i, cases[i]);
        cr_expect(peer_has(p, "Connection: close\r\n"));
        cr_expect(peer_has(p, "\r\n\r\n{\"status\":\"INVALID\",\"message\":\""));
        cr_expect(
            world.seen.size == 0 || memmem(world.seen.data, world.seen.size, "smuggled", 8) == NULL,
            "case %zu: %s", i, cases[i]);
        hf_buf_clear(&world.seen);
        peer_close(p);
    }
    cr_expect_eq(stats_now().bad_requests, HF_COUNT_OF(cases));
    end();
}

HF_TEST(http_requests, takes_a_nul_in_no_place)
{
    static const char request[] = "GET /now HTTP/1.1\r\nHost: x\r\nX: y\r\n\r\n";

    begin(NULL);
    for (size_t at = 0; at < sizeof request - 1; at++) {
        char copy[sizeof request];
        memcpy(copy, request, sizeof copy);
        copy[at] = '\0';
        struct peer *p = peer_open();
        peer_send_bytes(p, copy, sizeof copy - 1);
        until(p, p->eof);
        cr_assert(peer_has(p, "HTTP/1.1 400 "), "at %zu", at);
        cr_assert(seen_is(""), "at %zu", at);
        peer_close(p);
    }
    end();
}

HF_TEST(http_requests, takes_up_no_offer_to_speak_something_else)
{
    begin(NULL);
    struct peer *p =
        talk("GET /now HTTP/1.1\r\n" HOST
             "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA\r\n\r\n"
             "GET /now HTTP/1.1\r\n" HOST
             "Connection: upgrade\r\nUpgrade: websocket\r\n\r\n"
             "GET /now HTTP/1.1\r\n" HOST "\r\n",
             3);
    cr_assert_eq(peer_count(p, "HTTP/1.1 200 OK"), 3);
    cr_assert(seen_is("GET/now GET/now GET/now "));
    end();
}
