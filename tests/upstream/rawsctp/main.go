// Stands before agnhost on kernels without SCTP sockets. It does SCTP's handshake (RFC 9260, 5.1) on a raw IPv4 socket for
// `porter` and `connect --protocol=sctp`, so nftables and conntrack see real SCTP packets. Everything else goes to agnhost.
//
// On kernels with SCTP sockets it replaces only `porter`. That one closes without reading (test/images/agnhost/porter in Kubernetes),
// so on a single CPU the write of agnhost's own client fails with EPIPE.
package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	initChunk, initAck, cookieEcho, cookieAck = 1, 2, 10, 11
	headerLength, initLength                  = 12, 32
)

var big = binary.BigEndian

func main() {
	socket, refusal := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, syscall.IPPROTO_SCTP)
	switch {
	case slices.Contains(os.Args, "porter") && refusal == nil:
		serveByKernel(socket, servedPort())
	case slices.Contains(os.Args, "porter"):
		serve(servedPort())
	case slices.Contains(os.Args, "--protocol=sctp") && refusal != nil:
		connect()
	default:
		check(syscall.Exec("/agnhost-upstream", os.Args, os.Environ()))
	}
}

func check(err error) {
	if os.IsTimeout(err) {
		fmt.Fprintln(os.Stderr, "TIMEOUT")
		os.Exit(1)
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "OTHER:", err)
		os.Exit(1)
	}
}

func packet(from, to uint16, tag uint32, chunk byte, value []byte) []byte {
	data := big.AppendUint32(big.AppendUint16(big.AppendUint16(nil, from), to), tag)
	data = append(big.AppendUint16(append(data, 0, 0, 0, 0, chunk, 0), uint16(4+len(value))), value...)
	binary.LittleEndian.PutUint32(data[8:], crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
	return data
}

// opening returns the fixed part of INIT and INIT ACK: tag, window, one stream each way, first sequence number.
func opening(tag uint32) []byte {
	return append(big.AppendUint32(nil, tag), 0, 1, 0, 0, 0, 1, 0, 1, 0, 0, 0, 1)
}

func servedPort() int {
	port := 0
	for _, variable := range os.Environ() {
		if rest, ok := strings.CutPrefix(variable, "SERVE_SCTP_PORT_"); ok {
			port, _ = strconv.Atoi(strings.Split(rest, "=")[0])
		}
	}
	return port
}

func serveByKernel(listener, port int) {
	check(syscall.Bind(listener, &syscall.SockaddrInet4{Port: port}))
	check(syscall.Listen(listener, syscall.SOMAXCONN))
	for {
		descriptor, _, err := syscall.Accept(listener)
		check(err)
		go func(connection *os.File) {
			defer connection.Close()
			connection.Read(make([]byte, 1500))
			connection.WriteString("served")
		}(os.NewFile(uintptr(descriptor), "connection"))
	}
}

func serve(port int) {
	socket, err := net.ListenPacket("ip4:132", "")
	check(err)
	for data := make([]byte, 1500); ; {
		length, client, err := socket.ReadFrom(data)
		check(err)
		if length < headerLength+8 || int(big.Uint16(data[2:])) != port {
			continue
		}
		from, tag := big.Uint16(data), big.Uint32(data[16:]) // the cookie is the client's tag
		switch data[headerLength] {
		case initChunk:
			cookie := big.AppendUint32([]byte{0, 7, 0, 8}, tag)
			socket.WriteTo(packet(uint16(port), from, tag, initAck, append(opening(rand.Uint32()|1), cookie...)), client)
		case cookieEcho:
			socket.WriteTo(packet(uint16(port), from, tag, cookieAck, nil), client)
		}
	}
}

func connect() {
	target, err := netip.ParseAddrPort(os.Args[len(os.Args)-1])
	check(err)
	timeout, err := time.ParseDuration(strings.TrimPrefix(os.Args[2], "--timeout="))
	check(err)
	socket, err := net.DialIP("ip4:132", nil, &net.IPAddr{IP: target.Addr().AsSlice()})
	check(err)
	socket.SetDeadline(time.Now().Add(timeout))
	port, tag := uint16(10000+rand.IntN(20000)), rand.Uint32()|1
	_, err = socket.Write(packet(port, target.Port(), 0, initChunk, opening(tag)))
	check(err)
	for data := make([]byte, 1500); ; {
		length, _, err := socket.ReadFrom(data)
		check(err)
		if length < headerLength+4 || big.Uint16(data[2:]) != port || big.Uint32(data[4:]) != tag {
			continue
		}
		if data[headerLength] == cookieAck {
			return
		}
		if data[headerLength] == initAck && length >= initLength+8 {
			_, err = socket.Write(packet(port, target.Port(), big.Uint32(data[16:]), cookieEcho, data[initLength+4:length]))
			check(err)
		}
	}
}
