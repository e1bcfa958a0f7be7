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

	"dragoman/e2e/testkit/leaks"
)

func TestMain(m *testing.M) { leaks.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// path is one end of a pipe that can drop the final handshake flight once.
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

// resting returns a suspended DTLS client and server after their handshake. With lose, the server is suspended
// before the client gets its final flight.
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
		readers.Go(func() {
			defer end.end()
			_ = (&recordReader{path: p, handle: end.handleRecord}).readPackets(make([]byte, maxPacket))
		})
		handshakes.Go(func() {
			_, err := end.handshake(t.Context(), func(over net.PacketConn) (*dtls.Conn, error) {
				return tr.dial(over, Remote{Fingerprint: identity.Fingerprint, DTLSClient: i == 0})
			})
			if err != nil {
				t.Error(err)
				return
			}
			if end.suspend(i == 1); end.conn != nil {
				t.Errorf("end %d was not suspended", i)
			}
		})
	}
	handshakes.Wait()
	return ends, paths
}

func TestLastFlightIsRetransmittedWhileSuspended(t *testing.T) {
	if _, paths := resting(t, true); paths[1].lose.Load() {
		t.Error("the final flight was not dropped")
	}
}

// Data or close_notify from either end resumes the other.
func TestResume(t *testing.T) {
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
			t.Errorf("after close_notify from end %d: %v", speaker, err)
		}
		<-paths[1-speaker].closed

		ends, paths = resting(t, false)
		from, err = ends[speaker].open()
		must(t, err)
		must(t, from.Close())
		<-paths[1-speaker].closed
	}
}

func TestOnlyEncryptedDataBypassesICE(t *testing.T) {
	const record = "\x17\xfe\xfd\x00\x01\x00\x00\x00\x00\x00\x09\x00\x02ab"
	ends, _ := resting(t, false)
	a := ends[0]
	if a.handleData([]byte(record)) {
		t.Error("a suspended association has taken a record")
	}
	conn, err := a.openForData()
	must(t, err)
	defer conn.Close()
	for packet, want := range map[string]bool{
		record:                           true,
		record[:5]:                       false,
		record[:14]:                      false,
		record + record:                  false,
		"\x15" + record[1:]:              false,
		record[:4] + "\x00" + record[5:]: false,
	} {
		if got := a.handleData([]byte(packet)); got != want {
			t.Errorf("%q: %v, want %v", packet, got, want)
		}
	}
}
