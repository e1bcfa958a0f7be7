package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A listeningSocket is a row of /proc/net/tcp; see proc_net(5).
type listeningSocket struct{ uid, inode string }

// listSockets returns the sockets that listen on a TCP port in the network of this process.
func listSockets(root string, port uint64) (sockets []listeningSocket) {
	for _, table := range []string{"tcp", "tcp6"} {
		data, _ := os.ReadFile(filepath.Join(root, "proc/self/net", table)) // a host may lack IPv6
		for line := range strings.Lines(string(data)) {
			const local, state, uid, inode, listening = 1, 3, 7, 9, "0A"
			if f := strings.Fields(line); len(f) > inode && f[state] == listening && strings.HasSuffix(f[local], fmt.Sprintf(":%04X", port)) {
				sockets = append(sockets, listeningSocket{f[uid], f[inode]})
			}
		}
	}
	return sockets
}

// isContainerPort reports whether a process of this container listens on a TCP port. In the host's network, another
// node may have that port.
func isContainerPort(root string, port uint64) bool {
	sockets := listSockets(root, port)
	descriptors, _ := filepath.Glob(filepath.Join(root, "proc/[0-9]*/fd/*")) // fails only for an invalid pattern
	return slices.ContainsFunc(descriptors, func(name string) bool {
		target, _ := os.Readlink(name) // it may have been closed
		return slices.ContainsFunc(sockets, func(s listeningSocket) bool { return target == "socket:["+s.inode+"]" })
	})
}

// isServicePort reports whether a TCP port belongs to a user whose only node is that of dragoman.service. It compares
// users, because only root can list the descriptors of a process with capabilities.
func isServicePort(root string, port uint64) bool {
	sockets := listSockets(root, port)
	return len(sockets) > 0 && !slices.ContainsFunc(sockets, func(s listeningSocket) bool { return !runsOnlyService(root, s.uid) })
}

// runsOnlyService reports whether a user runs the node of dragoman.service, and no other node.
func runsOnlyService(root, uid string) (runsService bool) {
	processes, _ := filepath.Glob(filepath.Join(root, "proc/[0-9]*")) // fails only for an invalid pattern
	for _, dir := range processes {
		read := func(name string) string {
			data, _ := os.ReadFile(filepath.Join(dir, name)) // the process may have ended
			return string(data)
		}
		args := strings.Split(read("cmdline"), "\x00")
		isNode := slices.Contains(args, "serve") || slices.Contains(args, "demo")
		if !isNode || !strings.Contains(read("status"), "\nUid:\t"+uid+"\t") {
			continue
		}
		if !strings.Contains(read("cgroup"), ".slice/dragoman.service\n") {
			return false
		}
		runsService = true
	}
	return runsService
}
