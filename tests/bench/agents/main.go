// The lists and watches of many agents, by HTTP/1.1 or HTTP/2: agents URL DIRECTORY COUNT PROTOCOL PATH...
// It prints a line whenever all watches are open. Watches resume and retry as in moorings_core.client.informer;
// a PATH that ends in PROBE stands for an informer with `probe`. Either way each agent keeps an HTTP/1.1 connection, as for its Lease.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// A watch counts as open after this time: an expired one is answered with 200, too, and then with an error.
const settle = 250 * time.Millisecond

var (
	version             = regexp.MustCompile(`"resourceVersion":"(\d+)"`)
	open, total, rounds atomic.Int64
)

func main() {
	url, directory, paths := os.Args[1], os.Args[2], os.Args[5:]
	count, _ := strconv.Atoi(os.Args[3])
	total.Store(int64(count * len(paths)))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(directory + "/ca.crt")))
	for number := range count {
		node := fmt.Sprintf("node-%d", number)
		pair := must(tls.LoadX509KeyPair(directory+"/"+node+".crt", directory+"/"+node+".key"))
		transport := &http.Transport{
			TLSClientConfig:     &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}, CurvePreferences: []tls.CurveID{tls.X25519}},
			TLSHandshakeTimeout: 10 * time.Second, MaxIdleConnsPerHost: len(paths), DisableCompression: true,
			MaxConnsPerHost: len(paths) + 1,
		}
		go heartbeat(&http.Client{Transport: &http.Transport{TLSClientConfig: transport.TLSClientConfig.Clone()}}, url+"/api/v1/nodes/"+node)
		if os.Args[4] == "HTTP/2" {
			transport.Protocols, transport.MaxConnsPerHost = new(http.Protocols), 1
			transport.Protocols.SetHTTP2(true)
		}
		for _, path := range paths {
			go follow(&http.Client{Transport: transport}, url+strings.ReplaceAll(path, "NODE", node))
		}
	}
	select {}
}

// heartbeat asks once for each start of the server, while the watches come back, so that its handshake is measured too.
func heartbeat(client *http.Client, url string) {
	for asked := int64(-1); ; time.Sleep(250 * time.Millisecond) {
		if round := rounds.Load(); round != asked && open.Load() < total.Load() && list(client, url) != "" {
			asked = round
		}
	}
}

func follow(client *http.Client, url string) {
	url, probes := strings.CutSuffix(url, "PROBE")
	since := ""
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		reached := true
		if since == "" {
			if since = list(client, url); since != "" {
				pause = 100 * time.Millisecond
			}
		} else if probes {
			reached = list(client, url+"&limit=1") != ""
		}
		if opened := time.Now(); reached && since != "" {
			since = watch(client, url, since)
			if since == "" || time.Since(opened) > time.Second {
				pause = 100 * time.Millisecond
			}
		}
		time.Sleep(pause)
	}
}

func list(client *http.Client, url string) string {
	answer, err := client.Get(url)
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	head, _ := io.ReadAll(io.LimitReader(answer.Body, 256))
	found := version.FindSubmatch(head)
	if _, err = io.Copy(io.Discard, answer.Body); err != nil || answer.StatusCode != 200 || found == nil {
		return ""
	}
	return string(found[1])
}

// watch returns the version to resume from, "" if a list has to come first.
func watch(client *http.Client, url, since string) string {
	answer, err := client.Get(url + "&watch=true&allowWatchBookmarks=true&resourceVersion=" + since)
	if err != nil {
		return since
	}
	defer answer.Body.Close()
	if answer.StatusCode != 200 {
		return ""
	}
	counted := make(chan bool)
	timer := time.AfterFunc(settle, func() {
		if open.Add(1) == total.Load() {
			rounds.Add(1)
			fmt.Println(answer.Proto)
		}
		close(counted)
	})
	defer func() {
		if !timer.Stop() {
			<-counted
			open.Add(-1)
		}
	}()
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		found := version.FindSubmatch(lines.Bytes())
		if found == nil { // an error
			return ""
		}
		since = string(found[1])
	}
	return since
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
