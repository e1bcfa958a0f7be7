package relay

import (
	"maps"
	"slices"

	"dragoman/bridge"
)

// Served is the media of some rooms that this node sends to another node.
type Served struct {
	To     bridge.NodeID
	Tracks int    // the layers of a video count as one
	Bytes  uint64 // of payload, on the layers that are being sent
}

// ServedIn returns what this node sends of the given rooms, sorted by node.
func (r *Relays) ServedIn(rooms []bridge.RoomID) (all []Served) {
	r.mu.Lock()
	lanes := maps.Clone(r.lanes)
	r.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(lanes)) {
		if served := lanes[node].servedIn(rooms); served.Tracks > 0 {
			all = append(all, served)
		}
	}
	return all
}

func (l *lane) servedIn(rooms []bridge.RoomID) Served {
	served := Served{To: l.node}
	if !l.up() {
		return served
	}
	pubs := l.serve.listWatched(rooms)
	if len(pubs) == 0 {
		return served
	}
	type track struct {
		bridge.PublicationID
		bridge.Track
	}
	tracks := map[track]bool{}
	for _, layer := range l.relay.Stats().Serves {
		if pubs[layer.Publication] {
			tracks[track{layer.Publication, layer.Track}] = true
			served.Bytes += layer.Out.Bytes
		}
	}
	served.Tracks = len(tracks)
	return served
}

func (s *server) listWatched(rooms []bridge.RoomID) map[bridge.PublicationID]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	pubs := map[bridge.PublicationID]bool{}
	for id, w := range s.watches {
		if slices.Contains(rooms, w.room) {
			pubs[id] = true
		}
	}
	return pubs
}
