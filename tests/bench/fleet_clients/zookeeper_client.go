package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand"
	"net"
	"sync"
	"time"
)

// A record is a message in ZooKeeper's encoding.
type record []byte

func (r record) integer(n int) record    { return binary.BigEndian.AppendUint32(r, uint32(n)) }
func (r record) long(n int64) record     { return binary.BigEndian.AppendUint64(r, uint64(n)) }
func (r record) text(text string) record { return append(r.integer(len(text)), text...) }

func (r record) flag(on bool) record {
	if on {
		return append(r, 1)
	}
	return append(r, 0)
}

func (r record) integerAt(offset int) int { return int(int32(binary.BigEndian.Uint32(r[offset:]))) }
func (r record) longAt(offset int) int64  { return int64(binary.BigEndian.Uint64(r[offset:])) }

func readRecord(in io.Reader) record {
	head := make(record, 4)
	if _, err := io.ReadFull(in, head); err != nil {
		return nil
	}
	body := make(record, head.integerAt(0))
	if _, err := io.ReadFull(in, body); err != nil {
		return nil
	}
	return body
}

const (
	opCreate, opDelete, opExists, opGetData, opSetData, opPing, opGetChildren, opMulti = 1, 2, 3, 4, 5, 11, 12, 14
	opClose, opAuth, opSetWatches                                                      = -11, 100, 101
	xidPing, xidAuth, xidSetWatches                                                    = -2, -4, -8
	errNoNode, errNodeExists                                                           = -101, -110

	requestedTimeout = 60 * time.Second
)

// A session reconnects and pings as ZooKeeper's Java client does. "expired_<kind>" counts the sessions that the server has ended, and
// those that were disconnected for longer than their timeout, which Curator gives up.
type session struct {
	cluster
	dialer
	kind string

	sync.Mutex
	changed  *sync.Cond
	conn     net.Conn // nil while disconnected
	id, zxid int64
	password string
	timeout  time.Duration
	xid      int
	reply    chan record
	watched  []string
	sent     time.Time
	closing  bool
}

func openSession(c cluster, kind string) *session {
	s := &session{cluster: c, dialer: c.dialer(), kind: kind, password: string(make([]byte, 16)), timeout: requestedTimeout}
	s.changed = sync.NewCond(s)
	go s.run()
	return s
}

func (s *session) sendLocked(r record) {
	s.conn.Write(record{}.text(string(r)))
	s.sent = time.Now()
}

func (s *session) run() {
	var expiry *time.Timer
	var expire sync.Once
	expired := func() { expire.Do(func() { stats.level("expired_"+s.kind, 1) }) }
	for attempt, failures, start := 0, 0, rand.Intn(len(endpoints)); ; attempt++ {
		if attempt > 0 {
			time.Sleep(between(0, time.Second))
		}
		if failures > 0 && failures%len(endpoints) == 0 {
			time.Sleep(time.Second)
		}
		conn, in, response := s.connect(endpoints[(start+attempt)%len(endpoints)])
		if failures++; conn == nil {
			continue
		}
		if response.integerAt(4) == 0 {
			conn.Close()
			expired()
			s.id, s.password = 0, string(make([]byte, 16))
			continue
		}
		if failures = 0; expiry != nil {
			expiry.Stop()
		}
		if s.resume(conn, response); !s.read(conn, in) {
			return
		}
		expiry = time.AfterFunc(s.timeout, expired)
	}
}

func (s *session) connect(endpoint string) (net.Conn, *bufio.Reader, record) {
	deadline := time.Now().Add(s.timeout / time.Duration(len(endpoints)))
	conn, err := s.dial(endpoint, deadline, deadline)
	if err != nil {
		return nil, nil, nil
	}
	conn.SetDeadline(deadline)
	greeting := record{}.text(string(record{}.integer(0).long(s.zxid).integer(int(requestedTimeout.Milliseconds())).long(s.id).text(s.password).flag(false)))
	if *secure {
		greeting = greeting.text(string(record{}.integer(xidAuth).integer(opAuth).integer(0).text("digest").text(s.name() + ":" + s.token())))
	}
	conn.Write(greeting)
	in := bufio.NewReaderSize(conn, 512)
	response := readRecord(in)
	if response == nil {
		conn.Close()
		return nil, nil, nil
	}
	conn.SetDeadline(time.Time{})
	return conn, in, response
}

func (s *session) resume(conn net.Conn, response record) {
	s.Lock()
	defer s.Unlock()
	s.conn, s.id, s.password = conn, response.longAt(8), string(response[20:36])
	s.timeout, s.sent = time.Duration(response.integerAt(4))*time.Millisecond, time.Now()
	if len(s.watched) > 0 {
		paths := record{}.integer(len(s.watched))
		for _, path := range s.watched {
			paths = paths.text(path)
		}
		s.sendLocked(append(append(record{}.integer(xidSetWatches).integer(opSetWatches).long(s.zxid), paths...).integer(0), paths...))
	}
	s.changed.Broadcast()
	var ping *time.Timer
	ping = time.AfterFunc(s.timeout/3, func() {
		s.Lock()
		defer s.Unlock()
		if s.conn == conn {
			if time.Since(s.sent) >= s.timeout/3-time.Second {
				s.sendLocked(record{}.integer(xidPing).integer(opPing))
			}
			ping.Reset(s.timeout/3 - time.Since(s.sent))
		}
	})
}

// read returns when the connection ends: false if the session was closed.
func (s *session) read(conn net.Conn, in *bufio.Reader) bool {
	stats.level("connected_"+s.kind, 1)
	defer stats.level("connected_"+s.kind, -1)
	for {
		conn.SetReadDeadline(time.Now().Add(s.timeout * 2 / 3))
		reply := readRecord(in)
		s.Lock()
		if reply != nil && reply.longAt(4) > s.zxid {
			s.zxid = reply.longAt(4)
		}
		if s.reply != nil && (reply == nil || reply.integerAt(0) > 0) {
			s.reply <- reply
			s.reply = nil
		}
		if reply == nil {
			defer s.Unlock()
			conn.Close()
			if s.conn = nil; !s.closing {
				stats.count("disconnected_" + s.kind)
			}
			return !s.closing
		}
		s.Unlock()
	}
}

// call repeats a request whose connection was lost, so a missing or existing node is not a failure.
func (s *session) call(op int, body record) bool {
	for {
		replies := make(chan record, 1)
		s.Lock()
		for s.conn == nil {
			s.changed.Wait()
		}
		s.xid++
		s.reply, s.closing = replies, op == opClose
		s.sendLocked(append(record{}.integer(s.xid).integer(op), body...))
		s.Unlock()
		reply := <-replies
		if op == opClose {
			return true
		}
		if reply == nil {
			continue
		}
		code := reply.integerAt(12)
		if op == opMulti && code == 0 && reply.integerAt(16) == -1 {
			code = reply.integerAt(21) // of the first operation
			if code == 0 {
				code = -1
			}
		}
		if code != 0 && code != errNoNode && code != errNodeExists {
			stats.count(fmt.Sprint("error_", -code))
			return false
		}
		return true
	}
}
