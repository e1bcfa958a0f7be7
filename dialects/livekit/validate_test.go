package livekit_test

import (
	"net/http"
	"testing"

	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

// expectVerdict checks that the validate route and the join both accept a token, or refuse it with the same status.
func (w *world) expectVerdict(query, token string, accepted bool) {
	w.T.Helper()
	header := http.Header{"Authorization": {"Bearer " + token}}
	validated := w.get(http.MethodGet, "/rtc/validate"+query, header).StatusCode
	ws, resp, err := dialecttest.Dialer(w.Local).Dial("ws://dragoman.test/rtc"+query, header)
	if resp == nil {
		w.T.Error(err)
		return
	}
	defer resp.Body.Close()
	joined := resp.StatusCode
	if err == nil {
		defer ws.Close()
		joined = http.StatusOK
		if _, _, err := ws.ReadMessage(); err != nil { // the join or the resume must end before the test does
			w.T.Error(err)
		}
		settle()
	}
	if validated != joined || accepted != (err == nil) {
		w.T.Errorf("validate: %d, join: %d, want accepted: %t", validated, joined, accepted)
	}
}

func TestValidateAgreesWithJoinInFullRoom(t *testing.T) {
	lock, waitingRoom := bridge.Lock{On: true}, bridge.SetWaitingRoom{On: true}
	for name, c := range map[string]struct {
		identity, query          string
		commands                 []bridge.Command
		hidden, puppet, accepted bool
	}{
		"newcomer":                   {identity: "ben"},
		"duplicate identity":         {identity: "ann", accepted: true},
		"duplicate identity, locked": {identity: "ann", commands: []bridge.Command{lock}, accepted: true},
		"second connection":          {identity: "ann", query: "?publish=screen"},
		"resume, locked":             {identity: "ann", query: "?reconnect=1", commands: []bridge.Command{lock}, accepted: true},
		"hidden":                     {identity: "ben", hidden: true, accepted: true},
		"hidden, waiting room":       {identity: "ben", hidden: true, commands: []bridge.Command{waitingRoom}},
		"waiting room":               {identity: "ben", commands: []bridge.Command{waitingRoom}, accepted: true},
		"waiting room, locked":       {identity: "ben", commands: []bridge.Command{waitingRoom, lock}},
		"puppet with a place":        {identity: "Ida", puppet: true, accepted: true},
		"puppet without a place":     {identity: "ben", puppet: true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				mo := w.guest("Mo", func(q *bridge.JoinRequest) { q.Create.Max = 3 })
				w.guest("Ida", func(q *bridge.JoinRequest) {
					q.Kind, q.Attrs = bridge.Federated, map[string]string{bridge.AttrImportedFrom: "link"}
				})
				w.join("ann")
				for _, command := range c.commands {
					mo.do(command)
				}
				claims := auth.NewAccessToken("devkey", "secret").SetIdentity(c.identity).SetName(c.identity).
					SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "r", Hidden: c.hidden})
				if c.puppet {
					claims.SetAttributes(map[string]string{"bridge.cluster": "east", bridge.AppAttrLink: "link"})
				}
				signed, err := claims.ToJWT()
				if err != nil {
					w.T.Fatal(err)
				}
				w.expectVerdict(c.query, signed, c.accepted)
			})
		})
	}
}
