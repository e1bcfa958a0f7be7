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

// Node is a node of the cluster as the API shows it.
type Node struct {
	ID      string   `json:"id"`
	Name    string   `json:"name"`
	State   string   `json:"state"` // up, draining, lost
	Version string   `json:"version"`
	Load    int      `json:"load"`              // from 0 (idle) to 255
	Level   string   `json:"level,omitempty"`   // open, busy, full; empty if the node does not report it
	Percent int      `json:"percent,omitempty"` // of its capacity, in steps of 10
	Gossip  string   `json:"gossip"`
	Link    string   `json:"link"`
	Self    bool     `json:"self"`    // this is the node that responded
	Answers bool     `json:"answers"` // false if the node is unreachable or lost
	Rooms   []string `json:"rooms"`   // rooms that the node owns; unlisted ones only on request

	Unanswered  string    `json:"unanswered,omitempty"`  // why Usage is missing; see Unanswered.Reason
	LastContact time.Time `json:"last_contact,omitzero"` // with a node that does not respond

	// These are empty if the node is unreachable.
	Usage       *Usage       `json:"usage,omitempty"`
	Keys        []string     `json:"keys,omitempty"` // IDs of the cluster keys; the first one encrypts
	BrokenLinks []BrokenLink `json:"broken_links,omitempty"`
}

// BrokenLink names a cluster member to which a node has no direct link.
type BrokenLink struct {
	Node string `json:"node"`
	Via  string `json:"via,omitempty"` // the node that forwards the link; empty if the member is unreachable
}

// Usage holds a node's current clients, load and traffic. The bitrates are those of media payload, in bit/s.
type Usage struct {
	Clients         int       `json:"clients"` // in meetings; see bridge.Local.Clients
	LoadPercent     int       `json:"load_percent"`
	BitrateIn       int64     `json:"bitrate_in"`
	BitrateOut      int64     `json:"bitrate_out"`
	RelayBitrateIn  int64     `json:"relay_bitrate_in"`
	RelayBitrateOut int64     `json:"relay_bitrate_out"`
	RoundTrip       float64   `json:"round_trip_ms"` // the median of the clients
	WorstLoss       Loss      `json:"worst_loss_percent"`
	DrainEnds       time.Time `json:"drain_ends,omitzero"` // when the node disconnects its remaining clients
}

// LostNodes holds the nodes that have vanished without leaving the cluster.
type LostNodes interface {
	Lost() []Node
	// Forget removes the node with a name or ID, and reports whether it was listed.
	Forget(node string) bool
}

// nodeReport is a node's part of the node list. A node that has started late does not know all lost nodes.
type nodeReport struct {
	Usage *Usage `json:"usage"`
	Lost  []Node `json:"lost"`
}

func (d *Dialect) reportUsage(context.Context, struct{}) (report nodeReport, _ error) {
	if d.cfg.Usage != nil {
		report.Usage = new(d.cfg.Usage())
	}
	if d.cfg.LostNodes != nil {
		report.Lost = d.cfg.LostNodes.Lost()
	}
	return report, nil
}

// nodes lists the nodes of the cluster, or the single node.
func (d *Dialect) nodes(w http.ResponseWriter, r *http.Request) error {
	unlisted, err := wantsUnlisted(r)
	if err != nil {
		return err
	}
	withRooms, err := readSwitch(r, "rooms", true)
	if err != nil {
		return err
	}
	listed := make(chan []Node)
	go func() { listed <- d.listNodes(r.Context()) }() // concurrently, so that a frozen node delays the response once
	var rooms map[string][]string
	if withRooms {
		rooms, err = d.listRoomsByNode(r, unlisted)
	}
	all := <-listed
	if err != nil {
		return err
	}
	for i, n := range all {
		all[i].Rooms = []string{}
		if n.Answers {
			all[i].Rooms = append(all[i].Rooms, rooms[n.Name]...)
		}
	}
	writeJSON(w, http.StatusOK, map[string]any{"nodes": all})
	return nil
}

// listNodes returns the nodes with their usage, sorted by name.
func (d *Dialect) listNodes(ctx context.Context) []Node {
	if d.cfg.Nodes == nil {
		return []Node{}
	}
	members := make(chan []Node)
	go func() { members <- d.cfg.Nodes(ctx) }()
	reports, missing := d.views.usage.survey(ctx, struct{}{})
	all := <-members
	for _, report := range reports {
		all = applyNodeReport(all, report)
	}
	for _, m := range missing {
		for i, n := range all {
			if n.Name == m.Node && n.Usage == nil {
				all[i].Unanswered = cmp.Or(n.Unanswered, m.Reason)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func applyNodeReport(all []Node, report NodeResponse[nodeReport]) []Node {
	i := slices.IndexFunc(all, func(n Node) bool { return n.ID == string(report.ID) || n.Self && report.ID == "" })
	if usage := report.Data.Usage; i >= 0 && usage != nil {
		all[i].Usage = usage
		if !usage.DrainEnds.IsZero() { // gossip may not have spread that yet
			all[i].State = "draining"
		}
	}
	for _, lost := range report.Data.Lost {
		if !slices.ContainsFunc(all, func(n Node) bool { return n.Name == lost.Name }) {
			all = append(all, lost)
		}
	}
	return all
}

// listRoomsByNode returns the names of the running rooms, as the request's key may see them.
func (d *Dialect) listRoomsByNode(r *http.Request, unlisted bool) (map[string][]string, error) {
	rooms, where, err := d.listRunning(r.Context(), true)
	mask, byNode := d.newNameMask(r), map[string][]string{}
	mask.learn(rooms...)
	for _, room := range rooms {
		if unlisted || !room.Unlisted {
			node := cmp.Or(where[string(room.ID)], d.cfg.NodeName)
			byNode[node] = append(byNode[node], mask.apply(string(room.ID)))
		}
	}
	return byNode, err
}

func (d *Dialect) forgetLocally(_ context.Context, node string) (bool, error) {
	return d.cfg.LostNodes != nil && d.cfg.LostNodes.Forget(node), nil
}

// forgetNode removes a lost node from the lists of all nodes.
func (d *Dialect) forgetNode(w http.ResponseWriter, r *http.Request) error {
	node := r.PathValue("node")
	results, missing := d.views.forget.survey(r.Context(), node)
	if i := slices.IndexFunc(missing, func(u Unanswered) bool { return u.Reason == NodeNotResponding }); i >= 0 {
		return bridge.Errorf(bridge.Unavailable, "cannot forget the node everywhere: %v; try again in a few seconds", missing[i])
	}
	if !slices.ContainsFunc(results, func(r NodeResponse[bool]) bool { return r.Data }) {
		return bridge.Errorf(bridge.NotFound, "no lost node is named %.100q; a node that stops leaves the list by itself", node)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// version responds with the version and name of this node, and the permission of the request's key.
func (d *Dialect) version(w http.ResponseWriter, r *http.Request) error {
	writeJSON(w, http.StatusOK, map[string]any{"version": d.cfg.Version, "node": d.cfg.NodeName, "read_only": d.isReadOnly(r)})
	return nil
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
