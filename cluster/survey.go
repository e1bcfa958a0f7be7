package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// SurveyTimeout is how long an operator's view waits for the other nodes.
const SurveyTimeout = 1500 * time.Millisecond

// Absence is the reason why a survey lacks a node's response.
type Absence uint8

// The reasons.
const (
	NotResponding Absence = iota + 1 // the node is a member
	NodeLost                         // see membership.Lost
	NodeTooOld                       // the node's release does not know the request
)

// Surveyed is one node's part of a survey.
type Surveyed[T any] struct {
	membership.Node
	Response    T
	Absence     Absence   // 0 if the node has responded
	LastContact time.Time // set with Absence
}

// Survey calls request concurrently for each other node, and waits for at most SurveyTimeout. Unlike Reports, it
// accounts for every node, including the lost ones. The result is sorted by name.
func Survey[T any](ctx context.Context, h *Host, request func(context.Context, membership.Node) (T, error)) []Surveyed[T] {
	ctx, cancel := context.WithTimeout(ctx, SurveyTimeout)
	defer cancel()
	var all []Surveyed[T]
	for _, n := range h.cfg.Members.View().Nodes {
		if n.ID != h.self && n.Proto != 0 { // a doctor's probe has no protocol version
			all = append(all, Surveyed[T]{Node: n})
		}
	}
	var requests sync.WaitGroup
	for i := range all {
		requests.Go(func() {
			var err error
			all[i].Response, err = request(ctx, all[i].Node)
			all[i].Absence = classifyAbsence(all[i].Node, err)
		})
	}
	requests.Wait()
	if gossip, ok := h.cfg.Members.(*membership.Gossip); ok {
		all = addContacts(all, gossip)
	}
	all = dropReplaced(all, h.cfg.Members.Self().Name)
	slices.SortStableFunc(all, func(a, b Surveyed[T]) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func classifyAbsence(n membership.Node, err error) Absence {
	switch {
	case err == nil:
		return 0
	case bridge.CodeOf(err) == bridge.NotSupported, n.Release < membership.Release-1:
		return NodeTooOld
	}
	return NotResponding
}

// addContacts adds the times of the last contacts, and the lost nodes. A node may have been lost during the survey.
func addContacts[T any](all []Surveyed[T], gossip *membership.Gossip) []Surveyed[T] {
	for i, s := range all {
		if s.Absence == NotResponding {
			all[i].LastContact = gossip.LastContact(s.ID)
		}
	}
	for _, lost := range gossip.Lost() {
		all = slices.DeleteFunc(all, func(s Surveyed[T]) bool { return s.ID == lost.ID })
		all = append(all, Surveyed[T]{Node: lost.Node, Absence: NodeLost, LastContact: lost.LastContact})
	}
	return all
}

// dropReplaced omits the earlier process of a restarted node, which stays a member for some seconds, and a node that
// has announced its departure.
func dropReplaced[T any](all []Surveyed[T], self string) []Surveyed[T] {
	running := map[string]bool{self: true}
	for _, s := range all {
		running[s.Name] = running[s.Name] || s.Absence == 0 || s.Absence == NodeTooOld
	}
	return slices.DeleteFunc(all, func(s Surveyed[T]) bool { return s.Absence == NotResponding && (running[s.Name] || s.Leaving) })
}

// SurveyReports is a Survey of Config.Report.
func (h *Host) SurveyReports(ctx context.Context, topic string) []Surveyed[[]byte] {
	return Survey(ctx, h, func(ctx context.Context, n membership.Node) ([]byte, error) {
		answer, err := h.request(ctx, n.ID, link.Report{Topic: topic})
		reported, _ := answer.(link.Reported)
		return reported.Data, err
	})
}

// SurveyLinks is Inspect as a Survey. It starts with this node.
func (h *Host) SurveyLinks(ctx context.Context) []Surveyed[link.Inspected] {
	inspect := func(ctx context.Context, n membership.Node) (link.Inspected, error) {
		answer, err := h.request(ctx, n.ID, link.Inspect{})
		inspected, _ := answer.(link.Inspected)
		return inspected, err
	}
	own := Surveyed[link.Inspected]{Node: h.cfg.Members.Self()}
	listed, _ := h.cfg.Members.View().Get(h.self)
	own.Gossip = listed.Gossip
	own.Response, _ = inspect(ctx, own.Node) // a local inspection cannot fail
	return append([]Surveyed[link.Inspected]{own}, Survey(ctx, h, inspect)...)
}

// OwnerOf returns the name of the node that runs a room in which this node has a session, or "".
func (h *Host) OwnerOf(room bridge.RoomID) string {
	h.mu.Lock()
	p := h.rooms[room]
	h.mu.Unlock()
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return link.NameOf(p.at.Owner)
}
