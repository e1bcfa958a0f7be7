//go:build !race || long

package main

import (
	"strings"
	"testing"

	"dragoman/dialects/ahoy/client"
)

// collectAnswers runs the commands and routes with valid input, on a release's data. After changing a step,
// record the answers again; see the data's README.
func collectAnswers(t *testing.T, binary, dir string) answers {
	n := installData(t, dir)
	n.start(binary)
	n.askAboutData()
	n.askAboutAccess()
	n.askAboutMeeting()
	n.askAboutNode()
	if dir != data040 {
		n.askAboutAdditionsOf050()
	}
	if hasHostsData(dir) {
		n.askAboutAdditionsOf060()
		wait(t, "the files of the stopped recording", func() bool { // only a finished one can be deleted
			state := n.do("GET /api/v1/recorder/$running").get("state")
			return state != "active" && state != "ending"
		})
	}
	n.stop()
	n.ask("dragoman store backup $tmp/backup", "dragoman store check $tmp/backup -o json", "dragoman store erase-user file:joe")

	n.start(binary, "--cluster-node=a", "--cluster-bind=127.0.0.1:0", "--cluster-link-listen=127.0.0.1:0",
		"--cluster-key-file="+write(t, "keys", strings.Repeat("A", 43)+"="), "--store-url-file="+write(t, "url", n.expand("sqlite:$data/dragoman.db")))
	n.await("GET /api/v1/nodes", "hall")
	if hasHostsData(dir) {
		n.do("DELETE /api/v1/recorder/$running") // its fields depend on whether it has captured a packet
		n.ask("GET /api/v1/recorder/unshared")
	}
	n.ask("GET /api/v1/nodes", "dragoman node list -o json", "GET /api/v1/rooms/hall", "GET /metrics",
		`POST /api/v1/nodes/drain {"node": "a", "on": false}`, "dragoman node undrain a", "dragoman node drain a")
	n.stop()
	n.ask("dragoman store restore --replace $tmp/backup")
	return n.answers
}

func (n *installation) askAboutData() {
	const recording = "/api/v1/recorder/$recording"
	n.ask("dragoman store check -o json", "dragoman store export-user file:jane",
		"GET /api/v1/history?room=hall&name=rita&from=2020-01-01T00:00:00Z&to=2099-01-01T00:00:00Z", "GET /api/v1/history?limit=1",
		"GET /api/v1/history/$call", "dragoman history --room hall -o json", "dragoman history $call -o json",
		"GET /api/v1/recorder?room=hall&running=false&offset=0&limit=10", "GET "+recording, "GET "+recording+"/files/mix.ogg",
		"dragoman recorder list -o json", "dragoman recorder show $recording -o json", "dragoman recorder download $recording --out $tmp/mix.ogg")
	n.vars["cookie"] = n.ask("POST " + recording + "/files/mix.ogg/download").cookie
	n.ask("GET "+recording+"/files/mix.ogg/download", "POST "+recording+`/links {"valid_for": "1h"}`, "dragoman recorder link $recording",
		"POST "+recording+`/links/revoke {"key": "$playerKey"}`, "DELETE "+recording+"/links", "POST "+recording+"/retry {}")
	n.await("GET "+recording, `"complete"`)
}

func (n *installation) askAboutAccess() {
	const board = "/api/v1/rooms/board"
	n.vars["grant"] = n.ask("POST " + board + `/links {"moderator": true, "valid_for": "1h"}`).get("id")
	n.vars["code"] = n.ask(`POST /api/v1/rooms/later/invites {"valid_for": "1h"}`).get("code")
	n.vars["first"] = n.ask(`POST /api/v1/stream-keys {"room": "board", "name": "Stage", "screen": true, "consent": true, "valid_for": "1h"}`).get("id")
	n.vars["second"] = n.ask("dragoman stream-key create board --play -o json").get("id")
	n.ask("POST "+board+`/dial-in {"id": "1234567890", "pin": "9876543210"}`, "GET "+board+"/dial-in", "dragoman room dial-in board --new-pin -o json",
		"GET /api/v1/stream-keys?room=board&offset=0", "dragoman stream-key list -o json",
		"GET "+board+"/grants", "dragoman room access $planning -o json", "GET "+board+"/card", "dragoman room card $planning -o json",
		"dragoman room link board --moderator", "dragoman room invite later",
		"DELETE "+board+"/grants/$grant", "POST "+board+`/links/revoke {"key": "$guestLink"}`, `POST /api/v1/rooms/later/invites/revoke {"code": "$code"}`,
		"DELETE /api/v1/stream-keys/$first", "dragoman stream-key delete $second", "DELETE "+board+"/dial-in",
		`POST /api/v1/users/revoke {"user": "file:joe", "refuse_undated": "1h"}`, `POST /api/v1/users/revoke {"user": "file:joe", "logins_only": true}`,
		"dragoman user revoke file:jane -o json",
		"dragoman token admin --read-only -o json", "dragoman token asn --user jane -o json",
		"dragoman token livekit --room studio --identity lena -o json", "dragoman token webhook")
}

// enter joins an Ahoy client without media. The client may have to wait.
func (n *installation) enter(name, room, password string) {
	ctx, done := n.Context(), make(chan struct{})
	config := client.Config{URL: "ws://" + n.ports.HTTP + "/ahoy/"}
	go func() {
		defer close(done)
		if c, err := client.Join(ctx, config, client.Ticket{Room: room, Name: name, Password: password}); err == nil {
			<-ctx.Done()
			c.Close()
		}
	}()
	n.Cleanup(func() { <-done })
	n.find(room, name)
}

