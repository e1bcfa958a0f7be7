package admin

import (
	"net/http"

	"dragoman/bridge"
)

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
