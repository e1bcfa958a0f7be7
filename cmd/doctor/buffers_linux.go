package doctor

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	enoughBuffer = 2 << 20 // UDP socket buffer, in bytes
	sysctlFile   = "/etc/sysctl.d/90-dragoman.conf"
)

// checkBuffers checks the kernel's limits of UDP socket buffers. A socket keeps the size that it got when it was
// opened, so the check also reads the media socket of a running node.
func checkBuffers(_ context.Context, c *checkup) (found []Finding) {
	const what = "udp buffer"
	var inUse [2]int
	if _, port, err := net.SplitHostPort(c.cfg.Media.UDP); err == nil && c.running {
		inUse = readSocketBuffers(port)
	}
	for i, key := range []string{"net.core.rmem_max", "net.core.wmem_max"} {
		data, err := os.ReadFile(c.kernel + "/" + strings.ReplaceAll(key, ".", "/"))
		limit, bad := strconv.Atoi(strings.TrimSpace(string(data)))
		if err != nil || bad != nil {
			continue // not exposed in this container
		}
		f := Finding{what, "ok", fmt.Sprintf("%s is %d", key, limit), ""}
		switch {
		case limit < enoughBuffer:
			f.Grade, f.Advice = "warn", "bursts of video may be lost: "+raiseAdvice(key, c.unit != nil)
		case inUse[i] > 0 && inUse[i] < enoughBuffer:
			f.Grade, f.Advice = "warn", "restart the node"
			f.Text += fmt.Sprintf(", but the running node got only %d bytes when it started", inUse[i])
		}
		found = append(found, f)
	}
	return found
}

// raiseAdvice returns the steps that raise a limit for the node, also after a reboot.
func raiseAdvice(key string, isService bool) string {
	store := fmt.Sprintf("echo %s=%d >> %s", key, enoughBuffer, sysctlFile)
	if isService {
		return store + " && systemctl restart systemd-sysctl && systemctl restart dragoman"
	}
	return fmt.Sprintf("on the host, run \"%s && sysctl -p %s\", and restart the node", store, sysctlFile)
}

// The layout of the messages of sock_diag(7).
const (
	diagRequestSize = 56 // struct inet_diag_req_v2
	diagReplySize   = 72 // struct inet_diag_msg, which is followed by attributes
	diagMemoryInfo  = 7  // INET_DIAG_SKMEMINFO
)

// readSocketBuffers returns the sizes of the receive and the send buffer of a UDP socket on a port, in the unit of the
// kernel's limits. They are 0 if the kernel does not report them.
func readSocketBuffers(port string) (sizes [2]int) {
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		for _, socket := range listUDPSockets(family) {
			if len(socket) < diagReplySize || strconv.Itoa(int(binary.BigEndian.Uint16(socket[4:]))) != port {
				continue
			}
			if info := findAttribute(socket[diagReplySize:], diagMemoryInfo); len(info) >= 4*unix.SK_MEMINFO_SNDBUF+4 {
				// The kernel doubles the size that a program sets.
				sizes[0] = int(binary.NativeEndian.Uint32(info[4*unix.SK_MEMINFO_RCVBUF:])) / 2
				sizes[1] = int(binary.NativeEndian.Uint32(info[4*unix.SK_MEMINFO_SNDBUF:])) / 2
				return sizes
			}
		}
	}
	return sizes
}

// listUDPSockets returns the kernel's description of each unconnected UDP socket of an address family.
func listUDPSockets(family byte) (sockets [][]byte) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil
	}
	defer unix.Close(fd) //nolint:errcheck // nothing is lost
	request := make([]byte, unix.NLMSG_HDRLEN+diagRequestSize)
	binary.NativeEndian.PutUint32(request, uint32(len(request)))
	binary.NativeEndian.PutUint16(request[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(request[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	copy(request[unix.NLMSG_HDRLEN:], []byte{family, unix.IPPROTO_UDP, 1 << (diagMemoryInfo - 1)})
	binary.NativeEndian.PutUint32(request[unix.NLMSG_HDRLEN+4:], 1<<unix.BPF_TCP_CLOSE)
	if _, err := unix.Write(fd, request); err != nil {
		return nil
	}
	for {
		reply := make([]byte, 32<<10)
		n, err := unix.Read(fd, reply)
		if err != nil {
			return sockets
		}
		messages, err := syscall.ParseNetlinkMessage(reply[:n])
		if err != nil || len(messages) == 0 {
			return sockets
		}
		for _, m := range messages {
			if m.Header.Type != unix.SOCK_DIAG_BY_FAMILY { // the end of the list, or an error
				return sockets
			}
			sockets = append(sockets, m.Data)
		}
	}
}

// findAttribute returns the value of a netlink attribute, or nil.
func findAttribute(list []byte, kind uint16) []byte {
	for len(list) >= unix.SizeofRtAttr {
		size := int(binary.NativeEndian.Uint16(list))
		if size < unix.SizeofRtAttr || size > len(list) {
			break
		}
		if binary.NativeEndian.Uint16(list[2:]) == kind {
			return list[unix.SizeofRtAttr:size]
		}
		list = list[min(len(list), (size+3)&^3):]
	}
	return nil
}
