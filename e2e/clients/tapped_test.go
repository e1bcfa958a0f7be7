//go:build clients

package clients

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	k3kserver "dragoman/dialects/k3k"
	"dragoman/e2e/node"
)

var tapFile = flag.String("tap", "../../bin/clients/meeting.jsonl", "file for the transcript of TestTappedMeeting")

// TestTappedMeeting records a meeting of the meeting view and the first four clients. The gate replays one in e2e/replays.
func TestTappedMeeting(t *testing.T) {
	clients := findClients(t)
	clients = clients[:min(len(clients), len(names)-1)]
	for i := range clients {
		clients[i].prepare = nil // the room stays an operator's, which a replay can create
	}
	setUpNetwork(t)
	t.Setenv("DRAGOMAN_TRANSCRIPTS_DIR", t.TempDir())
	s := startSite(t, clients)
	s.values["invite"] = k3kserver.InviteUUID(bridge.RoomID(s.room))
	operator := node.Operator("http://" + loopback(adminPort))
	operator.HTTP.Timeout = *patience
	link, err := operator.Link(t.Context(), s.room, admin.LinkRequest{Moderator: true})
	s.must(err)
	_, err = operator.TapMeeting(t.Context(), s.room, true)
	s.must(err)
	defer func() {
		result, err := operator.TapMeeting(t.Context(), s.room, false)
		s.must(err)
		s.must(os.MkdirAll(filepath.Dir(*tapFile), 0o755))
		file, err := os.Create(*tapFile)
		s.must(err)
		defer file.Close()
		s.must(operator.DownloadTranscript(t.Context(), result.Meeting, file))
		if result.Warnings != nil {
			t.Error(result.Warnings)
		}
	}()

	host := s.addPage(lobbyClient(link.Key))
	host.join()
	for _, c := range clients {
		s.addPage(c).join()
		s.awaitRoom("a camera of each page", func(streams []admin.Stream) bool { return len(streams) == len(s.pages) })
		for _, p := range s.pages {
			p.call("say", p.name+" greets "+s.pages[len(s.pages)-1].name)
		}
	}
	for _, p := range s.pages[1:] {
		if p.dialect != "ahoy" { // it has no private chat
			host.call("whisper", p.name)
		}
	}
	host.call("mute", true)
	s.awaitRoom("the mute", func(streams []admin.Stream) bool {
		return slices.ContainsFunc(streams, func(x admin.Stream) bool { return x.Audio == "muted" })
	})
	if i := slices.IndexFunc(s.pages, func(p *page) bool { return p.can("share") }); i >= 0 {
		s.pages[i].call("share", true)
		s.awaitRoom("the screen", func(streams []admin.Stream) bool { return len(streams) > len(s.pages) })
	}
	host.call("kick", s.pages[min(2, len(clients))].name)
	s.awaitRoom("the kick", func([]admin.Stream) bool { return len(s.participantIDs()) < len(s.pages) })
}

// awaitRoom waits for a state of the room's streams with video, and then gives the pages time to subscribe.
func (s *site) awaitRoom(what string, holds func(streams []admin.Stream) bool) {
	if !poll(func() bool {
		room, err := node.Operator("http://"+loopback(adminPort)).Room(s.Context(), s.room)
		var streams []admin.Stream
		for _, p := range room.Participants {
			streams = append(streams, p.Streams...)
		}
		return err == nil && holds(slices.DeleteFunc(streams, func(x admin.Stream) bool { return x.Video != "live" }))
	}) {
		s.savePages("failed")
		s.Fatalf("the room lacks %s", what)
	}
	<-time.After(6 * time.Second)
}
