//go:build !race || long

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/record"
	"dragoman/e2e/node"
	"dragoman/e2e/transcript/replay"
)

// object is a message.
type object = map[string]any

// standIn imitates a legacy server. It is written from the protocol documents alone and has its own quirks: short
// IDs, unordered lists and occasional unsolicited messages.
type standIn struct {
	mu      sync.Mutex
	last    int
	varies  bool // see alternate
	members map[string]*standInClient
	handle  func(s *standIn, from *standInClient, m object)
	greet   func(s *standIn, from *standInClient)
	leave   func(s *standIn, from *standInClient)
}

// standInClient is one client of a standIn.
type standInClient struct {
	id, name string
	room     string
	ws       *websocket.Conn
}

func (c *standInClient) send(m object) { _ = c.ws.WriteJSON(m) } // guarded by the server's lock

// alternate returns true on every second call. A random choice would sometimes be the same in all runs of replay.Learn.
func (s *standIn) alternate() bool {
	s.varies = !s.varies
	return s.varies
}

// others calls f for every other client in the room.
func (s *standIn) others(from *standInClient, f func(c *standInClient)) {
	for _, c := range s.members {
		if c != from && c.room == from.room && from.room != "" {
			f(c)
		}
	}
}

// ServeHTTP implements http.Handler.
func (s *standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ws, err := (&websocket.Upgrader{Subprotocols: []string{"conference-protocol"}}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer ws.Close()
	s.mu.Lock()
	s.last += 1 + rand.IntN(9)
	c := &standInClient{id: fmt.Sprint("m", s.last), ws: ws}
	s.members[c.id] = c
	s.greet(s, c)
	s.mu.Unlock()
	for {
		var m object
		_, data, err := ws.ReadMessage()
		s.mu.Lock()
		if err != nil {
			delete(s.members, c.id)
			s.leave(s, c)
			s.mu.Unlock()
			return
		}
		if json.Unmarshal(data, &m) == nil {
			s.handle(s, c, m)
		}
		s.mu.Unlock()
	}
}

func text(m object, key string) string { t, _ := m[key].(string); return t }

// oldAhoy differs from Dragoman in planted ways: it answers a chat message with 202, adds a motto to the join
// response and sends a welcome. It also relays a chat message before it responds.
func oldAhoy() *standIn {
	member := func(c *standInClient) object {
		return object{
			"name": c.name, "memberID": c.id, "moderator": true, "speaker": true, "webrtc": true, "ip": "192.0.2.9",
			"audio": object{"available": false, "muted": true, "speaking": false}, "video": object{"available": false, "muted": true},
		}
	}
	return &standIn{
		members: map[string]*standInClient{}, greet: func(*standIn, *standInClient) {},
		leave: func(s *standIn, from *standInClient) {
			s.others(from, func(c *standInClient) {
				c.send(object{"messageType": "CONFERENCE_LEAVE_indication", "member": object{"name": from.name, "memberID": from.id, "moderator": true}})
			})
		},
		handle: func(s *standIn, from *standInClient, m object) {
			kind, _ := strings.CutSuffix(text(m, "messageType"), "_request")
			answer := object{"messageType": kind + "_response", "status": 200, "reason": "OK", "transactionID": m["transactionID"]}
			switch kind {
			case "CONFERENCE_CREATE":
				answer["conferenceID"], answer["conferenceName"], answer["description"] = m["conferenceID"], m["conferenceID"], ""
			case "CONFERENCE_JOIN":
				from.room, from.name = text(m, "conferenceID"), text(m, "name")
				members := []object{}
				s.others(from, func(c *standInClient) { members = append(members, member(c)) })
				// planted
				maps.Copy(answer, (object{
					"conferenceID": from.room, "conferenceName": from.room, "description": "", "remainingSeconds": -1, "locked": false,
					"speakerID": from.id, "memberID": from.id, "moderator": true, "speaker": true, "webrtc": true, "members": members,
					"motto": "be kind",
				}))
				defer from.send(object{"messageType": "WELCOME_indication"}) // planted
				defer s.others(from, func(c *standInClient) {
					c.send(object{"messageType": "CONFERENCE_JOIN_indication", "member": member(from)})
				})
			case "CHAT_MESSAGE":
				answer["status"] = 202 // planted
				s.others(from, func(c *standInClient) {
					c.send(object{"messageType": "CHAT_MESSAGE_indication", "from": object{"name": from.name, "memberID": from.id}, "message": m["message"]})
				})
				if s.alternate() {
					from.send(object{"messageType": "NEWS_indication", "load": rand.IntN(100)})
				}
			}
			from.send(answer)
		},
	}
}

// oldSpreed differs from Dragoman in two planted ways: Welcome includes the room's creation time, and chat
// messages have no timestamp.
func oldSpreed() *standIn {
	user := func(c *standInClient) object {
		return object{"Type": "Online", "Id": c.id, "Ua": "old", "Rev": 1, "Prio": 100, "Status": object{"displayName": c.name}}
	}
	return &standIn{
		members: map[string]*standInClient{},
		greet: func(_ *standIn, c *standInClient) {
			c.send(object{"From": c.id, "Data": object{
				"Type": "Self", "Id": c.id, "Sid": fmt.Sprint("s", rand.IntN(1e6)), "Userid": "", "Suserid": "", "Token": fmt.Sprint("t", rand.IntN(1e6)),
				"Version": "1", "ApiVersion": 1.4, "Turn": object{}, "Stun": []string{},
			}})
		},
		leave: func(s *standIn, from *standInClient) {
			s.others(from, func(c *standInClient) {
				c.send(object{"From": from.id, "A": "a", "Data": object{"Type": "Left", "Id": from.id, "Status": "hard"}})
			})
		},
		handle: func(s *standIn, from *standInClient, m object) {
			body, _ := m[text(m, "Type")].(object)
			switch text(m, "Type") {
			case "Status":
				status, _ := body["Status"].(object)
				from.name = text(status, "displayName")
			case "Hello":
				from.room = text(body, "Name")
				users := []object{user(from)}
				s.others(from, func(c *standInClient) { users = append(users, user(c)) })
				if len(users) > 1 && s.alternate() {
					slices.Reverse(users)
				}
				from.send(object{"From": from.id, "Iid": m["Iid"], "Data": object{
					"Type": "Welcome", "Users": users, "Room": object{"Type": "Room", "Name": from.room, "Credentials": nil, "Since": "yesterday"}, // planted
				}})
				s.others(from, func(c *standInClient) {
					u := user(from)
					delete(u, "Rev")
					u["Type"] = "Joined"
					c.send(object{"From": from.id, "A": "a", "Data": u})
				})
			case "Chat":
				s.others(from, func(c *standInClient) { c.send(object{"From": from.id, "A": "a", "Data": body}) }) // planted: without its time
			}
		},
	}
}

// Client scripts that are played against the stand-ins and recorded.
const (
	ahoyTalk = `{"transcript":1,"dialect":"ahoy","title":"a talk","needs":[]}
{"who":"c","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"c","dir":">","msg":{"messageType":"CONFERENCE_CREATE_request","conferenceID":"salon","transactionID":"1"}}
{"who":"c","dir":"<","msg":{"status":200,"$rest":true}}
{"who":"c","do":"close"}
{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"a","dir":">","msg":{"messageType":"CONFERENCE_JOIN_request","conferenceID":"salon","name":"Ann","transactionID":"2"}}
{"who":"a","dir":"<","msg":{"status":200,"$rest":true}}
{"who":"a","dir":"<","msg":{"messageType":"WELCOME_indication"}}
{"who":"b","do":"dial","path":"/","subprotocols":["conference-protocol"]}
{"who":"b","dir":">","msg":{"messageType":"CONFERENCE_JOIN_request","conferenceID":"salon","name":"Ben","transactionID":"3"}}
{"who":"b","dir":"<","msg":{"status":200,"$rest":true}}
{"who":"a","dir":"<","msg":{"messageType":"CONFERENCE_JOIN_indication","$rest":true}}
{"who":"b","dir":"<","msg":{"messageType":"WELCOME_indication"}}
{"who":"a","do":"ignore"}
{"who":"a","dir":">","msg":{"messageType":"CHAT_MESSAGE_request","message":{"text":"hello"},"transactionID":"4"}}
{"who":"b","dir":"<","msg":{"messageType":"CHAT_MESSAGE_indication","$rest":true}}
{"who":"b","do":"nothing","for":"50ms"}
{"who":"b","do":"close"}
{"who":"a","do":"stall"}
`
	spreedTalk = `{"transcript":1,"dialect":"spreed","title":"a talk","needs":[]}
{"who":"a","do":"dial","path":"/ws"}
{"who":"a","dir":"<","msg":{"$any":true}}
{"who":"a","dir":">","msg":{"Type":"Status","Status":{"Type":"Status","Status":{"displayName":"Ann"}}}}
{"who":"a","dir":">","msg":{"Type":"Hello","Iid":"0","Hello":{"Version":"1","Ua":"old","Name":"salon","Type":"Room"}}}
{"who":"a","dir":"<","msg":{"$any":true}}
{"who":"b","do":"dial","path":"/ws"}
{"who":"b","dir":"<","msg":{"$any":true}}
{"who":"b","dir":">","msg":{"Type":"Status","Status":{"Type":"Status","Status":{"displayName":"Ben"}}}}
{"who":"b","dir":">","msg":{"Type":"Hello","Iid":"0","Hello":{"Version":"1","Ua":"old","Name":"salon","Type":"Room"}}}
{"who":"b","dir":"<","msg":{"$any":true}}
{"who":"a","dir":"<","msg":{"$any":true}}
{"who":"a","dir":">","msg":{"Type":"Chat","Chat":{"To":"","Type":"Chat","Chat":{"Message":"hello","NoEcho":true,"Mid":"1","Status":null}}}}
{"who":"b","dir":"<","msg":{"$any":true}}
{"who":"b","do":"close"}
{"who":"a","dir":"<","msg":{"$any":true}}
`
)

// TestStandIns follows a migration: a legacy server is recorded and learned, and the result is replayed against
// Dragoman. The report must contain exactly the planted differences.
func TestStandIns(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	for _, c := range []struct {
		dialect, talk string
		old           *standIn
		want          []string
	}{
		{"ahoy", ahoyTalk, oldAhoy(), []string{
			"CONFERENCE_JOIN_response missing $.motto", "WELCOME_indication missing", "CONFERENCE_JOIN_response missing $.motto", "WELCOME_indication missing",
			"CHAT_MESSAGE_response changed $.status",
		}},
		{"spreed", spreedTalk, oldSpreed(), []string{
			"Welcome missing $.Data.Room.Since", "Welcome missing $.Data.Room.Since",
		}},
	} {
		t.Run(c.dialect, func(t *testing.T) {
			t.Parallel()
			old := replay.Handler(c.old)
			defer old.Close()
			rec := record.NewTranscriber(c.dialect, "an old server")
			proxy := replay.Handler(rec.Proxy(old))
			talk, err := transcript.Read(strings.NewReader(c.talk))
			if err != nil {
				t.Fatal(err)
			}
			if err := replay.Play(t.Context(), talk, proxy); err != nil {
				t.Fatal(err)
			}
			proxy.Close()
			lesson, err := replay.Learn(t.Context(), rec.Script(), 4, func(ctx context.Context, s *transcript.Script, o replay.Options) *replay.Report {
				return replay.Try(ctx, s, old, o)
			})
			if err != nil {
				t.Fatal(err)
			}
			r := tryWithMedia(t, lesson.Script, n.URL()+"/"+c.dialect)
			var got []string
			for _, f := range r.Findings {
				if !f.Counts() {
					continue
				}
				line := f.Frame + " " + string(f.Kind)
				for _, d := range f.Differences {
					if d.Kind != transcript.Additional {
						line += " " + d.Path
					}
				}
				got = append(got, line)
			}
			if !slices.Equal(got, c.want) {
				var b strings.Builder
				_ = lesson.Script.Write(&b)
				t.Errorf("got %q, want %q\n%s\n%s", got, c.want, formatReport(t, c.dialect, r), b.String())
			}
		})
	}
}
