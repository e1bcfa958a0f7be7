package admin

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
)

// Placement shows which nodes carry a room and its breakout rooms.
type Placement struct {
	Nodes      []RoomNode   `json:"nodes,omitempty"`
	Relays     []Relay      `json:"relays,omitempty"`
	Traffic    []Traffic    `json:"traffic,omitempty"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// RoomNode is a node that owns a room, has clients in it, or relays its media.
type RoomNode struct {
	Name    string `json:"name"`
	Owner   bool   `json:"owner"`
	Clients int    `json:"clients"`
}

// Relay is the media of a room that one node sends to another.
type Relay struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Tracks int    `json:"tracks"`
	Bytes  uint64 `json:"bytes"` // of the current tracks; poll twice to compute a rate
}

// Connection describes a participant's connection. It is empty if the participant's node has not responded.
type Connection struct {
	Node      string  `json:"node,omitempty"`
	Loss      *Loss   `json:"loss_percent,omitempty"` // nil without a media connection
	RoundTrip float64 `json:"round_trip_ms,omitempty"`
	Unreached bool    `json:"unreached,omitempty"` // the media connection could not be established
}

// RoomShare is one node's part in some rooms.
type RoomShare struct {
	Clients []ClientSession `json:"clients"`
	Media   Media           `json:"media"`
	Relays  []Relay         `json:"relays"` // without From
}

// ClientSession is a client's session on a node.
type ClientSession struct {
	Participant string `json:"participant"`
	MediaOnly   bool   `json:"media_only,omitempty"` // the client's signalling is on another node
}

func (d *Dialect) reportRoomShare(_ context.Context, rooms []bridge.RoomID) (RoomShare, error) {
	if d.cfg.RoomShare == nil {
		return RoomShare{}, nil
	}
	return d.cfg.RoomShare(rooms), nil
}

// addPlacement adds what the nodes report about a room and its participants.
func (d *Dialect) addPlacement(ctx context.Context, view *Room, room bridge.Info) {
	rooms := []bridge.RoomID{room.ID}
	if room.Breakouts.IsOpen() {
		for _, g := range room.Breakouts.Groups {
			rooms = append(rooms, g.Room)
		}
	}
	shares, missing := d.views.roomShare.survey(ctx, rooms)
	view.Placement = placementOf(shares, cmp.Or(view.Node, d.cfg.NodeName))
	view.Unanswered = missing
	connections := connectionsOf(shares)
	for _, list := range [][]Participant{view.Participants, view.Hidden} {
		for i, p := range list {
			list[i].Connection = connections[p.ID]
		}
	}
}

func placementOf(shares []NodeResponse[RoomShare], owner string) (p Placement) {
	clients := map[string]int{owner: 0}
	for _, share := range shares {
		p.Traffic = append(p.Traffic, share.Data.Media.Traffic...)
		if n := len(share.Data.Clients); n > 0 {
			clients[share.Name] += n
		}
		for _, relay := range share.Data.Relays {
			relay.From = share.Name
			p.Relays = append(p.Relays, relay)
			clients[relay.From] += 0 // a recorder's node has no clients
			clients[relay.To] += 0
		}
	}
	for name, n := range clients {
		p.Nodes = append(p.Nodes, RoomNode{Name: name, Owner: name == owner, Clients: n})
	}
	slices.SortFunc(p.Nodes, func(a, b RoomNode) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(p.Relays, func(a, b Relay) int { return cmp.Compare(a.From, b.From) })
	return p
}

// connectionsOf returns the connections by participant. Of two nodes, it names the one with the participant's media.
func connectionsOf(shares []NodeResponse[RoomShare]) map[string]Connection {
	all := map[string]Connection{}
	for _, share := range shares {
		media := share.Data.Media
		for _, client := range share.Data.Clients {
			id := client.Participant
			if _, seen := all[id]; seen && !client.MediaOnly {
				continue
			}
			c := Connection{Node: share.Name, RoundTrip: media.RoundTrips[id], Unreached: slices.Contains(media.Unreached, id)}
			if loss, measured := media.Loss[id]; measured {
				c.Loss = &loss
			}
			all[id] = c
		}
	}
	return all
}
