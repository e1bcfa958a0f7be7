//go:build long

package livekit_test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/cluster/livekit"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// isolatedVariable marks a test process that has its own network namespace.
const isolatedVariable = "DRAGOMAN_TEST_ISOLATED"

// remoteSite is a server and its client Lucy, behind a firewall that separates them from all later sockets.
type remoteSite struct {
	*livekittest.Server
	t          *testing.T
	lucy       *livekittest.Client
	isDragoman bool
	ports      string
}

// withRemoteSites runs a test against both kinds of servers, each in a process with its own network namespace. It needs root.
func withRemoteSites(t *testing.T, test func(*testing.T, *remoteSite)) {
	t.Parallel()
	for _, kind := range []string{"Dragoman", "LiveKit"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			if os.Getenv(isolatedVariable) != "" {
				test(t, startRemoteSite(t, kind == "Dragoman"))
				return
			}
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/"))
			cmd.Env = append(os.Environ(), isolatedVariable+"=1")
			cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			must(t, err)
		})
	}
}

func runTool(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", name, err, out)
	}
	return string(out)
}

func startRemoteSite(t *testing.T, isDragoman bool) *remoteSite {
	runTool(t, "ip", "link", "set", "lo", "up")
	s := &remoteSite{t: t, isDragoman: isDragoman}
	if isDragoman {
		n := node.Start(t, node.Options{Config: func(c *config.Config) {
			keys := []any{map[string]any{"key": livekittest.Key, "secret": livekittest.Secret}}
			c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{"keys": keys}}}
		}})
		livekittest.ShareRunning(n.Ports().HTTP + "/livekit")
		s.Server = livekittest.Share(t)
	} else {
		s.Server = livekittest.Start(t, livekittest.Options{TCP: true})
	}
	s.lucy = s.Join(t, "meeting", "lucy", livekittest.JoinOptions{})
	must(t, livekittest.Send(s.lucy, lksdk.UserData([]byte("opens the sockets of the publisher"))))
	for _, port := range regexp.MustCompile(`:(\d+)\s`).FindAllStringSubmatch(runTool(t, "ss", "-Hantu"), -1) {
		s.ports += port[1] + ","
	}
	return s
}

// filter replaces the firewall's rules for the packets between the sites.
func (s *remoteSite) filter(rules string) {
	runTool(s.t, "nft", fmt.Sprintf(`add table inet sites; delete table inet sites; table inet sites { chain input {
		type filter hook input priority 0; th sport {%[1]s} th dport {%[1]s} accept; %s; }; }`, s.ports, rules))
}

// meet returns a local participant whose chat has reached Lucy.
func (s *remoteSite) meet() (*site, *guest) {
	here := newSite(s.t, "here", settings(s.Server, "there"))
	ann := here.join("meeting", "Ann")
	ann.sees("lucy")
	ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "hello"})
	waitRemoteNotice(s.t, s.lucy, "hello")
	return here, ann
}

// waitNotice waits for a notice at each site that is a Dragoman.
func (s *remoteSite) waitNotice(local *guest, kind bridge.NoticeKind) {
	s.t.Helper()
	start := time.Now()
	local.waitNotice(catalog.English().Text(kind))
	here := time.Since(start)
	if s.isDragoman {
		waitRemoteNotice(s.t, s.lucy, catalog.English().Text(kind))
	}
	s.t.Logf("%s: local after %v, at both sites after %v", kind, here, time.Since(start))
	if time.Since(start) > 15*time.Second {
		s.t.Errorf("%s took more than 15 s", kind)
	}
}

func (s *remoteSite) countChat(text string) int {
	return s.lucy.Times(livekittest.Told{What: lkguest.Said, Text: text}) + s.lucy.Times(livekittest.Told{What: lkguest.Whispered, Text: text})
}

