//go:build !race || long

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit/quiet"
	"dragoman/dialects/transcript"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript/transcripttest"
	"dragoman/media/synth"
)

// mutationSet holds the frames of a dialect that the mutations change or add.
type mutationSet struct {
	event        string // name of an event of the meeting: chat, if it is part of the signalling
	refuse       mutation
	role, demote string // the key of a role, and another value
	failure      string
	hangUp       string
}

var mutationSets = map[string]mutationSet{
	"ahoy": {
		event: "CHAT_MESSAGE_indication", role: "moderator", demote: "false",
		refuse:  sending(`CONFERENCE_JOIN_response.*("transactionID":"[^"]*")`, `{"messageType":"CONFERENCE_JOIN_response","status":404,$1}`),
		failure: `{"messageType":"MEDIA_response","status":500}`,
		hangUp:  `{"messageType":"CONFERENCE_KICK_indication"}`,
	},
	"asn": {
		event: "asnPartyAdded", role: "eRole", demote: "2",
		refuse:  sending(`"invokeID":(\d+).*AsnJoinConferenceResult`, `{"error":{"invokedID":$1,"error":{"iErrorDetail":401}}}`),
		failure: `{"error":{"invokedID":999,"error":{"iErrorDetail":500}}}`,
		hangUp:  `{"invoke":{"operationName":"asnPartyRemoved"}}`,
	},
	"k3k": {
		event: "message_sent", role: "role", demote: `"guest"`,
		refuse:  sending("join_success", `{"namespace":"control","payload":{"message":"join_blocked"}}`),
		failure: `{"namespace":"media","payload":{"message":"error","error":"invalid_sdp_offer"}}`,
		hangUp:  `{"namespace":"moderation","payload":{"message":"kicked"}}`,
	},
	"livekit": {
		event: "trackPublished", role: "canPublish", demote: "false",
		failure: `{"requestResponse":{"reason":"NOT_ALLOWED"}}`,
		hangUp:  `{"leave":{"reason":"PARTICIPANT_REMOVED"}}`,
	},
	"nkmedia": {
		event: "msglog_new_msg", role: "role", demote: `"listener"`,
		refuse:  sending(`"result":"ok","tid":1001`, `{"result":"error","tid":1001,"data":{"code":100030}}`),
		failure: `{"result":"error","tid":9,"data":{"code":100001}}`,
		hangUp:  `{"class":"core","cmd":"event","data":{"class":"media","subclass":"session","type":"destroyed"}}`,
	},
	"spreed": {
		event: "Chat", role: "Prio", demote: "0", // Spreed has no roles
		refuse:  sending(`"Welcome".*("Iid":"[^"]*")`, `{"Data":{"Type":"Error","Code":"invalid_credentials"},$1}`),
		failure: `{"Data":{"Type":"Error","Code":"unknown"}}`,
		hangUp:  `{"Data":{"Type":"Bye","Bye":{}}}`,
	},
}

// migration is a meeting that was recorded at a node.
type migration struct {
	mutationSet
	server, file, keyFile string
}

// forEachMigration records a meeting of each dialect, and passes it to a subtest.
func forEachMigration(t *testing.T, concurrently bool, test func(t *testing.T, m migration)) {
	quiet.SDK()
	server := node.Start(t, node.Options{}).URL()
	var subtests sync.WaitGroup
	defer subtests.Wait()
	for name, set := range mutationSets {
		subtests.Go(func() {
			t.Run(name, func(t *testing.T) {
				var clients []driver.Driver
				file, output, err := recordVisit(t, server, name, func(at string) { clients = holdMeeting(t, name, at) })
				for _, c := range clients {
					c.Close()
				}
				if err != nil {
					t.Fatalf("%v\n%s", err, output)
				}
				test(t, migration{set, server, file, write(t, "keys", "devkey: secret")})
			})
		})
		if !concurrently {
			subtests.Wait()
		}
	}
}

