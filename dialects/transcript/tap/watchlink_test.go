package tap

import (
	"strings"
	"testing"
	"testing/synctest"
)

func TestWatchLinkIsNotRecorded(t *testing.T) {
	const key = "plantedplantedplantedplanted2345"
	inRig(t, "lobby", nil, func(t *testing.T, r *rig) {
		r.tapMeeting(true)
		c, s := r.enter("Anna")
		var view strings.Builder
		watched := make(chan error)
		go func() { watched <- r.Watch(t.Context(), s.At.Self.ID.String(), &view) }()
		synctest.Wait()
		sendText(c, `{"type":"liveLink","id":1}`)
		receiveText(c, `{"type":"reply","data":{"id":1,"path":"/watch/#`+key+`","lasting":true}}`)
		meeting, _ := r.finishMeeting()
		r.must(r.Close())
		r.must(<-watched)
		for _, text := range []string{view.String(), meeting} {
			checkWords(t, text, "lasting", key)
		}
	})
}
