package membership

import (
	"crypto/rand"
	"encoding/base32"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// Limits on a node's name and metadata, in bytes. The metadata stays below memberlist.MetaMaxSize (512).
const (
	MaxName    = 63
	maxAddress = 128
	maxVersion = 64
	maxMeta    = 512
)

// Proto is the major version of the link protocol. Nodes with another version are members, but get no link.
const Proto = link.Proto

// State indicates whether a node accepts new work.
type State uint8

// The states of a node.
const (
	Up       State = iota
	Draining       // accepts no new rooms or clients
)

// String returns the state's name.
func (s State) String() string {
	if s == Draining {
		return "draining"
	}
	return "up"
}

// Node describes a cluster member.
type Node struct {
	ID      bridge.NodeID // Name, "-" and a suffix that is new at every start
	Name    string        // as configured
	Gossip  string        // host:port for gossip
	Link    string        // host:port for links
	Media   string        // host:port for relays; may be empty
	Version string        // program version
	Proto   uint8         // see Proto; 0 if the metadata cannot be parsed
	Release uint8         // see Release; 0 if the metadata lacks it
	State   State
	Leaving bool  // the node is stopping, so its departure is no failure
	Load    uint8 // load class, from 0 (idle) to 255 (full)
	Links   uint8 // number of other nodes that the node reaches, at most 255

	Capacity Capacity
}

// View is an immutable snapshot of the cluster's members.
type View struct {
	Version uint64
	Nodes   []Node // sorted by ID; includes this node

	replaced chan struct{}
}

// Get returns a node of the view.
func (v *View) Get(id bridge.NodeID) (Node, bool) {
	i, ok := slices.BinarySearchFunc(v.Nodes, id, func(n Node, id bridge.NodeID) int {
		return strings.Compare(string(n.ID), string(id))
	})
	if !ok {
		return Node{}, false
	}
	return v.Nodes[i], true
}

// Replaced returns a channel that is closed when there is a newer view.
func (v *View) Replaced() <-chan struct{} { return v.replaced }

// bootID returns the suffix that makes a node's ID unique to each start. Without it, a restarted node would be
// mistaken for the old one for up to a minute. Later starts sort after earlier ones.
func bootID() string {
	var raw [10]byte
	var ms [8]byte
	binary.BigEndian.PutUint64(ms[:], uint64(time.Now().UnixMilli()))
	copy(raw[:6], ms[2:])
	rand.Read(raw[6:])
	return strings.ToLower(base32.HexEncoding.EncodeToString(raw[:]))
}

// NameOf returns the configured name in a node's id.
func NameOf(id bridge.NodeID) string { return link.NameOf(id) }

// CheckName checks that a node name is usable in certificates, logs and host names.
func CheckName(name string) error {
	if name == "" || len(name) > MaxName || strings.ContainsFunc(name, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' && c != '_' && c != '.'
	}) {
		return bridge.Errorf(bridge.BadRequest, "the node name must be 1 to %d letters, digits, dots, hyphens and underscores", MaxName)
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return bridge.Errorf(bridge.BadRequest, "the node name must not be an IP address, because certificates carry it as a DNS name")
	}
	return nil
}

// checkAddress checks that an address can be advertised.
func checkAddress(addr string) error {
	if len(addr) > maxAddress {
		return bridge.Errorf(bridge.BadRequest, "the address %q is longer than %d bytes", addr, maxAddress)
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return bridge.Errorf(bridge.BadRequest, "the address %q is not host:port", addr)
	}
	return nil
}
