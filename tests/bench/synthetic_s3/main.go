// An S3 server in memory, which costs so little CPU time that a benchmark measures its client. It checks no signature, and
// does not escape keys. It listens on a free port of 127.0.0.1, prints the port, and exits when stdin is closed.
//
//	POST /_load          lines of "BUCKET/KEY SIZE UNIX_TIME [BASE64]"
//	GET  /_latency?MS    delays every later response
//	GET  /_errors?N      fails N of 100 later requests with 500 or 503, at random
//	GET  /_count?PREFIX  [objects, bytes]
//	GET  /_requests      the number of requests of each kind since the last call
//	GET  /_received      the bytes of all request bodies since the last call
//	GET  /_buckets       the number of requests to each bucket since the last call
package main

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	listTime = "2006-01-02T15:04:05.000Z"
	// Sorts after every key that has the same prefix.
	last = "\U0010FFFF"
)

var (
	lock     sync.Mutex
	objects  index
	uploads  = map[string]map[int][]byte{}
	requests = map[string]int{}
	buckets  = map[string]int{}
	received int
	latency  time.Duration
	errors   int
	buffers  = sync.Pool{New: func() any { return new(bytes.Buffer) }}
	filler   = bytes.Repeat([]byte{1}, 1<<20) // the content of an object that was loaded without one
	keyTag   = regexp.MustCompile(`<Key>(.*?)</Key>`)
)

func now() string { return time.Now().UTC().Truncate(time.Second).Format(listTime) }

func load(body io.Reader) {
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, 1<<26)
	seconds, modified := "", ""
	for lines.Scan() {
		fields := bytes.Fields(lines.Bytes())
		if string(fields[2]) != seconds {
			seconds = string(fields[2])
			unix, _ := strconv.ParseInt(seconds, 10, 64)
			modified = time.Unix(unix, 0).UTC().Format(listTime)
		}
		o := &object{key: string(fields[0]), modified: modified}
		o.size, _ = strconv.ParseInt(string(fields[1]), 10, 64)
		if len(fields) > 3 {
			data, _ := base64.StdEncoding.DecodeString(string(fields[3]))
			o.parts = [][]byte{data}
		}
		objects.put(o)
	}
}

func control(w http.ResponseWriter, r *http.Request) {
	lock.Lock()
	defer lock.Unlock()
	var answer any
	switch r.URL.Path {
	case "/_load":
		load(r.Body)
	case "/_latency":
		ms, _ := strconv.Atoi(r.URL.RawQuery)
		latency = time.Duration(ms) * time.Millisecond
	case "/_errors":
		errors, _ = strconv.Atoi(r.URL.RawQuery)
	case "/_count":
		var sum [2]int64
		objects.each(r.URL.RawQuery, func(o *object) bool {
			if !strings.HasPrefix(o.key, r.URL.RawQuery) {
				return false
			}
			sum[0], sum[1] = sum[0]+1, sum[1]+o.size
			return true
		})
		answer = sum
	case "/_requests":
		answer, requests = requests, map[string]int{}
	case "/_received":
		answer, received = received, 0
	case "/_buckets":
		answer, buckets = buckets, map[string]int{}
	}
	json.NewEncoder(w).Encode(answer)
}

func write(out *bytes.Buffer, texts ...string) {
	for _, text := range texts {
		out.WriteString(text)
	}
}

func list(bucket string, query url.Values, out *bytes.Buffer) {
	prefix, most := bucket+query.Get("prefix"), 1000
	if n, err := strconv.Atoi(query.Get("max-keys")); err == nil && n < most {
		most = n
	}
	from := prefix
	for _, name := range []string{"start-after", "marker", "continuation-token"} {
		if after := bucket + query.Get(name) + "\x00"; query.Get(name) != "" && after > from {
			from = after
		}
	}
	var directories bytes.Buffer
	count, end, truncated, shallow := 0, "", false, query.Get("delimiter") != ""
	out.WriteString("<ListBucketResult>")
	for from != "" {
		start := from
		from = ""
		objects.each(start, func(o *object) bool {
			if !strings.HasPrefix(o.key, prefix) {
				return false
			}
			if truncated = count == most; truncated {
				return false
			}
			count++
			if slash := strings.IndexByte(o.key[len(prefix):], '/'); shallow && slash >= 0 {
				directory := o.key[:len(prefix)+slash+1]
				write(&directories, "<CommonPrefixes><Prefix>", directory[len(bucket):], "</Prefix></CommonPrefixes>")
				end, from = directory+last, directory+last
				return false
			}
			end = o.key
			write(out, "<Contents><Key>", o.key[len(bucket):], "</Key><LastModified>", o.modified,
				"</LastModified><ETag>&quot;d41d8cd98f00b204e9800998ecf8427e&quot;</ETag><Size>", strconv.FormatInt(o.size, 10),
				"</Size><StorageClass>STANDARD</StorageClass></Contents>")
			return true
		})
	}
	out.Write(directories.Bytes())
	if truncated {
		fmt.Fprintf(out, "<NextContinuationToken>%s</NextContinuationToken><NextMarker>%[1]s</NextMarker>", end[len(bucket):])
	}
	fmt.Fprintf(out, "<KeyCount>%d</KeyCount><IsTruncated>%v</IsTruncated></ListBucketResult>", count, truncated)
}

