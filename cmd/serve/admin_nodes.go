package serve

import (
	"context"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/cluster/load"
	"dragoman/cluster/membership"
	"dragoman/dialects/admin"
	"dragoman/media"
)

// addNodeViews lets the admin API report on this node and on the others.
func (s *Server) addNodeViews(c *admin.Config) {
	c.NodeName, c.Nodes, c.Usage, c.RoomShare = s.nodeName(), s.listSingleNode, s.measureUsage, s.measureRoomShare
	if s.node != nil {
		c.Cluster, c.LostNodes, c.Nodes = adminLinks{s.node}, lostNodes{s.node.Gossip}, s.listClusterNodes
	}
}

// nodeName returns this node's name, also without a cluster.
func (e *env) nodeName() string {
	name, err := e.cfg.Cluster.NodeName()
	if err != nil { // only a cluster needs a host name
		return "localhost"
	}
	return name
}

func (s *Server) listSingleNode(context.Context) []admin.Node {
	status := s.monitor.load.Status()
	n := membership.Node{
		ID: bridge.NodeID(s.nodeName()), Name: s.nodeName(), Version: s.version,
		Load: s.monitor.loadClass(status), Capacity: capacityOf(status),
	}
	if s.drainer.isDraining() {
		n.State = membership.Draining
	}
	node := describeNode(n)
	node.Self, node.Answers = true, true
	return []admin.Node{node}
}

func (s *Server) listClusterNodes(ctx context.Context) (all []admin.Node) {
	for _, at := range s.node.SurveyLinks(ctx) {
		node := describeNode(at.Node)
		if at.Absence == cluster.NodeLost {
			node = describeLostNode(membership.Lost{Node: at.Node})
		}
		node.Self, node.Answers, node.Unanswered, node.LastContact = at.ID == s.node.Self(), at.Absence == 0, absenceNames[at.Absence], at.LastContact
		node.Keys, node.BrokenLinks = at.Response.Keys, brokenLinks(at.Response.Faults)
		all = append(all, node)
	}
	return all
}

func describeNode(n membership.Node) admin.Node {
	node := admin.Node{ID: string(n.ID), Name: n.Name, State: n.State.String(), Version: n.Version, Load: int(n.Load), Gossip: n.Gossip, Link: n.Link}
	if n.Capacity.Known {
		node.Level, node.Percent = load.Level(n.Capacity.Level).String(), int(n.Capacity.Percent)
	}
	return node
}

func describeLostNode(lost membership.Lost) admin.Node {
	return admin.Node{
		ID: string(lost.ID), Name: lost.Name, Version: lost.Version, Gossip: lost.Gossip, Link: lost.Link,
		State: admin.NodeLost, Unanswered: admin.NodeLost, LastContact: lost.LastContact,
	}
}

// lostNodes implements admin.LostNodes.
type lostNodes struct{ gossip *membership.Gossip }

func (l lostNodes) Lost() (all []admin.Node) {
	for _, lost := range l.gossip.Lost() {
		all = append(all, describeLostNode(lost))
	}
	return all
}

func (l lostNodes) Forget(node string) bool { return l.gossip.ForgetLost(node) }

// measureUsage implements admin.Config.Usage.
func (s *Server) measureUsage() admin.Usage {
	rates := s.monitor.measureBitrates(watchedBitratePeriod)
	u := admin.Usage{
		Clients: len(s.rooms.Clients()), LoadPercent: percent(s.monitor.load.Status().Load),
		BitrateIn: rates[clientsIn], BitrateOut: rates[clientsOut], RelayBitrateIn: rates[relaysIn], RelayBitrateOut: rates[relaysOut],
	}
	if ends := s.drainer.ends.Load(); ends != nil {
		u.DrainEnds = *ends
	}
	peers := s.meter.SummarizePeers(func(bridge.RoomID) bool { return false })
	if trips := slices.Sorted(maps.Values(roundTrips(peers))); len(trips) > 0 {
		u.RoundTrip = trips[len(trips)/2]
	}
	for _, loss := range packetLoss(s.rooms) {
		u.WorstLoss = admin.Loss{Up: max(u.WorstLoss.Up, loss.Up), Down: max(u.WorstLoss.Down, loss.Down), Relay: max(u.WorstLoss.Relay, loss.Relay)}
	}
	return u
}

// measureRoomShare implements admin.Config.RoomShare.
func (s *Server) measureRoomShare(rooms []bridge.RoomID) (share admin.RoomShare) {
	if s.relays != nil {
		for _, served := range s.relays.ServedIn(rooms) {
			share.Relays = append(share.Relays, admin.Relay{To: membership.NameOf(served.To), Tracks: served.Tracks, Bytes: served.Bytes})
		}
	}
	isRequested := func(room bridge.RoomID) bool { return slices.Contains(rooms, room) }
	clients := slices.DeleteFunc(s.rooms.Clients(), func(c bridge.LocalSession) bool { return !isRequested(c.Room) })
	if len(clients) == 0 {
		return share
	}
	peers := slices.DeleteFunc(s.meter.SummarizePeers(isRequested), func(p media.PeerStats) bool { return !isRequested(p.Room) })
	losses := packetLoss(s.rooms)
	share.Media = admin.Media{Traffic: traffic(peers), Unreached: unreachedParticipants(peers), RoundTrips: roundTrips(peers), Loss: map[string]admin.Loss{}}
	for _, c := range clients {
		id := c.Self.String()
		share.Clients = append(share.Clients, admin.ClientSession{Participant: id, MediaOnly: c.Companion})
		if loss, measured := losses[id]; measured {
			share.Media.Loss[id] = loss
		}
	}
	return share
}
