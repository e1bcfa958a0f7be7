//go:build !race || long

package guards

import (
	"net/http"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/cluster/livekit/guest"
	"dragoman/config"
	k3k "dragoman/dialects/k3k/client"
	realnode "dragoman/e2e/node"
)

func TestMicrophonesOfFederatedParticipants(t *testing.T) {
	quietSDK()
	start := func(listed ...site) site {
		return siteAt(realnode.Start(t, realnode.Options{Config: func(c *config.Config) {
			siteConfig(listed...)(c)
			c.Dialects = append(c.Dialects, config.Dialect{Name: "k3k", Enabled: true})
		}}))
	}
	far := start()
	near := start(far)
	for direction, sites := range map[string][2]site{"import": {near, far}, "export": {far, near}} {
		t.Run(direction, func(t *testing.T) {
			t.Parallel()
			m, home := newMeeting(t), sites[0]
			room := map[string]any{"id": m.room, "secrets": map[string]string{"moderator": "sesame"}}
			m.must(realnode.Operator(home.admin).Do(m.ctx, http.MethodPost, "/api/v1/rooms", room, nil))
			winnie, piet := m.open(home, sites[1])
			m.must(piet.Publish(guest.Microphone))
			m.hears(winnie, "Piet")
			microphone := piet.Room.LocalParticipant.GetTrackPublication(guest.Microphone).(interface {
				SetMuted(bool)
				IsMuted() bool
			})

			moderator := m.moderateByK3K(home, "moderator_enable_force_mute")
			m.reads(piet, "On the other server: A moderator has disabled microphones. The others cannot hear you.")
			m.must(moderator.Close())
			m.until("the mute", microphone.IsMuted)
			microphone.SetMuted(false)
			m.must(winnie.WaitQuiet(m.ctx, m.identity(winnie, "Piet"), guest.Microphone, time.Second))
			m.until("the second mute", microphone.IsMuted)

			m.moderateByK3K(home, "moderator_disable_force_mute")
			m.reads(piet, "On the other server: Microphones are enabled again. If the others cannot hear you, turn yours off and on.")
			microphone.SetMuted(false)
			m.hears(winnie, "Piet")
		})
	}
}

// moderateByK3K joins a moderator, who sends an action of the media namespace and reads nothing.
func (m meeting) moderateByK3K(at site, action string) *websocket.Conn {
	var pass k3k.Pass
	rest := k3k.REST{Base: at.node.URL() + "/k3k"}
	m.must(rest.Do(m.ctx, http.MethodPost, "/names/start", map[string]string{"name": m.room, "password": "sesame"}, &pass))
	dialer := websocket.Dialer{Subprotocols: []string{"ticket#" + pass.Ticket, k3k.LaterProtocol}}
	conn, _, err := dialer.DialContext(m.ctx, "ws://"+at.node.Ports().HTTP+"/k3k/signaling", nil)
	m.must(err)
	m.Cleanup(func() { _ = conn.Close() })
	m.must(conn.WriteMessage(websocket.TextMessage, []byte(`{"namespace":"control","payload":{"action":"join","display_name":"Mo"}}`)))
	m.must(conn.WriteMessage(websocket.TextMessage, []byte(`{"namespace":"media","payload":{"action":"`+action+`","allow_list":[]}}`)))
	return conn
}
