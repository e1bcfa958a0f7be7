//go:build clients

package clients

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkproto"
	"dragoman/dialects/transcript/record"
	"dragoman/dialects/transcript/transport"
)

func TestMeeting(t *testing.T) {
	clients := findClients(t)
	setUpNetwork(t)
	if *recordDir != "" {
		for _, c := range clients {
			t.Run(c.label, func(t *testing.T) { recordMeeting(t, c) })
		}
		return
	}
	s := startSite(t, clients)
	early := max(2, len(clients)-1)
	for i := range early {
		s.addPage(clients[i%len(clients)]).join()
	}
	s.check("join", time.Now(), s.pages)
	for _, step := range []struct {
		name string
		run  func(step string)
	}{
		{"late join", func(step string) { s.joinLate(step, clients[early%len(clients)]) }},
		{"rename", s.rename},
		{"vote", s.vote},
		{"screen", s.shareScreens},
		{"reload", s.reload},
		{"captions", s.readCaptions},
		{"network drop", s.interruptNetwork},
		{"drain", s.drain},
		{"crash", s.crash},
		{"restart", s.restart},
	} {
		if regexp.MustCompile(*onlySteps).MatchString(step.name) {
			step.run(step.name)
		}
	}
	s.savePages("end")
}

func (s *site) joinLate(step string, c client) {
	s.addPage(c).join()
	s.check(step, time.Now(), s.pages)
}

func (s *site) rename(step string) {
	i := slices.IndexFunc(s.pages, func(p *page) bool { return p.can("rename") })
	if i < 0 {
		s.Log("NOT TESTED: none of these clients can change its name")
		return
	}
	s.pages[i].name = "Zoe"
	s.pages[i].call("rename", "Zoe")
	s.check(step, time.Now(), s.pages)
}

func (s *site) shareScreens(step string) {
	for _, p := range s.pages {
		if !p.can("share") {
			s.Logf("NOT TESTED: %s shares a screen only with a browser extension", p.label)
			continue
		}
		p.sharing = true
		p.call("share", true)
		s.check(step+" "+p.name[:1], time.Now(), s.pages)
		p.sharing = false
		p.call("share", false)
	}
}

func (s *site) reload(step string) {
	for _, p := range s.pages {
		p.join()
	}
	s.check(step, time.Now(), s.pages)
}

func (s *site) interruptNetwork(step string) {
	restore := dropNetwork(s.T)
	<-time.After(10 * time.Second)
	for _, p := range s.pages {
		if tones, _ := eval[[]int](p, "probe.findTones()"); len(tones) > 0 {
			s.Errorf("%s hears %v without a network", p.name, tones)
		}
	}
	restore()
	s.check(step, time.Now(), s.pages)
}

// drain restarts both nodes in turn, so that every page is disconnected.
func (s *site) drain(step string) {
	for _, n := range s.nodes {
		s.checkReturn(step+" of "+n.name(), n, func() { n.stop(syscall.SIGTERM) })
		n.start()
	}
}

// crash kills the first node, which has all pages after the drain. The last page moves away before, as a witness.
func (s *site) crash(step string) {
	witness := s.pages[len(s.pages)-1]
	witness.node.Store(1)
	witness.join()
	s.check("move", time.Now(), s.pages)
	s.checkReturn(step, s.nodes[0], func() { s.nodes[0].stop(syscall.SIGKILL) })
}

// restart kills and starts the second node, which is the only one after the crash.
func (s *site) restart(step string) {
	s.checkReturn(step, s.nodes[1], func() {
		s.nodes[1].stop(syscall.SIGKILL)
		s.nodes[1].start()
	})
}

// checkReturn causes a fault of a node, and checks the pages that need no help. The others then join again.
func (s *site) checkReturn(step string, n *process, fault func()) {
	var automatic, manual []*page
	for _, p := range s.pages {
		if p.returns || int(p.node.Load()) != n.number {
			automatic = append(automatic, p)
		} else {
			manual = append(manual, p)
		}
	}
	before := s.participantIDs()
	fault()
	if gap := s.check(step, time.Now(), automatic); gap > *maxGap {
		s.Errorf("%s: the longest gap is %.1f s, want at most %s", step, gap.Seconds(), *maxGap)
	}
	for _, p := range manual {
		p.join()
	}
	if len(manual) > 0 {
		s.check(step+" and manual joins", time.Now(), s.pages)
	}
	for _, p := range automatic {
		if p.keepsID && s.participantIDs()[p.name] != before[p.name] {
			s.Errorf("%s: %s has returned as another participant", step, p.name)
		}
	}
}

// recordMeeting writes the transcript of two pages of a client.
func recordMeeting(t *testing.T, c client) {
	s := startSite(t, []client{c})
	server, err := transport.Remote("http://" + s.nodes[0].addr())
	s.must(err)
	r := record.NewTranscriber(c.dialect, "two pages of "+c.label+" meet")
	if c.dialect == "livekit" {
		r.Decode(map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}})
	}
	s.recorder = r.Proxy(server)
	s.addPage(c).join()
	if c.dialect == "ahoy" { // the first page has created a conference with this title, and a generated ID
		var list struct{ Rooms []admin.Room }
		s.must(s.nodes[0].callAdmin(http.MethodGet, "rooms", nil, &list))
		s.room = list.Rooms[slices.IndexFunc(list.Rooms, func(r admin.Room) bool { return r.Title == s.room })].ID
	}
	s.joinLate("join", c)
	s.rename("rename")
	s.must(r.Close())
	file, err := os.Create(filepath.Join(*recordDir, c.label+".jsonl"))
	s.must(err)
	defer file.Close()
	s.must(r.Script().Write(file))
}