func refuse(out *bytes.Buffer, code int, name string) int {
	fmt.Fprintf(out, "<Error><Code>%s</Code></Error>", name)
	return code
}

func create(r *http.Request, key string, parts [][]byte, out *bytes.Buffer, result string) int {
	if r.Header.Get("If-None-Match") == "*" && objects.get(key) != nil {
		return refuse(out, 412, "PreconditionFailed")
	}
	o := &object{key: key, parts: parts, modified: now()}
	for _, part := range parts {
		o.size += int64(len(part))
	}
	objects.put(o)
	if result != "" {
		fmt.Fprintf(out, "<%s><ETag>e</ETag></%[1]s>", result)
	}
	return 200
}

func writeAtMost(out *bytes.Buffer, data []byte, most int64) int64 {
	if int64(len(data)) > most {
		data = data[:most]
	}
	out.Write(data)
	return int64(len(data))
}

func read(r *http.Request, o *object, header http.Header, out *bytes.Buffer) int {
	code, from, to := 200, int64(0), o.size-1
	if n, _ := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &from, &to); n > 0 && o.size > 0 {
		if code = 206; to >= o.size {
			to = o.size - 1
		}
		header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, to, o.size))
	}
	modified, _ := time.Parse(listTime, o.modified)
	header.Set("Last-Modified", modified.Format(http.TimeFormat))
	if r.Method == "HEAD" {
		header.Set("Content-Length", strconv.FormatInt(to+1-from, 10))
		return code
	}
	left := to + 1 - from
	for _, part := range o.parts {
		if size := int64(len(part)); from < size {
			left -= writeAtMost(out, part[from:], left)
			from = 0
		} else {
			from -= size
		}
	}
	for left > 0 {
		left -= writeAtMost(out, filler, left)
	}
	return code
}

// execute returns the kind of the request and the status code.
func execute(r *http.Request, body []byte, header http.Header, out *bytes.Buffer) (string, int) {
	bucket, name, _ := strings.Cut(r.URL.Path[1:], "/")
	key, query := bucket+"/"+name, r.URL.Query()
	switch {
	case query.Has("uploads") && r.Method == "POST":
		uploads[key] = map[int][]byte{}
		out.WriteString("<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>")
		return "PUT", 200
	case query.Has("partNumber"):
		number, _ := strconv.Atoi(query.Get("partNumber"))
		uploads[key][number] = body
		return "PUT", 200
	case query.Has("uploadId") && r.Method == "POST":
		var parts [][]byte
		for number := 1; uploads[key][number] != nil; number++ {
			parts = append(parts, uploads[key][number])
		}
		delete(uploads, key)
		return "PUT", create(r, key, parts, out, "CompleteMultipartUploadResult")
	case query.Has("delete"):
		out.WriteString("<DeleteResult>")
		quiet := bytes.Contains(body, []byte("<Quiet>true"))
		for _, match := range keyTag.FindAllSubmatch(body, -1) {
			if objects.remove(bucket + "/" + string(match[1])); !quiet {
				write(out, "<Deleted><Key>", string(match[1]), "</Key></Deleted>")
			}
		}
		out.WriteString("</DeleteResult>")
		return "DELETE", 200
	case r.Method == "PUT" && r.Header.Get("x-amz-copy-source") != "":
		source, _ := url.PathUnescape(strings.TrimPrefix(r.Header.Get("x-amz-copy-source"), "/"))
		if o := objects.get(source); o != nil {
			code := create(r, key, o.parts, out, "CopyObjectResult")
			if code == 200 {
				objects.get(key).size = o.size
			}
			return "COPY", code
		}
		return "COPY", refuse(out, 404, "NoSuchKey")
	case r.Method == "PUT":
		return "PUT", create(r, key, [][]byte{body}, out, "")
	case r.Method == "DELETE":
		objects.remove(key)
		return "DELETE", 204
	case name == "":
		list(key, query, out)
		return "LIST", 200
	}
	if o := objects.get(key); o != nil {
		return r.Method, read(r, o, header, out)
	}
	return r.Method, refuse(out, 404, "NoSuchKey")
}

func serve(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/_") {
		control(w, r)
		return
	}
	var body []byte
	var err error
	if r.ContentLength >= 0 {
		body = make([]byte, r.ContentLength)
		_, err = io.ReadFull(r.Body, body)
	} else {
		body, err = io.ReadAll(r.Body)
	}
	// S3 stores nothing if the client is killed during an upload.
	if err != nil {
		http.Error(w, "IncompleteBody", http.StatusBadRequest)
		return
	}
	out := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(out)
	out.Reset()
	w.Header().Set("ETag", `"e"`)
	lock.Lock()
	var kind string
	var code int
	if rand.Intn(100) < errors {
		kind, code = "FAILED", refuse(out, 500+3*rand.Intn(2), "InternalError")
	} else {
		kind, code = execute(r, body, w.Header(), out)
	}
	requests[kind]++
	received += len(body)
	bucket, _, _ := strings.Cut(r.URL.Path[1:], "/")
	buckets[bucket]++
	delay := latency
	lock.Unlock()
	time.Sleep(delay)
	if w.Header().Get("Content-Length") == "" {
		w.Header().Set("Content-Length", strconv.Itoa(out.Len()))
	}
	w.WriteHeader(code)
	w.Write(out.Bytes())
}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	go http.Serve(listener, http.HandlerFunc(serve))
	io.Copy(io.Discard, os.Stdin)
}
