package serve

import (
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/dialects"
	"dragoman/dialects/admin"
)

// notifiers returns the mounted dialects that have receivers for their own webhooks.
func notifiers(routes []dialects.Route) (all []dialects.Notifier) {
	for _, r := range routes {
		if n, ok := r.Dialect.(dialects.Notifier); ok && len(n.Webhooks()) > 0 {
			all = append(all, n)
		}
	}
	return all
}

// startNotifier sends a dialect's webhooks through w until the server stops.
func (s *Server) startNotifier(n dialects.Notifier, w *notify.Webhooks) {
	var endpoints []func(room, kind string, body []byte)
	for _, h := range n.Webhooks() {
		endpoints = append(endpoints, w.Endpoint(h.URL, h.Queue, h.Sign))
	}
	s.tasks.Go(func() {
		n.Notify(s.base, meetingRooms{s.rooms}, func(room, kind string, body []byte) {
			for _, post := range endpoints {
				post(room, kind, body)
			}
		})
	})
}

// meetingRooms omits health check rooms, and the dialects' internal rooms, whose names are secret.
type meetingRooms struct{ *bridge.Local }

// Rooms implements dialects.NodeRooms.
func (m meetingRooms) Rooms() []bridge.RoomID {
	return slices.DeleteFunc(m.Local.Rooms(), func(id bridge.RoomID) bool {
		return id.Internal() || strings.HasPrefix(string(id), admin.Heartbeat)
	})
}
