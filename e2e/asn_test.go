//go:build !race || long

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/mail"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	ics "github.com/arran4/golang-ical"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/notify/smtptest"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestModeratorOfASN checks that an asn moderator can mute and kick a participant of another dialect. The server
// stops forwarding the media, and all dialects report the change.
func TestModeratorOfASN(t *testing.T) {
	ctx := t.Context()
	m := &meeting{T: t, home: t, ctx: ctx, node: node.Start(t, node.Options{}), room: "moderated"}
	asn, _ := driver.Lookup("asn")
	ahoy, _ := driver.Lookup("ahoy")
	anna := m.enter(asn, "Anna")
	ben := m.enter(ahoy, "Ben")
	people := []driver.Member{anna, ben}
	for _, d := range driver.Dialects() {
		people = append(people, m.enter(d, "Witness "+d.Name))
	}
	m.waitForMedia(people, people)
	others := append([]driver.Member{anna}, people[2:]...)
	m.do("mute", func(ctx context.Context) error { return anna.Driver.(driver.Muter).MuteOther(ctx, "Ben", true) })
	for _, p := range people {
		if p.Shows(driver.Muted) {
			m.saw(p, driver.Sight{What: driver.Muted, Who: "Ben"})
		}
	}
	m.each(others, "video continues without audio", func(ctx context.Context, p driver.Member) error {
		if err := p.Deaf(ctx, "Ben"); err != nil {
			return err
		}
		before, _, err := p.Received(ctx, "Ben")
		_, unseen := p.Sees(ctx, "Ben", bridge.Camera)
		after, _, uncounted := p.Received(ctx, "Ben")
		if err = errors.Join(err, unseen, uncounted); err == nil && (before.Packets == 0 || after.Packets != before.Packets) {
			err = fmt.Errorf("audio packet count went from %d to %d, want it unchanged and above 0", before.Packets, after.Packets)
		}
		return err
	})
	m.do("remove", func(ctx context.Context) error { return anna.Kick(ctx, "Ben") })
	m.saw(ben, driver.Sight{What: driver.ThrownOut})
	for _, p := range others {
		m.saw(p, driver.Sight{What: driver.Left, Who: "Ben"})
	}
	m.waitForMedia(others, others)
	for _, p := range others {
		m.expectCount(p, driver.Sight{What: driver.Left, Who: "Ben"}, 1)
	}
	// An asn client that joined without a token is not a moderator.
	refused, ok := errors.AsType[*driver.Refused](people[3].Kick(ctx, "Anna"))
	if people[3].Dialect != "asn" || !ok || refused.Code != "403" {
		t.Errorf("%s kicks the moderator: got %v, want a 403 refusal", people[3].Name, refused)
	}
}

// serverEnv makes this test binary run as a node, so that a test can kill it.
const serverEnv = "DRAGOMAN_E2E_SERVER"

// childNodeConfig configures a node in a child process.
type childNodeConfig struct{ Dir, Mail string }

// runChildNode starts a node, prints its ports and runs until it is killed.
func runChildNode(text string) int {
	err := func() error {
		var h childNodeConfig
		if err := json.Unmarshal([]byte(text), &h); err != nil {
			return err
		}
		const free = "127.0.0.1:0"
		cfg := config.Development()
		cfg.HTTP.Listen, cfg.Admin.Listen, cfg.Media.UDP, cfg.Media.TCP = free, free, free, free
		cfg.DataDir, cfg.Mail.Server, cfg.Mail.Security, cfg.Mail.From = h.Dir, h.Mail, notify.Plain, "bridge@example.org"
		s, err := serve.New(cfg, serve.Options{Version: "test"})
		if err != nil {
			return err
		}
		if err := s.Start(context.Background()); err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(s.Ports()); err != nil {
			return err
		}
		_, err = os.Stdin.Read(make([]byte, 1)) // the parent holds it open
		return errors.Join(err, s.Close())
	}()
	fmt.Fprintln(os.Stderr, err)
	return 1
}

// startChildNode starts a node in a child process and returns a function that kills it.
func startChildNode(t *testing.T, h childNodeConfig) (p serve.Ports, kill func()) {
	t.Helper()
	text, err := json.Marshal(h)
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Env = append(os.Environ(), serverEnv+"="+string(text))
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	killed := false
	kill = func() {
		if !killed {
			killed = true
			_ = cmd.Process.Kill()
			_ = cmd.Wait() // it was killed
			in.Close()
		}
	}
	t.Cleanup(kill)
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &p)
	}
	if err != nil {
		t.Fatalf("cannot read the node's ports from %q: %v", line, err)
	}
	return p, kill
}

// expectMails waits for one mail per address in want. Each value is the calendar object's method, sequence, UID
// and summary.
func expectMails(t *testing.T, got <-chan smtptest.Mail, want map[string]string) {
	t.Helper()
	for range len(want) {
		select {
		case p := <-got:
			if text := readCalendar(t, p); text != want[p.To] {
				t.Errorf("the mail to %s contains %q, want %q", p.To, text, want[p.To])
			}
			delete(want, p.To)
		case <-time.After(testkit.Timeout):
			t.Fatalf("no mail to %v", want)
		}
	}
}

