package quirks

// nkmediaListeners holds an NkMEDIA client's subscriptions.
type nkmediaListeners map[listenerKey]listener

// listenerKey has a subscription's session ID, or the transaction ID of its request until the response arrives.
type listenerKey struct{ session, transaction string }

type listener struct {
	publisher string // its session ID
	stopped   bool   // the server has ended the subscription with its publisher
}

func (all nkmediaListeners) noteRequest(m map[string]any) {
	publisher := at(m, "data", "publisher_id")
	if publisher == "" {
		return
	}
	key := listenerKey{session: at(m, "data", "session_id")}
	if key.session == "" {
		key.transaction = at(m, "tid")
	}
	all[key] = listener{publisher: publisher}
}

func (all nkmediaListeners) noteResponse(m map[string]any) {
	request := listenerKey{transaction: at(m, "tid")}
	if l, ok := all[request]; ok {
		delete(all, request)
		all[listenerKey{session: at(m, "data", "session_id")}] = l
	}
}

func (all nkmediaListeners) noteStop(session string) {
	key := listenerKey{session: session}
	all[key] = listener{publisher: all[key].publisher, stopped: true}
}

// EndsStoppedSubscription reports whether an event announces the end of an NkMEDIA subscription that has already ended
// with its publisher. The server then sends no second event for the client's own request. user is the publisher's
// name, or empty if the publisher has been removed.
func (v *View) EndsStoppedSubscription(event any) (user string, ok bool) {
	m, _ := event.(map[string]any)
	l := v.listeners[listenerKey{session: at(m, "data", "obj_id")}]
	return v.members[l.publisher], l.stopped && at(m, "data", "type") == "destroyed"
}
