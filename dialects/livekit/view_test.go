package livekit

import (
	"testing"

	"dragoman/bridge"
)

// The attributes of a view are sent to the client, and those of its own view are signed into its token.
func TestListOfViewersReachesOnlyObservers(t *testing.T) {
	list, id := bridge.EncodeViewers([]string{"ann"}), bridge.NewParticipantID()
	puppet := func(viewers string) bridge.Participant {
		return bridge.Participant{ID: id, Attrs: map[string]string{attrVia: "far", attrOwn + "a": "b", bridge.AttrViewers: viewers}}
	}
	via := map[string]string{attrVia: "third"}
	for name, c := range map[string]struct {
		self bridge.Participant
		want string
	}{
		"a client":          {},
		"a hidden client":   {self: bridge.Participant{Kind: bridge.Service}},
		"another puppet":    {self: bridge.Participant{Attrs: via}},
		"an observer":       {bridge.Participant{Kind: bridge.Service, Attrs: via}, list},
		"the puppet itself": {puppet(list), bridge.EncodeViewers(nil)},
	} {
		ms := &membership{handler: &connHandler{}, self: c.self}
		var before, after member
		ms.updateMember(&before, puppet(list))
		if got := before.view().attributes(); got["bridge.viewers"] != c.want || got["a"] != "b" {
			t.Errorf("%s: attributes = %q, want the viewers %q", name, got, c.want)
		}
		ms.updateMember(&after, puppet(bridge.EncodeViewers([]string{"bob"})))
		if updated := before.handle != after.handle; updated != (c.want == list) {
			t.Errorf("%s: update after a change of the list = %t", name, updated)
		}
	}
}
