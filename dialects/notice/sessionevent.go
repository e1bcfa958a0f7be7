package notice

import "dragoman/bridge"

// SessionEvent returns the name under which protocol extensions report an event to the lobby, or "" if the event has
// none. All except "muted" end the session, and the client must not reconnect.
func SessionEvent(e bridge.Event) string {
	switch e := e.(type) {
	case bridge.MuteAsked:
		if e.Enforced {
			return "muted"
		}
	case bridge.Kicked:
		switch {
		case e.Banned:
			return "banned"
		case e.By.IsZero() && e.Reason == bridge.RevokedReason:
			return "revoked"
		}
		return "kicked"
	case bridge.Ended:
		switch e.Reason {
		case bridge.ByShutdown, bridge.ByMove:
			return ""
		case bridge.ByTimeLimit:
			return "time_limit"
		}
		return "closed"
	}
	return ""
}
