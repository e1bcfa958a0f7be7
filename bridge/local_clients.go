package bridge

import "slices"

// Clients returns one session for each client that is in a meeting through this process: participants, players and
// the hidden users of applications. Federated participants and the server's own sessions are no clients.
func (l *Local) Clients() []LocalSession {
	all := slices.DeleteFunc(l.SessionsWithMedia(), func(s LocalSession) bool { return s.Kind == Federated })
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.sessions {
		req := &s.route.req
		isClient := !req.ListedAs.IsZero() || s.kind == Service && req.Grant.Kind == GrantToken && !s.isCompanion()
		if isClient && s.kind.Hidden() && !s.room.Internal() {
			all = append(all, LocalSession{Room: s.room, Self: s.self, Kind: s.kind, Dialect: s.dialect, state: s})
		}
	}
	return all
}