// expectNoNotice checks that no notice so far contains a text.
func (g *guest) expectNoNotice(text string) {
	g.t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, e := range g.events {
		data, _ := e.(bridge.Data)
		if got := catalog.English().Format(data.AsNotice()); data.Topic == bridge.TopicNotice && strings.Contains(got, text) {
			g.t.Errorf("%s reads %q", g.name, got)
		}
	}
}

func TestShortCut(t *testing.T) {
	withRemoteSites(t, func(t *testing.T, s *remoteSite) {
		_, ann := s.meet()
		s.filter("drop")
		ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "meanwhile"})
		<-time.After(5 * time.Second)
		s.filter("accept")
		<-time.After(15 * time.Second)
		ann.expectNoNotice("")
		if s.countChat("meanwhile") != 1 || s.countChat("") != 2 {
			t.Errorf("Lucy has %d messages, want only Ann's two", s.countChat(""))
		}
	})
}

func TestCutDelaysChat(t *testing.T) {
	withRemoteSites(t, func(t *testing.T, s *remoteSite) {
		_, ann := s.meet()
		s.filter("drop")
		end := time.After(25 * time.Second)
		ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "public"})
		ann.do(bridge.Say{ID: bridge.NewMessageID(), To: ann.waitNamed("lucy").ID, Text: "private"})
		s.waitNotice(ann, bridge.NoticeSiteInterrupted)
		ann.wait("Lucy to be away", func() bool { return ann.one("lucy").Away })
		<-end
		s.filter("accept")
		s.waitNotice(ann, bridge.NoticeSiteRestored)
		waitRemoteNotice(t, s.lucy, "public")
		waitRemoteNotice(t, s.lucy, "private")
		if n := s.countChat("public"); n != 1 {
			t.Errorf("the public message has arrived %d times", n)
		}
		ann.expectNoNotice("admitted")
	})
}

func TestLongCut(t *testing.T) {
	withRemoteSites(t, func(t *testing.T, s *remoteSite) {
		here, ann := s.meet()
		s.filter("drop")
		end := time.After(90 * time.Second)
		ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "lost"})
		s.waitNotice(ann, bridge.NoticeSiteInterrupted)
		ben := here.join("meeting", "Ben")
		s.waitNotice(ben, bridge.NoticeSiteInterrupted)
		<-end
		ann.waitNotice("Your message was not delivered to the other server: it cannot be reached.")
		s.filter("accept")
		s.waitNotice(ben, bridge.NoticeSiteRestored)
		ann.sees("Ben", "lucy")
		ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "again"})
		waitRemoteNotice(t, s.lucy, "again")
		ann.expectNoNotice("not admitted")
		ben.expectNoNotice("admitted")
	})
}

func TestWithoutUDP(t *testing.T) {
	withRemoteSites(t, func(t *testing.T, s *remoteSite) {
		address, err := url.Parse(s.URL())
		must(t, err)
		s.filter(fmt.Sprintf("tcp sport %[1]s accept; tcp dport %[1]s accept; drop", address.Port()))
		got, err := livekit.Reach(within(t), settings(s.Server, "there"))
		if err != nil || !got.NoMedia {
			t.Errorf("with only signalling: %+v, %v", got, err)
		}
		s.filter("meta l4proto udp drop")
		got, err = livekit.Reach(within(t), settings(s.Server, "there"))
		if err != nil || got.Path != bridge.PathTCP {
			t.Errorf("without UDP: %+v, %v", got, err)
		}
		_, ann := s.meet()
		ann.expectNoNotice("admitted")
	})
}

func TestUDPFailsDuringMeeting(t *testing.T) {
	withRemoteSites(t, func(t *testing.T, s *remoteSite) {
		_, ann := s.meet()
		s.filter("meta l4proto udp drop")
		ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "meanwhile"})
		<-time.After(15 * time.Second) // until ICE has failed
		waitRemoteNotice(t, s.lucy, "meanwhile")
		ann.sees("lucy")
	})
}
