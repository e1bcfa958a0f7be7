package asn_test

import (
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// TestMovedPartyChangesItsPublishing checks that the hidden moderator acts in the party's new room, and not in the
// conference whose ID the client still uses.
func TestMovedPartyChangesItsPublishing(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		defer ann.ws.Close()
		w.Join(bridge.JoinRequest{Room: "other", Create: &bridge.Spec{}})
		service := w.Join(bridge.JoinRequest{Room: "c-1", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
		service.Must(bridge.Transfer{Target: service.At.Participants[0].ID, Room: "other", Role: bridge.Speaker})
		synctest.Wait()
		for _, on := range []bool{false, true} {
			a := &rose.ConfigurePublishingArgument{SessionToken: ann.me.SessionToken, Publisher: &on}
			ann.call(rose.OpConfigurePublishing, a, new(rose.ConfigurePublishingResult))
		}
	})
}