func readCalendar(t *testing.T, p smtptest.Mail) string {
	t.Helper()
	msg, err := mail.ReadMessage(strings.NewReader(p.Data))
	if err != nil {
		t.Fatalf("%v\n%s", err, p.Data)
	}
	_, params, err := mime.ParseMediaType(msg.Header.Get("Content-Type"))
	if err != nil {
		t.Fatal(err)
	}
	for r := multipart.NewReader(msg.Body, params["boundary"]); ; {
		part, err := r.NextPart()
		if err != nil {
			t.Fatalf("there is no calendar object: %v\n%s", err, p.Data)
		}
		kind, params, err := mime.ParseMediaType(part.Header.Get("Content-Type"))
		if err != nil || kind != "text/calendar" {
			continue
		}
		cal, err := ics.ParseCalendar(part)
		if err != nil || len(cal.Events()) != 1 {
			t.Fatalf("%v\n%s", err, p.Data)
		}
		of := func(c ics.ComponentProperty) string {
			if v := cal.Events()[0].GetProperty(c); v != nil {
				return ics.FromText(v.Value)
			}
			return "?"
		}
		return strings.Join([]string{
			params["method"], of(ics.ComponentPropertySequence), of(ics.ComponentPropertyUniqueId), of(ics.ComponentPropertySummary),
		}, " ")
	}
}

// TestScheduledMeeting checks that a meeting scheduled through asn sends invitations, survives a killed process,
// can be joined by ID from other dialects, and can be updated and cancelled.
func TestScheduledMeeting(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	address, got := smtptest.Start(t)
	h := childNodeConfig{t.TempDir(), address}
	ports, kill := startChildNode(t, h)
	plain := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	const alice = "alice@example.org"
	call := func(operation string, argument, result rose.Value) {
		t.Helper()
		if err := client.Post(ctx, plain, "http://"+ports.HTTP+"/asn", alice, "any", operation, argument, result); err != nil {
			t.Fatalf("%s: %v", operation, err)
		}
	}
	attendee := func(name, mail string) rose.MeetingAttendee {
		return rose.MeetingAttendee{Contact: rose.ConferenceContact{DisplayName: name, Mail: &mail}}
	}
	start := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	var made rose.ScheduleMeetingResult
	call("asnScheduleMeeting", &rose.ScheduleMeetingArgument{
		Subject: "Plans", Start: start, End: start.Add(time.Hour), Notify: true,
		Attendees: []rose.MeetingAttendee{attendee("Tom", "tom@example.org"), attendee("Mia", "mia@example.org")},
	}, &made)
	id := made.Meeting.ConferenceID
	mails := func(what, subject string) map[string]string {
		text := what + " " + id + "@dragoman.invalid " + subject
		return map[string]string{"tom@example.org": text, "mia@example.org": text}
	}
	expectMails(t, got, mails("REQUEST 0", "Plans"))
	kill()

	ports, _ = startChildNode(t, h)
	var list rose.ListScheduledMeetingsResult
	call("asnListScheduledMeetings", new(rose.ListScheduledMeetingsArgument), &list)
	if len(list.Meetings) != 1 || list.Meetings[0].ConferenceID != id || !list.Meetings[0].Start.Equal(start) {
		t.Fatalf("meetings after the restart: %+v", list)
	}
	m := &meeting{T: t, home: t, ctx: ctx, room: id}
	var people []driver.Member
	for _, name := range []string{"spreed", "k3k", "asn"} { // the first one creates the room
		d, _ := driver.Lookup(name)
		p := driver.Member{Name: "Guest of " + name, Dialect: name}
		p.Driver = d.New(driver.Options{Addr: ports.HTTP, Path: "/" + name, Name: p.Name})
		t.Cleanup(p.Close)
		m.do(name+" joins", func(ctx context.Context) error { return p.Join(ctx, id, bridge.NoRole) })
		m.do(name+" publishes", func(ctx context.Context) error { return p.Publish(ctx, bridge.Camera) })
		people = append(people, p)
	}
	m.waitForMedia(people, people)
	list = rose.ListScheduledMeetingsResult{}
	call("asnListScheduledMeetings", new(rose.ListScheduledMeetingsArgument), &list)
	if n := list.Meetings[0].PartyCount; n != int64(len(people)) {
		t.Errorf("%d parties are in the meeting, want %d", n, len(people))
	}
	resp, err := plain.Get("http://" + ports.Admin + "/api/v1/rooms/" + id)
	if err != nil {
		t.Fatal(err)
	}
	room, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	if err != nil || !strings.Contains(string(room), `"Plans"`) {
		t.Errorf("the room was not created from the stored meeting: %s, %v", room, err)
	}
	call("asnUpdateMeeting", &rose.UpdateMeetingArgument{ConferenceID: id, Notify: true, Subject: new("Better plans")}, new(rose.UpdateMeetingResult))
	expectMails(t, got, mails("REQUEST 1", "Better plans"))
	call("asnCancelMeeting", &rose.CancelMeetingArgument{ConferenceID: id, Notify: true}, new(rose.CancelMeetingResult))
	expectMails(t, got, mails("CANCEL 2", "Better plans"))
	m.saw(people[2], driver.Sight{What: driver.ThrownOut})
	_, err = client.Join(ctx, client.Config{URL: "ws://" + ports.HTTP + "/asn/ws"}, client.Ticket{Conference: id, Name: "Late"})
	if r, ok := errors.AsType[*client.Refusal](err); !ok || r.Number != int64(rose.ConferenceEnded) {
		t.Errorf("joining a cancelled meeting: got %v, want ConferenceEnded", err)
	}
}