func (n *installation) askAboutMeeting() {
	const demo = "/api/v1/rooms/demo"
	n.ask(`POST /api/v1/rooms {"id": "demo", "title": "Demo", "about": "A meeting", "secrets": {"speaker": "speak", "moderator": "lead"},
		"default_role": "listener", "max": 10, "limit": "1h", "no_hands": true, "max_bitrate": 500000, "keep": true, "keep_chat": 5, "consent": "notice"}`,
		"dragoman room create other --keep --waiting-room --no-chat --unlisted -o json", "dragoman room show other -o json",
		`POST /api/v1/transcripts {"dialect": "ahoy", "room": "demo", "on": true}`)
	n.publish("Ann", "demo", "speak")
	n.find("demo", "Ann")
	n.enter("Bob", "demo", "speak")
	n.enter("Cid", "other", "")
	n.await("GET /api/v1/traffic", `"packets"`)
	n.await("GET "+demo, `"source"`) // the room lists a stream later than its first packets
	n.ask("GET /api/v1/rooms", "dragoman room list -o json", "GET "+demo, "dragoman room show demo -o json", "GET "+demo+"/grants",
		"GET /api/v1/traffic", "GET /api/v1/events?room=demo", "GET /api/v1/participants/$Ann/wire",
		`POST /api/v1/rooms/other/admit {"participant": "$Cid"}`, "POST "+demo+`/lock {"on": true}`, "dragoman room unlock demo",
		"POST "+demo+`/mute {"participants": ["$Ann"], "track": "audio", "force": true}`, "dragoman room unmute demo Ann",
		"POST "+demo+`/move {"participant": "$Bob", "room": "hall"}`)
	n.askAboutRecorder()

	n.ask("dragoman breakout open demo --group First --duration 5m -o json", "dragoman breakout close demo")
	n.vars["group"] = n.ask("POST " + demo + `/breakouts {"groups": [{"name": "First"}], "duration": "5m"}`).get("groups.0.id")
	n.ask("POST " + demo + `/breakouts/assign {"participant": "$Bob", "group": "$group"}`)
	wait(n.T, "the move", func() bool { return n.do("GET "+demo+"/breakouts").get("groups.0.participants.0.name") == "Bob" })
	n.ask("GET "+demo+"/breakouts", "dragoman breakout list demo -o json", "POST "+demo+`/breakouts/message {"text": "Two minutes left"}`,
		"DELETE "+demo+"/breakouts", "POST "+demo+`/peerings {"server": "main", "theirs": "remote"}`)
	n.await("GET /api/v1/peerings", `"remote"`)
	n.ask("GET /api/v1/peerings", "dragoman room peerings -o json", "DELETE "+demo+"/peerings/main",
		"POST "+demo+`/kick {"participant": "$Ann", "ban": true, "reason": "a test"}`, "DELETE "+demo+"/bans",
		"GET /api/v1/transcripts")
	n.vars["file"] = n.ask(`POST /api/v1/transcripts {"dialect": "ahoy", "room": "demo", "on": false}`).get("files.0.name")
	n.ask("GET /api/v1/transcripts/$file", "DELETE /api/v1/transcripts/$file", "DELETE "+demo, "dragoman room close other")
}

func (n *installation) askAboutRecorder() {
	const running = "/api/v1/recorder/$running"
	n.vars["running"] = n.ask(`POST /api/v1/recorder {"room": "demo", "audio_only": true}`).get("id")
	n.await("GET "+running, `"active"`)
	n.ask("POST "+running+"/pause {}", "POST "+running+"/resume {}", "POST "+running+"/stop {}", "DELETE /api/v1/recorder/$recording")
}

func (n *installation) askAboutAdditionsOf050() {
	n.vars["password"] = write(n.T, "password", "another one")
	n.ask("dragoman node failures -o json", "GET /api/v1/removed-rooms", "dragoman room removed -o json", "DELETE /api/v1/removed-rooms/annex",
		`POST /api/v1/rooms/board/passwords {"password": "a new one"}`, "dragoman room password board --password-file $password",
		`POST /api/v1/users/restore {"user": "file:rex"}`, "dragoman user restore file:jane -o json",
		"dragoman store queue hold -o json", "dragoman store queue show -o json", "dragoman store queue release -o json", "dragoman store queue discard -o json")
}

func (n *installation) askAboutNode() {
	n.try("GET /k3k/v1/unknown")
	client.Join(n.deadline(), client.Config{URL: "ws://" + n.ports.HTTP + "/ahoy/"}, client.Ticket{Room: "board", Name: "Eve", Password: "wrong"})
	n.await("GET /api/v1/failures", "Eve")
	n.vars["transcript"] = "../../dialects/ahoy/testdata/join-not-found.jsonl"
	n.ask("GET /api/v1/failures", "GET /api/v1/unsupported", "dragoman unsupported -o json",
		"dragoman replay $transcript --target ws://$http/ahoy -o json",
		"GET /api/v1/nodes", "GET /api/v1/nodes/pending", "POST /api/v1/nodes/reload {}", "dragoman node reload -o json",
		"GET /api/v1/profiles/heap", "GET /api/v1/version", "GET /livez", "GET /readyz", "GET /loadz", "GET /startupz", "GET /metrics",
		"dragoman version -o json", "dragoman healthcheck --ready", "dragoman config check", "dragoman config show -o json", "dragoman doctor -o json")
}
