// Package turn is a TURN server (RFC 8656) for clients behind firewalls that allow only one port. It relays only
// to this node's media port and drops packets for any other destination.
//
// Credentials are time-limited and not stored, as in the TURN REST API: the user name contains the expiry time for
// new allocations, and the password is its HMAC. The relay sockets are local, so only the listening ports need to
// be reachable.
package turn

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/logging"
	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
	"golang.org/x/time/rate"

	"dragoman/bridge"
	"dragoman/bridge/udpsource"
	"dragoman/media/handoff"
	"dragoman/media/port"
)

// Config configures a Server. Zero fields select defaults.
type Config struct {
	UDP string      // listen address for UDP; empty: disabled
	TLS string      // listen address for TLS; empty: disabled
	TCP string      // listen address for plain TCP; empty: disabled
	Key *tls.Config // for TLS

	Shared bool // accept connections from ServeConn

	// Media maps each advertised media address to its local address.
	Media map[netip.AddrPort]netip.AddrPort

	Secret      bridge.Secret // HMAC key for credentials; empty: random
	Life        time.Duration // lifetime of credentials; default 12 h
	Allocations int           // limit on concurrent allocations; default 4096
	PerUser     int           // limit on allocations per credential; default 16
	Log         *slog.Logger  // nil: none
}

const (
	realm        = "dragoman"
	socketBuffer = 4 << 20 // bytes; the media port sends a frame to all clients without waiting
)

// Server is a running server.
type Server struct {
	cfg    Config
	media  atomic.Pointer[mediaMaps]
	server *turn.Server
	udp    net.Addr // nil: none
	tls    net.Addr
	tcp    net.Addr
	socket udpListener
	users  quota
	counts counts

	allocated sync.Map // of *relay, by netip.AddrPort

	shared  *handoff.Listener
	conns   sync.Map // of *streamConn, by connKey
	perUser atomic.Int64
	warning rate.Sometimes
}

type counts struct {
	allocations, refused, strangers atomic.Int64
	dropped                         atomic.Uint64
}

// Stats holds a server's counters.
type Stats struct {
	Open        int64 // current allocations
	Allocations int64 // allocations created in total
	Refused     int64 // requests refused for a malformed or expired user name, or at an allocation limit
	Strangers   int64 // packets dropped because they were not to or from this node's media port
	Dropped     int64 // packets dropped because the queue of a client on TCP or TLS was full
}

// Start opens the listeners and starts the server. Close stops it.
func Start(cfg Config) (*Server, error) {
	cfg.Secret = cmp.Or(cfg.Secret, bridge.Secret(rand.Text()))
	cfg.Life = cmp.Or(cfg.Life, 12*time.Hour)
	cfg.Allocations = cmp.Or(cfg.Allocations, 4096)
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{cfg: cfg, users: quota{of: map[string]int{}}, warning: rate.Sometimes{Interval: 10 * time.Second}}
	s.SetPerUser(cmp.Or(cfg.PerUser, 16))
	s.media.Store(&mediaMaps{cfg.Media})
	c := turn.ServerConfig{
		Realm: realm, AuthHandler: s.auth, QuotaHandler: s.mayAllocate, LoggerFactory: silentLogger(),
		StrictAddressFamily: hasIPv4(cfg.Media), // the default of RFC 8656, 7.2; otherwise Pion uses the client's family
		EventHandler: turn.EventHandler{
			OnChannelCreated: s.addChannel, OnChannelDeleted: s.deleteChannel,
			OnAllocationCreated: func(client, local net.Addr, _, user, _ string, _ net.Addr, _ int) {
				s.counts.allocations.Add(1)
				s.users.add(user)
				s.socket.addAllocation(client)
				s.setConnDeadline(client, local, time.Time{})
			},
			OnAllocationDeleted: func(client, local net.Addr, _, user, _ string) {
				s.users.drop(user)
				s.socket.deleteAllocation(client)
				s.setConnDeadline(client, local, time.Now().Add(lingerTime))
			},
		},
	}
	err := s.listen(&c)
	if err == nil {
		s.server, err = turn.NewServer(c)
	}
	if err != nil {
		for _, p := range c.PacketConnConfigs {
			p.PacketConn.Close()
		}
		for _, l := range c.ListenerConfigs {
			l.Listener.Close()
		}
		return nil, fmt.Errorf("turn: %w", err)
	}
	return s, nil
}

// silentLogger disables Pion's log, which unauthenticated clients could otherwise fill.
func silentLogger() logging.LoggerFactory {
	f := logging.NewDefaultLoggerFactory()
	f.DefaultLogLevel = logging.LogLevelDisabled
	return f
}

