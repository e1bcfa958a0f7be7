package whip_test

import (
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
)

func TestLayouts(t *testing.T) {
	withAudience(t, func(t *testing.T, a *audience) {
		pictures := bridgetest.NewPictures(a.Rooms.Locals()...)
		paired := a.key(persist.StreamKey{Play: true, PairedWith: bridge.NewUUID()})
		for _, c := range []struct {
			query, key string
			want       bridge.PublicationID
		}{
			{"", a.secret, a.camera},
			{"?layout=grid", a.secret, pictures.Grid},
			{"?layout=speaker&codec=h264", a.secret, pictures.Speaker},
			{"?layout=grid&participant=Mo", a.secret, a.camera},
			{"?layout=grid", paired, a.camera},
		} {
			player := a.connect("/whep/demo"+c.query, c.key, "recvonly")
			if synctest.Wait(); player.Shown() != c.want {
				t.Errorf("the player of %q has the wrong video", c.query)
			}
		}
		a.post(400, "/whep/demo?layout=2x2", a.secret, offer("recvonly"))
		a.post(400, "/whep/demo?layout=grid&codec=vp9", a.secret, offer("recvonly"))
		pictures.IsBusy.Store(true)
		if player := a.connect("/whep/demo?layout=grid", a.secret, "recvonly"); player.Shown() != a.camera {
			t.Error("a busy node does not send the switched video")
		}
	})
}