// holdMeeting lets two clients exchange media and chat. They stay connected.
func holdMeeting(t *testing.T, dialect, at string) (clients []driver.Driver) {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil && !errors.Is(err, driver.ErrUnable) {
			t.Error(err)
		}
	}
	d, _ := driver.Lookup(dialect)
	names := []string{"Anna", "Ben"}
	for _, name := range names {
		c := d.New(driver.Options{Addr: at, Path: "/" + dialect, Name: name, Media: synth.Config{Sparse: true, FewCodecs: true}})
		must(c.Join(ctx, "team of "+dialect, bridge.NoRole))
		if f, ok := c.(interface{ Flush(context.Context) error }); ok && clients == nil {
			must(f.Flush(ctx)) // otherwise the second join can overtake the end of the first
		}
		clients = append(clients, c)
	}
	for i, c := range clients {
		must(c.Publish(ctx, bridge.Camera))
		if dialect != "spreed" || i > 0 { // a Spreed call needs both clients
			_, err := clients[1-i].Sees(ctx, names[i], bridge.Camera)
			must(err)
		}
	}
	_, err := clients[1].Sees(ctx, "Anna", bridge.Camera)
	must(err)
	must(clients[0].Say(ctx, "", "hello"))
	if clients[1].Shows(driver.Said) {
		must(clients[1].Saw(ctx, driver.Sight{What: driver.Said, Who: "Anna", Text: "hello"}))
	}
	return clients
}

func (m migration) run(t *testing.T, code int, command, target string, flags ...string) string {
	t.Helper()
	return want(t, code, append([]string{command, m.file, "--target", target, "--livekit-key-file", m.keyFile}, flags...)...)
}

func fileText(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// TestExtraFramesFailReplay has the mutations that a replay finds without a timeout. TestMutations has all.
func TestExtraFramesFailReplay(t *testing.T) {
	forEachMigration(t, true, func(t *testing.T, m migration) {
		script, err := transcript.Load(m.file)
		if err != nil {
			t.Fatal(err)
		}
		transcripttest.SetTimeout(script)
		// An asn client closes its login connection early. If a recording ends soon after a close, the replay excuses the hang-ups
		// of all connections that were open then.
		afterLogin := false
		for i := range script.Steps {
			s := &script.Steps[i]
			if s.Dir != "<" && s.Do != "media" {
				s.Within = 0 // invalid in a file
			}
			if afterLogin {
				s.T += 2000 // ms
			}
			afterLogin = afterLogin || script.Dialect == "asn" && s.Do == "close"
		}
		if err := replaceFile(m.file, script.Write); err != nil {
			t.Fatal(err)
		}
		recorded := fileText(t, m.file)
		contains(t, m.run(t, exitOK, "learn", m.server, "--runs", "1"), "kept the original as "+m.file+".orig")
		if fileText(t, m.file+".orig") != recorded {
			t.Error("learn did not keep the recording")
		}
		frames, problems := []string{"$0", "$0", m.failure}, []string{m.event + ": duplicate", ": unexpected error"}
		if script.Dialect != "livekit" { // a LiveKit client ignores all frames after a hang-up, so later steps time out
			frames, problems = append(frames, m.hangUp), append(problems, ": hang-up")
		}
		contains(t, m.run(t, exitFailed, "replay", mutatingProxy(t, m.server, sending(`"`+m.event+`"`, frames...))), problems...)
	})
}

func TestRecordLeavesNoFileIfItCannotStart(t *testing.T) {
	out := filepath.Join(t.TempDir(), "meeting.jsonl")
	server := startNode(t).Dialects["ahoy"]
	contains(t, want(t, exitFailed, "record", "--listen", "127.0.0.1:0", "--upstream", "ws://"+server, "--dialect", "ahoy",
		"--out", out, "--secrets", write(t, "secrets", "")), "exists")
	if _, err := os.Stat(out); err == nil {
		t.Error("the empty transcript blocks the next attempt")
	}
}