func (s *Server) listen(c *turn.ServerConfig) error {
	relay := generator{s}
	if s.cfg.Shared {
		s.shared = handoff.New(&net.TCPAddr{})
		c.ListenerConfigs = append(c.ListenerConfigs, turn.ListenerConfig{Listener: s.shared, RelayAddressGenerator: relay, PermissionHandler: s.permit})
	}
	if s.cfg.UDP != "" {
		at, err := net.ResolveUDPAddr("udp", s.cfg.UDP)
		if err != nil {
			return err
		}
		p, err := net.ListenUDP("udp", at)
		if err != nil {
			return err
		}
		s.udp = p.LocalAddr()
		s.socket.Conn, s.socket.allocated = udpsource.New(p), map[netip.AddrPort]netip.Addr{}
		s.socket.batched = port.NewTunnelSocket(p, socketBuffer)
		c.PacketConnConfigs = append(c.PacketConnConfigs, turn.PacketConnConfig{PacketConn: &s.socket, RelayAddressGenerator: relay, PermissionHandler: s.permit})
	}
	for _, l := range []struct {
		at  string
		key *tls.Config
		to  *net.Addr
	}{{s.cfg.TCP, nil, &s.tcp}, {s.cfg.TLS, s.cfg.Key, &s.tls}} {
		if l.at == "" {
			continue
		}
		if l.to == &s.tls && l.key == nil {
			return errors.New("the TLS listener requires a certificate")
		}
		listener, err := net.Listen("tcp", l.at)
		if err != nil {
			return err
		}
		*l.to = listener.Addr()
		if l.key != nil {
			listener = tls.NewListener(listener, l.key)
		}
		c.ListenerConfigs = append(c.ListenerConfigs, turn.ListenerConfig{Listener: streamListener{listener, s}, RelayAddressGenerator: relay, PermissionHandler: s.permit})
	}
	return nil
}

// Addrs returns the bound addresses; nil for a disabled listener.
func (s *Server) Addrs() (udp, tcp, tls net.Addr) { return s.udp, s.tcp, s.tls }

// Stats returns the server's counters.
func (s *Server) Stats() Stats {
	return Stats{
		Open: int64(s.users.all()), Allocations: s.counts.allocations.Load(),
		Refused: s.counts.refused.Load(), Strangers: s.counts.strangers.Load(), Dropped: int64(s.counts.dropped.Load()),
	}
}

// Close closes the listeners and ends all allocations.
func (s *Server) Close() error {
	err := s.server.Close()
	var closing sync.WaitGroup // TLS waits for a client that does not read
	for _, c := range s.conns.Range {
		closing.Go(func() { _ = c.(*streamConn).Close() })
	}
	closing.Wait()
	return err
}

// SetPerUser replaces Config.PerUser. It ends no allocation.
func (s *Server) SetPerUser(limit int) { s.perUser.Store(int64(limit)) }

// Credentials returns new credentials for one client, and their lifetime.
func (s *Server) Credentials(now time.Time) (user string, password bridge.Secret, life time.Duration) {
	user = strconv.FormatInt(now.Add(s.cfg.Life).Unix(), 10) + ":" + rand.Text()[:8]
	return user, bridge.Secret(s.password(user)), s.cfg.Life
}

func (s *Server) password(user string) string {
	mac := hmac.New(sha1.New, []byte(s.cfg.Secret))
	mac.Write([]byte(user))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// auth returns the key for a user name. Expiry is checked only on Allocate, because an existing allocation must be
// refreshed and used with the same name (RFC 8656).
func (s *Server) auth(r *turn.RequestAttributes) (id string, key []byte, ok bool) {
	until, _, _ := strings.Cut(r.Username, ":")
	at, err := strconv.ParseInt(until, 10, 64)
	if err != nil || r.Method == stun.MethodAllocate && time.Now().Unix() > at {
		s.counts.refused.Add(1)
		return "", nil, false
	}
	return r.Username, turn.GenerateAuthKey(r.Username, realm, s.password(r.Username)), true
}

// permit grants permissions only for this node's media addresses. The port is checked per packet.
func (s *Server) permit(_ net.Addr, peer net.IP) bool {
	addr, _ := netip.AddrFromSlice(peer)
	if s.media.Load().hasHost(addr.Unmap()) {
		return true
	}
	s.counts.strangers.Add(1)
	return false
}

func (s *Server) mayAllocate(user, _ string, client net.Addr) bool {
	var limit string
	switch {
	case s.users.all() >= s.cfg.Allocations:
		limit = "media.turn.allocations"
	case s.users.count(user) >= int(s.perUser.Load()):
		limit = "limits.peer_connections"
	default:
		return true
	}
	total := s.counts.refused.Add(1)
	s.warning.Do(func() {
		s.cfg.Log.Warn("TURN allocation refused", "limit", limit, "remote", client.String(), "refused", total)
	})
	return false
}
