package tap

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/admin"
)

func TestDevicesStartAfterAResume(t *testing.T) {
	inRig(t, "spreed", nil, func(t *testing.T, r *rig) {
		id, pub := bridge.NewParticipantID(), bridge.NewPublicationID()
		dial, self := &dialEntry{Dialect: "spreed", URI: "/spreed/ws"}, &personEntry{ID: id.String(), Name: "Sue", Self: true}
		script, _, err := r.transcribe(admin.TapRequest{Selection: admin.Selection{Room: "team"}}, []entry{
			{Conn: 1, Dial: dial},
			{Conn: 1, Person: self},
			{At: time.Second, Media: &mediaEntry{Fact: silent, Owner: id, Pub: pub, On: true}},
			{At: time.Second, Conn: 1, Closed: &dialects.Ending{}},
			{At: 2 * time.Second, Conn: 2, Dial: dial},
			{At: 2 * time.Second, Conn: 2, Person: self},
			{At: 5 * time.Second, Media: &mediaEntry{Fact: arriving, Owner: id, Track: bridge.Video, On: true}},
			{At: 9 * time.Second, Media: &mediaEntry{Fact: silent, Owner: id, Pub: pub}},
		}, time.Minute)
		r.must(err)
		var switches []string
		for _, s := range script.Steps {
			if s.Publish != "" {
				switches = append(switches, s.Who+" "+s.Publish)
			}
		}
		if want := []string{"Sue dark", "Sue silence", "Sue#2 video", "Sue#2 microphone"}; !slices.Equal(switches, want) {
			t.Errorf("got %q, want %q", switches, want)
		}
	})
}
