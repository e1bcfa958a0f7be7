package membership

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"dragoman/bridge/udpsource"
)

// Transport carries the packets and streams of gossip.
type Transport = memberlist.Transport

// createMemberlist starts memberlist. A node that listens on all interfaces gets a wildcardTransport.
func createMemberlist(mc *memberlist.Config) (*memberlist.Memberlist, error) {
	advertised, _ := netip.ParseAddr(mc.AdvertiseAddr) // invalid if it is empty
	if mc.Transport != nil || !advertised.IsValid() || mc.BindPort == 0 || !net.ParseIP(mc.BindAddr).IsUnspecified() {
		return memberlist.Create(mc)
	}
	t, err := listenWildcard(mc.BindPort, advertised.Unmap())
	if err != nil {
		return nil, err
	}
	mc.Transport = t
	list, err := memberlist.Create(mc)
	if err != nil {
		_ = t.Shutdown() // the first error is more useful
	}
	return list, err
}

// wildcardTransport listens on all interfaces, and sends datagrams from the advertised address, to which the other
// nodes send theirs. memberlist's own transport cannot select a source address.
type wildcardTransport struct {
	tcp        net.Listener
	udp        *udpsource.Conn
	advertised netip.Addr
	packets    chan *memberlist.Packet
	streams    chan net.Conn
	stop       context.CancelFunc
	readers    sync.WaitGroup
}

const (
	receiveBuffer    = 2 << 20 // bytes, as in memberlist
	socketRetryDelay = 100 * time.Millisecond
)

func listenWildcard(port int, advertised netip.Addr) (*wildcardTransport, error) {
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{Port: port})
	if err != nil {
		return nil, err
	}
	udp, err := net.ListenUDP("udp", &net.UDPAddr{Port: port})
	if err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	_ = udp.SetReadBuffer(receiveBuffer) // gossip tolerates the losses of a smaller buffer
	ctx, stop := context.WithCancel(context.Background())
	t := &wildcardTransport{
		tcp: tcp, udp: udpsource.New(udp), advertised: advertised, stop: stop,
		packets: make(chan *memberlist.Packet), streams: make(chan net.Conn),
	}
	t.readers.Go(func() { t.readPackets(ctx) })
	t.readers.Go(func() { t.acceptStreams(ctx) })
	return t, nil
}

func (t *wildcardTransport) readPackets(ctx context.Context) {
	buf := make([]byte, 1<<16)
	for ctx.Err() == nil {
		n, from, err := t.udp.ReadFrom(buf)
		if err != nil {
			pauseAfterError(ctx)
		} else if n > 0 {
			select {
			case t.packets <- &memberlist.Packet{Buf: bytes.Clone(buf[:n]), From: from, Timestamp: time.Now()}:
			case <-ctx.Done():
			}
		}
	}
}

func (t *wildcardTransport) acceptStreams(ctx context.Context) {
	for ctx.Err() == nil {
		conn, err := t.tcp.Accept()
		if err != nil {
			pauseAfterError(ctx)
			continue
		}
		select {
		case t.streams <- conn:
		case <-ctx.Done():
			conn.Close()
		}
	}
}

func pauseAfterError(ctx context.Context) {
	select {
	case <-time.After(socketRetryDelay):
	case <-ctx.Done():
	}
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *wildcardTransport) FinalAdvertiseAddr(_ string, port int) (net.IP, int, error) {
	return t.advertised.AsSlice(), port, nil
}

// WriteTo implements memberlist.Transport.
func (t *wildcardTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		err = t.udp.Send(b, t.advertised, to)
	}
	return time.Now(), err
}

// PacketCh implements memberlist.Transport.
func (t *wildcardTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// DialTimeout implements memberlist.Transport.
func (*wildcardTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// StreamCh implements memberlist.Transport.
func (t *wildcardTransport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown implements memberlist.Transport.
func (t *wildcardTransport) Shutdown() error {
	t.stop()
	defer t.readers.Wait()
	return errors.Join(t.tcp.Close(), t.udp.Close())
}
