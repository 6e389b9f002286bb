package server

import (
	"bufio"
	"net"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// The columns of /proc/net/tcp, and the state of a listening socket.
const (
	localColumn, stateColumn, inodeColumn = 1, 3, 9
	listeningState                        = "0A"
)

// listening is a row of that table. Its host stays in the table's hexadecimal form.
type listening struct{ host, inode string }

// hasSuccessor reports whether another socket would get the connections of ln if that were closed. If the
// kernel does not tell, it reports that there is one.
func hasSuccessor(ln net.Listener) bool {
	var own unix.Stat_t
	withSocket(ln, func(fd int) { _ = unix.Fstat(fd, &own) }) // a failure leaves no inode
	if own.Ino == 0 {
		return false
	}

	addr := ln.Addr().(*net.TCPAddr)
	var host string
	var others []listening
	for _, l := range append(listeningOn("/proc/net/tcp", addr.Port), listeningOn("/proc/net/tcp6", addr.Port)...) {
		if l.inode == strconv.FormatUint(own.Ino, 10) {
			host = l.host
		} else {
			others = append(others, l)
		}
	}

	isAny := func(host string) bool { return strings.Trim(host, "0") == "" }
	for _, other := range others {
		if other.host == host || isAny(other.host) || isAny(host) {
			return true
		}
	}
	return host == ""
}

// listeningOn reads only the listening sockets, which come first. A busy machine has very many others.
func listeningOn(table string, port int) (all []listening) {
	f, err := os.Open(table)
	if err != nil {
		return nil
	}
	defer f.Close()

	rows := bufio.NewScanner(f)
	rows.Scan() // the heading
	for rows.Scan() {
		columns := strings.Fields(rows.Text())
		if len(columns) <= inodeColumn || columns[stateColumn] != listeningState {
			break
		}

		host, digits, _ := strings.Cut(columns[localColumn], ":")
		if n, _ := strconv.ParseUint(digits, 16, 16); int(n) == port {
			all = append(all, listening{host, columns[inodeColumn]})
		}
	}
	return all
}
