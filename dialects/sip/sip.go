// Package sip lets telephones join rooms through SIP trunks (RFC 3261). Unlike the other dialects it has listeners of
// its own, and it never places a call. README.md describes its goroutines.
package sip

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"
	"golang.org/x/sync/errgroup"

	"dragoman/bridge"
	"dragoman/bridge/udpsource"
	"dragoman/dialects"
	"dragoman/dialects/sip/locate"
)

// Name is the name of the dialect.
const Name = "sip"

const entryRoomPrefix = Name + "*"

// Config holds the settings of a Server. config.SIP documents those that an operator chooses.
type Config struct {
	// The sockets, of which any may be nil. TLS is a TCP listener. The server closes them.
	UDP       *net.UDPConn
	TCP, TLS  net.Listener
	TLSConfig *tls.Config // required with TLS; its RootCAs verify the trunks
	TLSName   string

	// Locate finds the servers of a host, as locate.Resolver.Locate does. nil: only IP addresses are usable.
	Locate func(ctx context.Context, host string, port uint16, transport string) ([]locate.Target, error)
	// Dial opens a TCP connection, as the function Dial does. nil: the server opens no connections.
	Dial func(ctx context.Context, from netip.Addr, to netip.AddrPort) (net.Conn, error)

	// Address returns the address under which a trunk reaches this node.
	Address func(trunk netip.Addr) netip.Addr
	// Advertises reports whether a local address replaces Address for the calls that arrive at it. It may be nil.
	Advertises func(local netip.Addr) bool
	// Draining reports whether the node refuses new calls.
	Draining func() bool
	// InRuleScope reports whether dispatch rules may send callers to an existing room. Nil allows all rooms.
	InRuleScope func(bridge.Info) bool
	// CheckGrant returns Forbidden for a grant whose API key was revoked or removed. It may be nil.
	CheckGrant func(context.Context, bridge.Grant) error
	// OnRefusal receives the refusals that are logged as warnings. It may be nil.
	OnRefusal func(remote netip.Addr, reason string)

	RTPAddress          netip.Addr // of the RTP sockets; invalid: all interfaces
	FirstPort, LastPort uint16
	Trunks              []Trunk
	Prompts             string
	StartMuted          bool
	ShowNumbers         bool
	MaxCalls            int
	MaxDuration         time.Duration
	RTPTimeout          time.Duration
}

// Trunk is a source of calls. It must have Networks, a Username or both.
type Trunk struct {
	Name          string
	Networks      []netip.Prefix
	Media         []netip.Prefix // empty: Networks, or else the address that sent the INVITE
	Username      string
	Password      bridge.Secret
	RequireSRTP   bool
	SharedNumbers []string
	Register      Registration
}

// Stats holds the metrics of a Server.
type Stats struct {
	Calls, Registered                                     int64
	Answered, Joined, Forbidden, Limited, WrongPINs, Junk uint64
}

type counters struct {
	calls, registered, connections                        atomic.Int64
	answered, joined, forbidden, limited, wrongPINs, junk atomic.Uint64
}

// Server answers calls.
type Server struct {
	cfg       Config
	env       dialects.Env
	prompts   map[string][]byte
	parser    *sip.Parser
	entryRoom bridge.RoomID // holds the calls that have not joined a meeting yet
	nonceKey  []byte        // differs between nodes, because each knows only its own used nonces
	routes    atomic.Pointer[routeTable]
	count     counters
	strangers strangers
	refusals  refusalLimiter
	udp       *udpsource.Conn // nil without Config.UDP
	streams   streamSet
	sockets   context.Context // ends after the last call

	inbox    chan message // to the dispatcher
	pending  chan message // to the admitter
	admitted chan *call   // to the dispatcher
	ended    chan string  // to the dispatcher: the key of a mailbox

	stop  context.CancelFunc
	group errgroup.Group
}

// queueSize is the capacity of the queues between the readers, the dispatcher and the admitter.
const queueSize = 256

// Start serves the sockets of cfg until Close. Of env it uses Host, Gate, Store, IDs, Catalog and Log.
func Start(cfg Config, env dialects.Env) (*Server, error) {
	s := &Server{
		cfg: cfg, env: env, parser: sip.NewParser(), entryRoom: bridge.RoomID(entryRoomPrefix + rand.Text()), nonceKey: []byte(rand.Text()),
		inbox: make(chan message, queueSize), pending: make(chan message, queueSize), admitted: make(chan *call), ended: make(chan string),
	}
	s.parser.MaxMessageLength = maxMessage
	var err error
	if s.prompts, err = LoadPrompts(env.Catalog.Default(), cfg.Prompts); err != nil {
		s.closeSockets()
		return nil, fmt.Errorf("sip.prompts: %w", err)
	}
	// The sockets stay open until the calls have sent their BYE.
	calls, stop := context.WithCancel(context.Background())
	sockets, closeSockets := context.WithCancel(context.Background())
	s.stop, s.sockets = stop, sockets
	if cfg.UDP != nil {
		s.udp = udpsource.New(cfg.UDP)
	}
	s.routes.Store(&routeTable{trunks: s.configuredTrunks()})
	d := newDispatcher(s)
	for _, t := range cfg.Trunks {
		if t.Register.Server != "" {
			r := newRegistrar(s, t)
			d.open(r.key(), r.mailbox, func() { r.run(calls) })
		}
	}
	s.spawn(func() {
		d.run(calls)
		closeSockets()
		s.closeSockets()
	})
	s.spawn(func() { s.runAdmitter(sockets) })
	s.startReaders(sockets)
	return s, nil
}

// spawn runs a goroutine for which Close waits.
func (s *Server) spawn(f func()) {
	s.group.Go(func() error {
		f()
		return nil
	})
}

// Close hangs up all calls, and returns when all goroutines have ended.
func (s *Server) Close() error {
	s.stop()
	return s.group.Wait()
}

// Stats returns the current counters.
func (s *Server) Stats() Stats {
	n := &s.count
	return Stats{
		Calls: n.calls.Load(), Registered: n.registered.Load(), Answered: n.answered.Load(), Joined: n.joined.Load(),
		Forbidden: n.forbidden.Load(), Limited: n.limited.Load(), WrongPINs: n.wrongPINs.Load(), Junk: n.junk.Load(),
	}
}
