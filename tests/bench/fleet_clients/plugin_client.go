package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The timing of flink/common/src/main/java/io/holdfast/flink/Client.java, Connections.java and Takeover.java.
const (
	connectTimeout         = 4 * time.Second
	requestTimeout         = 5 * time.Second
	lookAfter              = time.Second
	lookTimeout            = 500 * time.Millisecond
	lookShared             = 400 * time.Millisecond
	lookAfterTakeover      = 5 * time.Second
	handshakeAfterTakeover = 20 * time.Second
	takeoverRecent         = 30 * time.Second
	sparedMax              = 8 * time.Second
	idleTimeout            = 30 * time.Second
	streamSilence          = 8 * time.Second
)

// A client is the connection pool and the retry policy of one process with the plugin.
type client struct {
	cluster
	dialer
	sync.Mutex
	current string
	next    int
	idle    []*connection
	looked  time.Time
	leader  string
	calls   int
	news    *sync.Cond
	lost    time.Time
	spared  map[string]spared
}

type spared struct {
	pause time.Duration
	until time.Time
}

type connection struct {
	net.Conn
	endpoint  string
	in        *bufio.Reader
	idleSince time.Time
}

type request struct{ method, path, headers, body string }

// protocols tells the daemon, through ALPN, what a new connection is for.
func (r request) protocols() []string {
	if strings.HasSuffix(r.path, "/renew") {
		return []string{"http/1.1", "holdfast-renew"}
	}
	if strings.HasSuffix(r.path, "/watch") {
		return []string{"http/1.1", "holdfast-watch"}
	}
	return nil
}

func newClient(c cluster) *client {
	made := &client{cluster: c, dialer: c.dialer(), current: endpoints[0], spared: map[string]spared{}}
	made.news = sync.NewCond(made)
	return made
}

func (c *client) endpoint() string {
	c.Lock()
	defer c.Unlock()
	return c.current
}

func (c *client) take(endpoint string) *connection {
	c.Lock()
	defer c.Unlock()
	for i := len(c.idle) - 1; i >= 0; i-- {
		if each := c.idle[i]; each.endpoint == endpoint {
			c.idle = append(c.idle[:i], c.idle[i+1:]...)
			return each
		}
	}
	return nil
}

func (c *client) give(conn *connection) {
	c.Lock()
	defer c.Unlock()
	conn.idleSince = time.Now()
	for c.idle = append(c.idle, conn); time.Since(c.idle[0].idleSince) > idleTimeout; c.idle = c.idle[1:] {
		c.idle[0].Close()
	}
}

func (c *client) close() {
	for _, each := range c.idle {
		each.Close()
	}
}

// leave selects the endpoint of the next attempt: the leader that a standby has named, or else the next one.
func (c *client) leave(failed string, body []byte) {
	var answer struct{ Leader string }
	json.Unmarshal(body, &answer)
	c.Lock()
	defer c.Unlock()
	if answer.Leader != "" {
		c.current = answer.Leader
	} else if failed == c.current {
		c.next = (c.next + 1) % len(endpoints)
		c.current = endpoints[c.next]
	}
}

func (c *client) send(conn *connection, r request, deadline time.Time) *http.Response {
	r.headers += "User-Agent: holdfast-flink (submission-records)\r\n"
	if *secure {
		r.headers += "Authorization: Bearer " + c.token() + "\r\n"
	}
	conn.SetDeadline(deadline)
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\n%sContent-Length: %d\r\n\r\n%s",
		r.method, r.path, conn.endpoint, r.headers, len(r.body), r.body)
	response, err := http.ReadResponse(conn.in, nil)
	if err != nil {
		conn.Close()
		return nil
	}
	return response
}

// beginAt returns the head of the response. A kept connection that the daemon has closed is replaced. A handshake may take `handshake`.
func (c *client) beginAt(endpoint string, r request, deadline time.Time, handshake time.Duration) (*connection, *http.Response) {
	if conn := c.take(endpoint); conn != nil {
		if response := c.send(conn, r, deadline); response != nil {
			return conn, response
		}
	}
	start, connected := time.Now(), shorter(time.Until(deadline), connectTimeout)
	secured := start.Add(longer(connected, handshake))
	opened, err := c.dial(endpoint, start.Add(connected), secured, r.protocols()...)
	if errors.Is(err, syscall.ECONNREFUSED) {
		c.ruleOut(endpoint)
	}
	if err == nil {
		conn := &connection{Conn: opened, endpoint: endpoint, in: bufio.NewReaderSize(opened, 512)}
		if response := c.send(conn, r, deadline.Add(shorter(longer(0, secured.Sub(deadline)), time.Since(start)))); response != nil {
			return conn, response
		}
	}
	return nil, nil
}

func (c *client) ruleOut(endpoint string) {
	c.Lock()
	defer c.Unlock()
	if endpoint == c.leader {
		c.leader, c.lost, c.looked = "", time.Now(), time.Now()
	}
}

func (c *client) answered(endpoint string) {
	c.Lock()
	defer c.Unlock()
	c.leader = endpoint
	c.news.Broadcast()
}

func (c *client) isAfterTakeover() bool {
	c.Lock()
	defer c.Unlock()
	return time.Since(c.lost) < takeoverRecent
}

func (c *client) countCall(change int) {
	c.Lock()
	defer c.Unlock()
	c.calls += change
	c.news.Broadcast()
}

// awaitSearch lets a call find the new leader first.
func (c *client) awaitSearch() {
	c.Lock()
	defer c.Unlock()
	for c.leader == "" && c.calls > 0 && time.Since(c.lost) < takeoverRecent {
		c.news.Wait()
	}
}

