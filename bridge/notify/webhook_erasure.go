package notify

import (
	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// anonymizeErased removes erased persons' data from a change. An erasure ends their sessions, and so causes events.
func anonymizeErased(c persist.RoomChange, erased persist.Erasures) persist.RoomChange {
	anonymize := func(p *bridge.Participant) {
		if !erased.Covers(*p) {
			return
		}
		session := p.Attrs[bridge.AttrSession] // receivers match events by the SID that derives from it
		if *p = bridge.Anonymize(*p); session != "" {
			p.Attrs = map[string]string{bridge.AttrSession: session}
		}
	}
	anonymize(&c.Participant)
	for _, list := range [][]bridge.Participant{c.State.Participants, c.State.Knocking} {
		for i := range list {
			anonymize(&list[i])
		}
	}
	switch e := c.Event.(type) {
	case bridge.Joined:
		anonymize(&e.P)
		c.Event = e
	case bridge.Changed:
		anonymize(&e.P)
		c.Event = e
	case bridge.Knocked:
		anonymize(&e.P)
		c.Event = e
	case bridge.Left:
		anonymize(&e.P)
		c.Event = e
	}
	return c
}
