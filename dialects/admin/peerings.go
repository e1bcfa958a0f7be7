package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// Peerings is this node's federation with LiveKit servers.
type Peerings interface {
	// Servers returns the names of the configured servers.
	Servers() []string
	// Local returns this node's peerings.
	Local() []Peering
	// All returns the peerings of all nodes of the cluster, and names the nodes that have not responded.
	All(ctx context.Context) ([]Peering, []Unanswered)
	// Peer federates a local room with the room theirs on a server. If theirs is empty, livekit[].room determines
	// the name. It returns NotFound for an unknown room or server.
	Peer(ctx context.Context, room bridge.RoomID, server, theirs string) error
	// Unpeer ends a room's federation with a server.
	Unpeer(ctx context.Context, room bridge.RoomID, server string) error
}

// Peering is one node's part in the federation of a local room with a LiveKit room.
type Peering struct {
	Room    string    `json:"room"`
	Server  string    `json:"server"`         // livekit[].name
	Theirs  string    `json:"theirs"`         // name of the LiveKit room
	Origin  string    `json:"origin"`         // source of the peering: rule, home or admin
	Node    string    `json:"node,omitempty"` // the reporting node, in a cluster
	Roster  bool      `json:"roster"`         // this node imports the LiveKit participants
	State   string    `json:"state"`          // waiting, connecting, up, failed
	Since   time.Time `json:"since,omitzero"` // time of the last state change; absent if there was none
	Error   string    `json:"error,omitempty"`
	In      int       `json:"in"`      // LiveKit participants imported by this node
	Out     int       `json:"out"`     // participants on this node that should be exported
	Puppets int       `json:"puppets"` // LiveKit connections of exported participants
	Views   int       `json:"views"`   // layers that this node receives from LiveKit
	// Media bytes since the peering started on this node. Poll twice to compute a rate.
	BytesIn  uint64 `json:"bytes_in"`
	BytesOut uint64 `json:"bytes_out"`
	// The fraction of the packets that were lost in the last seconds.
	LossIn  float64 `json:"loss_in,omitempty"`
	LossOut float64 `json:"loss_out,omitempty"`
	// The node's budget for all media from and to the server, in bit/s; absent unless it limits the video.
	BudgetIn  int `json:"budget_in,omitempty"`
	BudgetOut int `json:"budget_out,omitempty"`
}

func (p Peering) key() peeringKey { return peeringKey{p.Room, p.Server, p.Node} }

// sortPeerings sorts peerings by room, server and node.
func sortPeerings(all []Peering) []Peering {
	slices.SortFunc(all, func(a, b Peering) int {
		return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Server, b.Server), cmp.Compare(a.Node, b.Node))
	})
	return all
}

// PeeringList is the response to GET /api/v1/peerings.
type PeeringList struct {
	Peerings   []Peering    `json:"peerings"`
	Servers    []string     `json:"servers"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// peerings lists the LiveKit servers and peerings. Without federation both lists are empty.
func (d *Dialect) peerings(w http.ResponseWriter, r *http.Request) error {
	list := PeeringList{Servers: []string{}, Peerings: []Peering{}}
	if d.cfg.Peerings != nil {
		all, missing := d.cfg.Peerings.All(r.Context())
		list = PeeringList{append(list.Peerings, all...), append(list.Servers, d.cfg.Peerings.Servers()...), missing}
	}
	mask := d.newNameMask(r)
	for i, p := range list.Peerings {
		list.Peerings[i] = mask.applyToPeering(p)
	}
	sortPeerings(list.Peerings)
	writeJSON(w, http.StatusOK, list)
	return nil
}

// Peer is the request to federate a room with a room on a LiveKit server. If Theirs is empty, livekit[].room
// determines the remote room's name.
type Peer struct {
	Server string `json:"server"`
	Theirs string `json:"theirs,omitempty"`
}

// ErrNoFederation returns the error for a node without a LiveKit server.
func ErrNoFederation() error {
	return bridge.Errorf(bridge.NotSupported, "no LiveKit server is configured: add one to the configuration key livekit")
}

func (d *Dialect) peer(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	var in Peer
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	switch {
	case d.cfg.Peerings == nil:
		return ErrNoFederation()
	case in.Server == "":
		return bridge.Errorf(bridge.BadRequest, "server is missing: give the name of a configured LiveKit server")
	}
	if err := d.cfg.Peerings.Peer(r.Context(), id, in.Server, in.Theirs); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (d *Dialect) unpeer(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	if d.cfg.Peerings == nil {
		return ErrNoFederation()
	}
	if err := d.cfg.Peerings.Unpeer(r.Context(), id, r.PathValue("server")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// checkHome checks that a room's home names a configured server.
func (d *Dialect) checkHome(home string) error {
	server, theirs, named := strings.Cut(home, "/")
	var servers []string
	if d.cfg.Peerings != nil {
		servers = d.cfg.Peerings.Servers()
	}
	switch {
	case home == "":
	case !slices.Contains(servers, server):
		return bridge.Errorf(bridge.BadRequest, "home: %q is not the name of a LiveKit server in the configuration", server)
	case named && theirs == "":
		return bridge.Errorf(bridge.BadRequest, "home has no room name after the /: add one, or remove the / to use livekit[].room")
	}
	return nil
}

type peeringKey struct{ room, server, node string }

// reportPeerings emits an event for each of this node's peerings that is new, has ended, or has changed its state,
// error or remote room. Changed counters produce no event; clients poll for them.
func (s *stream) reportPeerings() error {
	if s.dialect.cfg.Peerings == nil {
		return nil
	}
	now := map[peeringKey]Peering{}
	for _, p := range sortPeerings(s.dialect.cfg.Peerings.Local()) {
		if s.only != "" && p.Room != string(s.only) {
			continue
		}
		now[p.key()] = p
		was, ok := s.peerings[p.key()]
		unchanged := was.State == p.State && was.Error == p.Error && was.Theirs == p.Theirs
		if ok && unchanged {
			continue
		}
		if err := s.send(streamEvent{Kind: "peering", Room: p.Room, Peering: &p}); err != nil {
			return err
		}
	}
	for key, was := range s.peerings {
		if _, still := now[key]; still {
			continue
		}
		if err := s.send(streamEvent{Kind: "unpeered", Room: was.Room, Peering: &was}); err != nil {
			return err
		}
	}
	s.peerings = now
	return nil
}
