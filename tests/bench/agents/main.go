// The lists and watches of many agents, by HTTP/1.1 or HTTP/2: agents URL DIRECTORY COUNT PROTOCOL PATH...
// It prints a line whenever all watches are open. Retries are timed as those of moorings_core.client.informer.
package main

import (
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

var (
	version     = regexp.MustCompile(`"resourceVersion":"(\d+)"`)
	open, total atomic.Int64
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
			MaxConnsPerHost: len(paths) + 2, // an agent keeps two for its other requests
		}
		if os.Args[4] == "HTTP/2" {
			transport.ForceAttemptHTTP2, transport.MaxConnsPerHost = true, 1
		}
		for _, path := range paths {
			go follow(&http.Client{Transport: transport}, url+strings.ReplaceAll(path, "NODE", node))
		}
	}
	select {}
}

func follow(client *http.Client, url string) {
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		if since := list(client, url); since != "" {
			pause = 100 * time.Millisecond
			watch(client, url+"&watch=true&allowWatchBookmarks=true&resourceVersion="+since)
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

func watch(client *http.Client, url string) {
	answer, err := client.Get(url)
	if err != nil {
		return
	}
	defer answer.Body.Close()
	if answer.StatusCode == 200 {
		if open.Add(1) == total.Load() {
			fmt.Println(answer.Proto)
		}
		io.Copy(io.Discard, answer.Body)
		open.Add(-1)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
