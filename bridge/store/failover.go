package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// This file keeps a node on one server after a failover. The former primary is writable again when it restarts, and only its
// timeline shows that a standby has replaced it.

// Failovers returns how often the connections have moved to a later timeline of the database since Open. PostgreSQL starts
// a timeline when a standby is promoted, so the latest commits may be missing then. It is 0 for SQLite.
func (db *DB) Failovers() uint64 {
	if db.connector == nil {
		return 0
	}
	return db.connector.lineage.failovers.Load()
}

// walTimeline is the position of a writable server in its database's history. The zero value means that the server does
// not reveal it.
type walTimeline struct {
	system   int64  // the system identifier, which a standby and a copy of the files share
	id       uint32 // 1 until the first promotion
	accepted int64  // Unix time of the last AcceptTimeline, or 0; it outranks id
}

func (t walTimeline) isKnown() bool { return t.id > 0 }

// precedes reports whether other is a later timeline of the same database.
func (t walTimeline) precedes(other walTimeline) bool {
	return t.isKnown() && other.isKnown() && t.system == other.system &&
		cmp.Or(cmp.Compare(t.accepted, other.accepted), cmp.Compare(t.id, other.id)) < 0
}

// String describes the timeline for an operator.
func (t walTimeline) String() string {
	switch {
	case !t.isKnown():
		return "an unknown timeline"
	case t.accepted > 0:
		return fmt.Sprintf("timeline %d of the copy accepted at %s", t.id, time.Unix(t.accepted, 0).UTC().Format(time.RFC3339))
	}
	return fmt.Sprintf("timeline %d", t.id)
}

// encode returns the form for the file and for other nodes. It is empty if no timeline can precede t.
func (t walTimeline) encode() string {
	if t.id <= 1 && t.accepted == 0 {
		return ""
	}
	return fmt.Sprintf("%d %d %d", t.system, t.id, t.accepted)
}

func parseTimeline(text string) (t walTimeline, err error) {
	if text == "" {
		return t, nil
	}
	if _, err := fmt.Sscanf(text, "%d %d %d", &t.system, &t.id, &t.accepted); err != nil {
		return walTimeline{}, fmt.Errorf("expected three numbers: %w", err)
	}
	return t, nil
}

// ErrEarlierTimeline reports that the writable server is a former primary, or an older copy of the database.
var ErrEarlierTimeline = errors.New("the database server is on an earlier timeline")

// TimelineAdvice is the operator's remedy for ErrEarlierTimeline.
const TimelineAdvice = `start the promoted server, and keep the former primary stopped until it has been rewound; ` +
	`if you have restored an older copy on purpose, run "dragoman store accept-timeline"`

// timelineError is ErrEarlierTimeline with its details.
type timelineError struct {
	found, latest walTimeline
	source        string // of latest
}

// Error implements error.
func (e timelineError) Error() string {
	return fmt.Sprintf("%v: it has %v, but %s %v; %s", ErrEarlierTimeline, e.found, e.source, e.latest, TimelineAdvice)
}

// Unwrap returns ErrEarlierTimeline.
func (timelineError) Unwrap() error { return ErrEarlierTimeline }

// maxSystems bounds lineage.latest. A node sees a second system identifier only when its database is replaced.
const maxSystems = 16

// lineage holds the latest known timelines, and closes the connections to earlier ones.
type lineage struct {
	failovers atomic.Uint64

	mu     sync.Mutex
	latest map[int64]walTimeline // by system identifier
	peers  []peerTimeline        // of the other nodes; see SetPeerTimelines
	used   walTimeline           // the latest of the database that the connections use
	conns  map[*serverConn]struct{}
}

// peerTimeline is the latest timeline that another node has seen.
type peerTimeline struct {
	walTimeline
	node string
}

// serverConn is an open connection of the pool.
type serverConn struct {
	address  string
	timeline walTimeline // when it was opened
	socket   io.Closer
	closed   atomic.Bool // by the lineage
}

// observe records the timeline of a writable server, and returns a timelineError if a later one is known.
func (l *lineage) observe(t walTimeline) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.observeLocked(t)
}

func (l *lineage) observeLocked(t walTimeline) error {
	if err := l.checkLocked(t); err != nil || !t.isKnown() || l.latest[t.system] == t {
		return err
	}
	if l.latest == nil || len(l.latest) >= maxSystems {
		l.latest = map[int64]walTimeline{l.used.system: l.used}
	}
	l.latest[t.system] = t
	l.closeLocked(func(c *serverConn) bool { return c.timeline.precedes(t) })
	if l.used.precedes(t) {
		l.used = t
		l.failovers.Add(1) // after the closing, so that a caller who sees it writes to the new server
	}
	return nil
}

func (l *lineage) checkLocked(t walTimeline) error {
	if latest := l.latest[t.system]; t.precedes(latest) {
		return timelineError{t, latest, "this host has seen"}
	}
	return l.checkPeersLocked(t)
}

func (l *lineage) checkPeersLocked(t walTimeline) error {
	for _, peer := range l.peers {
		if t.precedes(peer.walTimeline) {
			return timelineError{t, peer.walTimeline, "node " + peer.node + " has seen"}
		}
	}
	return nil
}

// add registers a connection unless its timeline is an earlier one.
func (l *lineage) add(c *serverConn) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.observeLocked(c.timeline); err != nil {
		return err
	}
	if l.conns == nil {
		l.conns = map[*serverConn]struct{}{}
	}
	l.conns[c] = struct{}{}
	if c.timeline.isKnown() {
		l.used = c.timeline
	}
	return nil
}

func (l *lineage) remove(c *serverConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// closeLocked closes sockets, so that running transactions do not commit either.
func (l *lineage) closeLocked(selects func(*serverConn) bool) {
	for c := range l.conns {
		if selects(c) {
			c.closed.Store(true)
			_ = c.socket.Close() // the connection's user gets an error
			delete(l.conns, c)
		}
	}
}

// closeAddress closes the connections to one address.
func (l *lineage) closeAddress(address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closeLocked(func(c *serverConn) bool { return c.address == address })
}

// soleAddress returns the address of the open connections, or "" unless there is exactly one. hasTimeline reports whether
// asking a server for its timeline is worthwhile.
func (l *lineage) soleAddress() (address string, hasTimeline bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if address != "" && address != c.address {
			return "", true
		}
		address, hasTimeline = c.address, hasTimeline || c.timeline.isKnown()
	}
	return address, hasTimeline || address == ""
}

func (l *lineage) current() walTimeline {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.used
}

func (l *lineage) setPeers(peers []peerTimeline) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peers = peers
	l.closeLocked(func(c *serverConn) bool { return l.checkPeersLocked(c.timeline) != nil })
}

// EncodeTimeline returns the database's latest timeline, for SetPeerTimelines on the other nodes. It has at most 43 bytes, and
// is empty before the first failover.
func (db *DB) EncodeTimeline() string {
	if db.connector == nil {
		return ""
	}
	return db.connector.lineage.current().encode()
}

// SetPeerTimelines makes the node refuse the timelines that precede those of the other nodes, by name. Each call replaces
// the previous ones, so a node that was connected to a promoted test copy has no effect after it has stopped.
func (db *DB) SetPeerTimelines(encoded map[string]string) {
	if db.connector == nil {
		return
	}
	var peers []peerTimeline
	for _, node := range slices.Sorted(maps.Keys(encoded)) {
		if t, _ := parseTimeline(encoded[node]); t.isKnown() { // a later release may use another format
			peers = append(peers, peerTimeline{t, node})
		}
	}
	db.connector.lineage.setPeers(peers)
}
