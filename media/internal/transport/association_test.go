package transport

import (
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/logging"
	"github.com/pion/transport/v5/dpipe"

	"dragoman/bridge/bridgetest/leaks"
)

func TestMain(m *testing.M) { leaks.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// path is one end of a way that may lose the last flight of a handshake once.
type path struct {
	net.Conn
	lose   atomic.Bool
	closed chan struct{}
	close  func()
}

func (p *path) Write(b []byte) (int, error) {
	if protocol.ContentType(b[0]) == protocol.ContentTypeChangeCipherSpec && p.lose.Swap(false) {
		return len(b), nil
	}
	return p.Conn.Write(b)
}

func (p *path) Close() error {
	p.close()
	return p.Conn.Close()
}

// resting returns a DTLS client and a server after their handshake, both at rest. With lose, the
// server has begun to rest before the client has its last flight.
func resting(t *testing.T, lose bool) (ends [2]*association, paths [2]*path) {
	t.Helper()
	identity, err := NewIdentity()
	must(t, err)
	tr := &Transport{cfg: Config{Identity: identity, Log: &logging.DefaultLoggerFactory{}}}
	var readers, handshakes sync.WaitGroup
	t.Cleanup(readers.Wait)
	a, b := dpipe.Pipe()
	for i, conn := range []net.Conn{a, b} {
		p := &path{Conn: conn, closed: make(chan struct{})}
		p.close = sync.OnceFunc(func() { close(p.closed) })
		p.lose.Store(lose && i == 1)
		t.Cleanup(func() { _ = p.Close() })
		end := newAssociation(p, tr.cfg.Log)
		ends[i], paths[i] = end, p
		readers.Go(func() { end.read(func([]byte) bool { return false }) })
		handshakes.Go(func() {
			_, err := end.handshake(t.Context(), func(over net.PacketConn) (*dtls.Conn, error) {
				return tr.dial(over, Remote{Fingerprint: identity.Fingerprint, DTLSClient: i == 0})
			})
			if err != nil {
				t.Error(err)
				return
			}
			if end.rest(i == 1); end.conn != nil {
				t.Errorf("end %d does not rest", i)
			}
		})
	}
	handshakes.Wait()
	return ends, paths
}

func TestLastFlightIsRepeatedAtRest(t *testing.T) {
	if _, paths := resting(t, true); paths[1].lose.Load() {
		t.Error("nothing was lost")
	}
}

// Data and a goodbye of either end wake the other one.
func TestWaking(t *testing.T) {
	for speaker := range 2 {
		ends, paths := resting(t, false)
		from, err := ends[speaker].open()
		must(t, err)
		_, err = from.Write([]byte("hello"))
		must(t, err)
		to, err := ends[1-speaker].open()
		must(t, err)
		b := make([]byte, 16)
		n, err := to.Read(b)
		if must(t, err); string(b[:n]) != "hello" {
			t.Errorf("end %d said %q", speaker, b[:n])
		}
		must(t, from.Close())
		if _, err := to.Read(b); !errors.Is(err, io.EOF) {
			t.Errorf("after the goodbye of end %d: %v", speaker, err)
		}
		<-paths[1-speaker].closed

		ends, paths = resting(t, false)
		from, err = ends[speaker].open()
		must(t, err)
		must(t, from.Close())
		<-paths[1-speaker].closed
	}
}
