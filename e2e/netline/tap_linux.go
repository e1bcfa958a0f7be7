package netline

import (
	"crypto/rand"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

// End names a new Ethernet device in an existing namespace of "ip netns".
type End struct{ Namespace, Device string }

// Connect creates two TAP devices that replace a veth pair until the test ends. They are up, and have no addresses. It needs root.
func Connect(t testing.TB, first, second End) *Line {
	t.Helper()
	l := start(createDevice(t, first), createDevice(t, second))
	t.Cleanup(l.stop)
	return l
}

func createDevice(t testing.TB, end End) *os.File {
	t.Helper()
	name := "dg-" + rand.Text()[:8]
	device, err := openTAP(name)
	if err != nil {
		t.Fatalf("create a TAP device, which needs root and /dev/net/tun: %v", err)
	}
	t.Cleanup(func() { device.Close() })
	out, err := exec.Command("ip", "link", "set", name, "netns", end.Namespace, "name", end.Device, "up").CombinedOutput()
	if err != nil {
		t.Fatalf("move a TAP device to %s: %v: %s", end.Namespace, err, out)
	}
	return device
}

// openTAP enables no offloads, so that the kernel passes single frames.
func openTAP(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil // Go can poll the descriptor only after TUNSETIFF
}