func (c *client) isLookDue() bool {
	c.Lock()
	defer c.Unlock()
	if time.Since(c.looked) < lookShared || time.Since(c.lost) < takeoverRecent && time.Since(c.looked) < lookAfterTakeover {
		return false
	}
	c.looked = time.Now()
	return true
}

// look skips an endpoint for a while after a timeout.
func (c *client) look(endpoint string) {
	c.Lock()
	before := c.spared[endpoint]
	c.Unlock()
	if time.Now().Before(before.until) {
		return
	}
	deadline, after := time.Now().Add(lookTimeout/time.Duration(len(endpoints))), spared{}
	if conn, response := c.beginAt(endpoint, request{method: "GET", path: "/readyz"}, deadline, 0); conn != nil {
		c.drain(conn, response)
	} else if time.Now().After(deadline) {
		if after.pause = shorter(3*before.pause, sparedMax); after.pause == 0 {
			after.pause = 3 * lookShared
		}
		after.until = time.Now().Add(after.pause)
	}
	c.Lock()
	defer c.Unlock()
	c.spared[endpoint] = after
}

// lookAbout causes the load of a client that waits: it asks the other replicas whether they lead.
func (c *client) lookAbout(silent string, answered chan bool) {
	for {
		if c.isLookDue() {
			for _, other := range endpoints {
				if other != silent {
					c.look(other)
				}
			}
		}
		select {
		case <-answered:
			return
		case <-time.After(lookTimeout):
		}
	}
}

// begin makes one attempt at a path below the cluster.
func (c *client) begin(r request, left time.Duration) (*connection, *http.Response) {
	endpoint, answered := c.endpoint(), make(chan bool)
	defer close(answered)
	defer time.AfterFunc(lookAfter, func() { c.lookAbout(endpoint, answered) }).Stop()
	r.path = "/v1/clusters/" + c.namespace() + "/" + c.name() + r.path
	handshake := time.Duration(0)
	if *secure && c.isAfterTakeover() {
		handshake = shorter(left, handshakeAfterTakeover)
	}
	conn, response := c.beginAt(endpoint, r, time.Now().Add(shorter(left, requestTimeout)), handshake)
	switch {
	case conn == nil:
		c.leave(endpoint, nil)
	case response.StatusCode == 421:
		c.ruleOut(endpoint)
	default:
		c.answered(endpoint)
	}
	return conn, response
}

func (c *client) drain(conn *connection, response *http.Response) ([]byte, error) {
	body, err := io.ReadAll(response.Body)
	if err != nil || response.Close {
		conn.Close()
	} else {
		c.give(conn)
	}
	return body, err
}

// finish reads the body. It returns the status code, or 0 if the request must be repeated.
func (c *client) finish(conn *connection, response *http.Response) int {
	body, err := c.drain(conn, response)
	code := response.StatusCode
	if code != 200 {
		stats.count(fmt.Sprint("status_", code))
	}
	if err != nil || code == 421 || code == 429 || code >= 500 {
		c.leave(conn.endpoint, body)
		return 0
	}
	return code
}

// call returns the final status code, or 0 after the timeout.
func (c *client) call(r request, timeout time.Duration) int {
	if r.body != "" && !strings.Contains(r.headers, "Content-Type") {
		r.headers += "Content-Type: application/json\r\n"
	}
	c.countCall(1)
	defer c.countCall(-1)
	for end, pause := time.Now().Add(timeout), 20*time.Millisecond; ; pause = shorter(2*pause, 500*time.Millisecond) {
		if conn, response := c.begin(r, time.Until(end)); conn != nil {
			if code := c.finish(conn, response); code != 0 {
				return code
			}
		}
		if time.Until(end) < pause {
			return 0
		}
		time.Sleep(between(pause/2, pause))
	}
}

type event struct {
	Event         string
	Fence         int64
	LeaderSession string `json:"leader_session"`
	RemainingMs   int64  `json:"remaining_ms"`
	sent          time.Time
}

// A backoff has the pauses between a stream's attempts.
type backoff struct{ first, longest time.Duration }

var (
	eventsBackoff      = backoff{10 * time.Millisecond, 500 * time.Millisecond}
	jobManagerBackoff  = backoff{10 * time.Millisecond, time.Second}
	taskManagerBackoff = backoff{50 * time.Millisecond, 1500 * time.Millisecond}
)

// follow reads an event stream and reconnects, until `take` returns false or the session has ended.
func (c *client) follow(path, kind string, pauses backoff, take func(event) bool) {
	for pause := pauses.first; ; pause = shorter(2*pause, pauses.longest) {
		c.awaitSearch()
		sent := time.Now()
		conn, response := c.begin(request{method: "GET", path: path}, time.Hour)
		switch {
		case conn != nil && response.StatusCode == 200:
			if pause = pauses.first; !readEvents(conn, response, kind, sent, take) {
				return
			}
			take(event{Event: "disconnected"})
		case conn != nil && c.finish(conn, response) == 410:
			take(event{Event: "ended"})
			return
		}
		time.Sleep(between(pause/2, pause))
	}
}

func readEvents(conn *connection, response *http.Response, kind string, sent time.Time, take func(event) bool) bool {
	stats.level("connected_"+kind, 1)
	defer stats.level("connected_"+kind, -1)
	defer conn.Close()
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(make([]byte, 256), 1<<20)
	for conn.SetDeadline(time.Now().Add(streamSilence)); lines.Scan(); conn.SetDeadline(time.Now().Add(streamSilence)) {
		each := event{sent: sent}
		if !strings.Contains(lines.Text(), `"heartbeat"`) && json.Unmarshal(lines.Bytes(), &each) == nil && !take(each) {
			return false
		}
	}
	stats.count("disconnected_" + kind)
	return true
}
