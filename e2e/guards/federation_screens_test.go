//go:build long && !race

package guards

import (
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	realnode "dragoman/e2e/node"
)

func TestDevicesOfFederatedParticipants(t *testing.T) {
	quietSDK()
	far := siteAt(realnode.Start(t, realnode.Options{Config: siteConfig()}))
	near := siteAt(realnode.Start(t, realnode.Options{Config: siteConfig(far)}))
	for direction, sites := range map[string][2]site{"import": {near, far}, "export": {far, near}} {
		t.Run(direction, func(t *testing.T) {
			m, home := newMeeting(t), sites[0]
			room := map[string]any{"id": m.room, "secrets": map[string]string{"moderator": "sesame"}}
			m.must(realnode.Operator(home.admin).Do(m.ctx, http.MethodPost, "/api/v1/rooms", room, nil))
			_, piet := m.open(home, sites[1])
			page, _ := driver.Lookup(driver.Page)
			host := page.New(driver.Options{Addr: home.node.Ports().HTTP, Name: "Mo", Secrets: map[bridge.Role]string{bridge.Moderator: "sesame"}})
			t.Cleanup(host.Close)
			m.must(host.Join(m.ctx, m.room, bridge.Moderator))
			request := host.(driver.Requester).Request

			m.must(piet.Publish(guest.Screen))
			id := m.awaitVideo(home, "Piet", "live")
			m.must(request(m.ctx, "limitScreens", map[string]any{"on": true}))
			m.reads(piet, "On the other server: You need a moderator's permission to share your screen.")
			m.awaitVideo(home, "Piet", "")
			m.must(request(m.ctx, "allowScreen", map[string]any{"target": id, "on": true}))
			m.reads(piet, "On the other server: You can share your screen now.")
			m.awaitVideo(home, "Piet", "live")

			legacy := m.joinReader(sites[1], "Ann")
			m.must(legacy.Publish(m.ctx, bridge.Camera))
			m.must(request(m.ctx, "stopCamera", map[string]any{"target": m.awaitVideo(home, "Ann", "live")}))
			m.must(legacy.Saw(m.ctx, driver.Sight{What: driver.Said, Text: "A moderator has turned off your camera. To be seen again, send /camera on in the chat."}))
			m.awaitVideo(sites[1], "Ann", "muted")
			m.awaitVideo(home, "Ann", "muted")
			m.must(legacy.Say(m.ctx, "", "/camera on"))
			id = m.awaitVideo(home, "Ann", "live")

			m.must(host.Hears(m.ctx, "Ann"), request(m.ctx, "mute", map[string]any{"target": id}), host.Deaf(m.ctx, "Ann"))
			m.must(legacy.Mute(m.ctx, true))
			<-time.After(4 * time.Second) // no event reports the silence of a muted track
			m.must(legacy.Mute(m.ctx, false), host.Hears(m.ctx, "Ann"))
		})
	}
}

// awaitVideo waits for the state of a participant's only video, which is empty without a stream. It returns the participant's ID.
func (m meeting) awaitVideo(at site, name, want string) (id string) {
	m.Helper()
	m.until("the video of "+name+" to be "+want, func() bool {
		var room admin.Room
		m.must(realnode.Operator(at.admin).Do(m.ctx, http.MethodGet, "/api/v1/rooms/"+m.room, nil, &room))
		for _, p := range room.Participants {
			state := ""
			for _, s := range p.Streams {
				state = s.Video
			}
			if p.Name == name && state == want {
				id = p.ID
			}
		}
		return id != ""
	})
	return id
}
