package admin

import (
	"context"
	"net/http"
	"slices"

	"dragoman/bridge"
)

// Node is a node of the cluster as the API shows it.
type Node struct {
	ID      string   `json:"id"`
	Name    string   `json:"name"`
	State   string   `json:"state"` // up, draining
	Version string   `json:"version"`
	Load    int      `json:"load"`              // from 0 (idle) to 255
	Level   string   `json:"level,omitempty"`   // open, busy, full; empty if the node does not report it
	Percent int      `json:"percent,omitempty"` // of its capacity, in steps of 10
	Gossip  string   `json:"gossip"`
	Link    string   `json:"link"`
	Self    bool     `json:"self"`    // this is the node that responded
	Answers bool     `json:"answers"` // false if the node is a member but unreachable
	Rooms   []string `json:"rooms"`   // rooms that the node owns; unlisted ones only on request

	// These are empty if the node is unreachable.
	Keys        []string     `json:"keys,omitempty"` // IDs of the cluster keys; the first one encrypts
	BrokenLinks []BrokenLink `json:"broken_links,omitempty"`
}

// BrokenLink names a cluster member to which a node has no direct link.
type BrokenLink struct {
	Node string `json:"node"`
	Via  string `json:"via,omitempty"` // the node that forwards the link; empty if the member is unreachable
}

// nodes lists the nodes of the cluster. Without a cluster the list is empty.
func (d *Dialect) nodes(w http.ResponseWriter, r *http.Request) error {
	unlisted, err := wantsUnlisted(r)
	if err != nil {
		return err
	}
	all := []Node{}
	if d.cfg.Nodes != nil {
		all = append(all, d.cfg.Nodes(r.Context())...)
	}
	mask := d.newNameMask(r)
	if unlisted && len(all) > 0 {
		rooms, where, err := d.listRunning(r.Context(), true)
		if err != nil {
			return err
		}
		mask.learn(rooms...)
		for _, room := range rooms {
			if i := slices.IndexFunc(all, func(n Node) bool { return n.Answers && n.Name == where[string(room.ID)] }); i >= 0 && room.Unlisted {
				all[i].Rooms = append(all[i].Rooms, string(room.ID))
			}
		}
	}
	for _, n := range all {
		for i, room := range n.Rooms {
			n.Rooms[i] = mask.apply(room)
		}
	}
	writeJSON(w, http.StatusOK, map[string]any{"nodes": all})
	return nil
}

// roomOwners maps each room to the name of the node that owns it.
func (d *Dialect) roomOwners(ctx context.Context) map[string]string {
	if d.cfg.Nodes == nil {
		return nil
	}
	out := map[string]string{}
	for _, n := range d.cfg.Nodes(ctx) {
		for _, room := range n.Rooms {
			out[room] = n.Name
		}
	}
	return out
}

// Drain is the request to start a drain, or to cancel it if On is false. An empty Node means the node that
// receives the request.
type Drain struct {
	Node string `json:"node,omitempty"` // name or id
	On   bool   `json:"on"`
}

func (d *Dialect) drain(w http.ResponseWriter, r *http.Request) error {
	var in Drain
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	if d.cfg.Drain == nil {
		return bridge.Errorf(bridge.NotSupported, "this node cannot be drained")
	}
	if err := d.cfg.Drain(r.Context(), in.Node, in.On); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// Reloaded lists the keys that changed in a configuration reload.
type Reloaded struct {
	Taken   []string `json:"taken"`   // applied now
	Restart []string `json:"restart"` // need a restart

	Rooms []RoomChange `json:"rooms"`
}

func (d *Dialect) reload(w http.ResponseWriter, r *http.Request) error {
	if d.cfg.Reload == nil {
		return bridge.Errorf(bridge.NotSupported, "this node cannot reload its configuration")
	}
	out, err := d.cfg.Reload(r.Context())
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

// Pending lists the keys whose configured values differ from those in effect. It contains no values.
type Pending struct {
	Invalid bool     `json:"invalid"` // the configuration cannot be loaded
	Reload  []string `json:"reload"`  // a reload applies these
	Restart []string `json:"restart"` // need a restart

	DifferingRooms []DifferingRoom `json:"differing_rooms,omitempty"`
	UnknownNodes   []string        `json:"unknown_nodes,omitempty"` // their version does not publish its configured rooms

	DifferingNodes  []DifferingNode `json:"differing_nodes,omitempty"`
	UncomparedNodes []string        `json:"uncompared_nodes,omitempty"` // they have not responded
}

// DifferingNode lists the keys that all nodes should share, but in which another node differs from this one.
type DifferingNode struct {
	Node string   `json:"node"`
	Keys []string `json:"keys"`
}

// DifferingRoom is a configured room on which the running nodes disagree.
type DifferingRoom struct {
	Room   bridge.RoomID `json:"room"`
	Nodes  []string      `json:"nodes"`  // their definition applies
	Others []string      `json:"others"` // they have another definition, or none
}

func (d *Dialect) pending(w http.ResponseWriter, r *http.Request) error {
	if d.cfg.Pending == nil {
		return bridge.Errorf(bridge.NotSupported, "this node cannot read its configuration again")
	}
	writeJSON(w, http.StatusOK, d.cfg.Pending(r.Context()))
	return nil
}
