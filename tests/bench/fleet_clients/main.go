// Simulated Flink clusters for tests/bench/fleet.py. They connect to loopback addresses only, each cluster from a loopback address of its own.
//
// For each line on stdin, the program prints its statistics as one line of JSON. It exits when stdin is closed.
package main

import (
	"bufio"
	"crypto/tls"
	"flag"
	"fmt"
	"math/rand"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	mode         = flag.String("mode", "run", "run: clusters that run; store: clusters that store their jobs and stop; watch: TaskManagers only")
	protocol     = flag.String("protocol", "plugin", "plugin or zookeeper")
	replicas     = flag.String("endpoints", "", "host:port of the replicas, separated by commas")
	secure       = flag.Bool("secure", false, "use TLS, and a token for each cluster")
	first        = flag.Int("first", 0, "the number of the first cluster")
	count        = flag.Int("count", 1, "the number of clusters")
	starting     = flag.Int("starting", 200, "the clusters that start at the same time")
	jobs         = flag.Int("jobs", 1, "the jobs of a cluster that stores them")
	taskManagers = flag.Int("taskmanagers", 2, "the TaskManagers of a cluster")
	interval     = flag.Duration("interval", time.Minute, "the checkpoint interval")
	bucketPort   = flag.Int("bucket", 0, "the port of the synthetic S3 server that takes Flink's files; 0: write no files")
	templates    = flag.String("templates", "", "the directory with the templates of Flink's files")

	endpoints []string
)

// A cluster has two JobManagers and one job, unless -jobs gives more.
type cluster int

func (c cluster) name() string      { return fmt.Sprintf("c%06d", int(c)) }
func (c cluster) namespace() string { return fmt.Sprintf("team%d", c%50) }
func (c cluster) token() string     { return "token-of-cluster-" + c.name() }
func (c cluster) job(n int) string  { return fmt.Sprintf("%016x%016x", int(c)+1, n+1) }

// A dialer opens the connections of one process, and keeps its TLS sessions.
type dialer struct {
	from     net.Addr
	sessions tls.ClientSessionCache
}

func (c cluster) dialer() dialer {
	return dialer{&net.TCPAddr{IP: net.IPv4(127, byte(1+c/62500), byte(c/250%250), byte(c%250+1))}, tls.NewLRUClientSessionCache(3)}
}

// deferPort lets connect() choose the source port. With thousands of sockets, the search of bind() is slow.
func deferPort(_, _ string, socket syscall.RawConn) error {
	const bindAddressNoPort = 24
	return socket.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort, 1) })
}

// dial does not verify the certificate: that would cost the benchmark's machine CPU time, and the daemon none.
func (d dialer) dial(endpoint string, connected, deadline time.Time, protocols ...string) (net.Conn, error) {
	conn, err := (&net.Dialer{LocalAddr: d.from, Deadline: connected, KeepAlive: -1, Control: deferPort}).Dial("tcp", endpoint)
	if err != nil || !*secure {
		return conn, err
	}
	secured := tls.Client(conn, &tls.Config{InsecureSkipVerify: true, ServerName: "replica-" + strings.ReplaceAll(endpoint, ":", "-"),
		ClientSessionCache: d.sessions, NextProtos: protocols, CurvePreferences: []tls.CurveID{tls.X25519}})
	conn.SetDeadline(deadline)
	if err = secured.Handshake(); err != nil {
		conn.Close()
		stats.count("failed_handshakes")
		return nil, err
	}
	stats.count("handshakes")
	return secured, nil
}

func between(low, high time.Duration) time.Duration {
	return low + time.Duration(rand.Int63n(int64(high-low)+1))
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}

func longer(a, b time.Duration) time.Duration { return a + b - shorter(a, b) }

// checkpointForever spreads the clusters' checkpoints over the interval. `commit` is timed.
func checkpointForever(prepare, commit func(number int) bool) {
	time.Sleep(between(0, *interval))
	for number, tick := firstCheckpoint+1, time.NewTicker(*interval); ; number++ {
		prepared, begin := prepare(number), time.Now()
		if prepared && commit(number) {
			stats.commit(time.Since(begin))
		} else {
			stats.count("failed_commits")
		}
		<-tick.C
	}
}

func startAll(start func(cluster) bool) {
	var all sync.WaitGroup
	slots := make(chan bool, *starting)
	for c := cluster(*first); c < cluster(*first+*count); c++ {
		slots <- true
		all.Add(1)
		go func(c cluster) {
			if start(c) {
				stats.level("started", 1)
			} else {
				stats.level("rejected", 1)
			}
			<-slots
			all.Done()
		}(c)
	}
	all.Wait()
}

func main() {
	flag.Parse()
	rand.Seed(time.Now().UnixNano())
	endpoints = strings.Split(*replicas, ",")
	loadTemplates()
	serveRest()
	go startAll(map[string]func(cluster) bool{
		"plugin run": runWithPlugin, "plugin store": storeWithPlugin, "plugin watch": watchWithPlugin,
		"zookeeper run": runOnZooKeeper, "zookeeper store": storeOnZooKeeper, "zookeeper watch": watchOnZooKeeper,
	}[*protocol+" "+*mode])
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		stats.print(lines.Text() == "reset")
	}
}
