//go:build long && !race

package days

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/bridge/store/pgtest"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// Two recorded meetings outlast a failover, the return of the former primary, and a restart of all nodes. The second
// meeting and all decisions come after a lagging standby has lost its primary.
func TestMeetingsOutlastAFailover(t *testing.T) {
	for _, standby := range []string{"current", "lagging"} {
		t.Run(standby, func(t *testing.T) { meetThroughFailover(t, standby == "lagging") })
	}
}

func meetThroughFailover(t *testing.T, lags bool) {
	d := startFailoverDay(t)
	ctx, n1, n2, n3 := t.Context(), d.nodes[0], d.nodes[1], d.nodes[2]
	d.setPassword("first password", "create", "board", "--keep", "--keep-chat", "10")
	d.link, d.lostLink, d.lateLink = n1.link("board"), n1.link("board"), n1.link("board")
	host := n2.browser("Host", "192.0.2.1")
	host.is(inside, host.join("board", n1.link("board", "--moderator")))
	n1.speak("board", "Ann", "first password", 500)
	n3.speak("board", "Ben", "first password", 1300)
	board := n1.record("board")
	d.key, d.lostKey = d.createStreamKey(), d.createStreamKey()
	d.visit("board", "first password")
	must(t, d.standby.AwaitReplay(ctx, d.postgres))

	if lags {
		must(t, d.standby.StopReplication(ctx))
	}
	d.eve = n3.browser("Eve", "203.0.113.1")
	d.eve.is(inside, d.eve.join("board", d.link))
	host.do("ban", fields{"target": d.eve.id})
	d.revoke(d.lostLink)
	must(t, n2.api().DeleteStreamKey(ctx, d.lostKey.ID))
	d.setPassword("second password", "password", "board")
	host.do("say", fields{"text": "before the failover"})
	d.setPassword("late password", "create", "late", "--keep")
	n2.speak("late", "Cem", "late password", 2200)
	late := n2.record("late")
	d.visit("board", "second password")
	d.visit("late", "late password")
	<-time.After(5 * time.Second) // the recordings get audio from before the failover
	if !lags {
		must(t, d.standby.AwaitReplay(ctx, d.postgres))
	}

	must(t, d.postgres.Crash(ctx))
	must(t, d.standby.Promote(ctx))
	for _, n := range d.nodes {
		eventually(t, n.name+" uses the standby", func() bool { _, err := n.try("room", "link", "board"); return err == nil })
	}
	d.revoke(d.lateLink)
	d.expectJoins("after the failover")

	must(t, d.postgres.Restart(ctx))
	var created []string
	for i := range 30 {
		created = append(created, fmt.Sprint("room-", i))
		d.nodes[i%3].run("room", "create", created[i], "--keep")
		if i%10 == 5 {
			d.expectJoins("beside the former primary")
		}
		<-time.After(time.Second) // connections are renewed meanwhile, and a lost lease would expire
	}
	d.visit("late", "late password")
	board.expectVoices(500, 1300)
	late.expectVoices(2200)
	d.events.expectHistory(t, "board", "late")

	for _, n := range d.nodes {
		n.crash()
	}
	d.start()
	d.expectJoins("after the restart")
	host.is(inside, host.reconnect())
	host.sees("snapshot", "before the failover")
	n2.prints(n2.run("room", "list"), created...)
	n3.prints(n3.run("recorder", "list"), board.id, late.id)
	d.events.expectHistory(t, "board", "late")
}

type failoverDay struct {
	*cluster
	standby *pgtest.Server
	events  *eventLog
	guests  int
	eve     *browser // banned

	link, lostLink, lateLink string          // valid; revoked before the failover; revoked after it
	key, lostKey             admin.StreamKey // valid; deleted before the failover
}

func startFailoverDay(t *testing.T) *failoverDay {
	d := &failoverDay{cluster: installCluster(t, "n1", "n2", "n3"), events: &eventLog{byID: map[string]event{}}}
	var err error
	d.standby, err = d.postgres.AsyncStandby(t.Context())
	must(t, err)
	t.Cleanup(func() { d.standby.Close() })
	receiver := httptest.NewServer(d.events)
	t.Cleanup(receiver.Close)
	d.configure(`{store: {url: %q}, load: {cores: -1}, whip: {enabled: true}, webhooks: [{url: %q, secret: the secret of the webhook receiver, unlisted: true}]}`,
		pgtest.At(d.database, d.postgres, d.standby), receiver.URL)
	for _, n := range d.nodes {
		n.configure(`recorder: {dir: %q, min_free: 0}`, n.file("recordings"))
		n.addDialects(`dialects: [{name: ahoy}]`)
	}
	d.start()
	return d
}

func (d *failoverDay) setPassword(password string, command ...string) {
	must(d.t, os.WriteFile(d.nodes[0].file("password"), []byte(password), 0o600))
	d.nodes[0].run(slices.Concat([]string{"room"}, command, []string{"--password-file", "password"})...)
}

func (d *failoverDay) revoke(link string) {
	d.nodes[2].run("room", "link", "board", "--revoke", "https://"+domain+"/?room=board#key="+link)
}

func (d *failoverDay) createStreamKey() admin.StreamKey {
	key, err := d.nodes[0].api().CreateStreamKey(d.t.Context(), admin.StreamKeyRequest{Room: "board", Name: "Encoder"})
	must(d.t, err)
	return key
}

// admitsEncoder sends a WHIP offer, and ends the session if that succeeds.
func (d *failoverDay) admitsEncoder(key admin.StreamKey) bool {
	devices := synth.NewClient(synth.Config{FewCodecs: true})
	defer devices.Close()
	peer, err := devices.Peer()
	must(d.t, err)
	defer peer.Close()
	must(d.t, peer.Publish(true, false))
	offer, err := peer.Offer(d.t.Context())
	must(d.t, err)
	header := proxyHeader(fmt.Sprint("198.51.100.", d.guests))
	header.Set("Content-Type", "application/sdp")
	header.Set("Authorization", "Bearer "+key.Key)
	response, _ := d.nodes[1].request(header, http.MethodPost, "/whip/board", offer)
	if response.StatusCode != http.StatusCreated {
		return false
	}
	session, err := response.Location()
	must(d.t, err)
	d.nodes[1].request(header, http.MethodDelete, session.Path, "")
	return true
}

// tryJoin lets a new guest join and leave, each on the next node and from another address.
func (d *failoverDay) tryJoin(room, credential string) string {
	d.guests++
	guest := d.nodes[d.guests%3].browser(fmt.Sprint("Guest ", d.guests), fmt.Sprint("198.51.100.", d.guests))
	outcome := guest.join(room, credential)
	if outcome == inside {
		guest.leave()
	}
	return outcome
}

func (d *failoverDay) visit(room, credential string) {
	d.t.Helper()
	if outcome := d.tryJoin(room, credential); outcome != inside {
		d.t.Fatalf("a guest of %s: %s", room, outcome)
	}
}

func (d *failoverDay) expectJoins(when string) {
	d.t.Helper()
	for _, c := range []struct {
		name, room, credential string
		admitted               bool
	}{
		{"a valid link", "board", d.link, true},
		{"the link revoked before the failover", "board", d.lostLink, false},
		{"the link revoked after it", "board", d.lateLink, false},
		{"the replaced password", "board", "first password", false},
		{"the new password", "board", "second password", true},
		{"the second room's password", "late", "late password", true},
	} {
		for range d.nodes {
			if outcome := d.tryJoin(c.room, c.credential); (outcome == inside) != c.admitted {
				d.t.Errorf("%s, %s: %s", when, c.name, outcome)
			}
		}
	}
	if valid, deleted := d.admitsEncoder(d.key), d.admitsEncoder(d.lostKey); !valid || deleted {
		d.t.Errorf("%s, the valid stream key admits: %t; the deleted one: %t", when, valid, deleted)
	}
	if outcome := d.eve.join("board", d.link); outcome != "banned" {
		d.t.Errorf("%s, the banned guest: %s", when, outcome)
	}
}

// beeper implements synth.RealMedia.
type beeper struct{ audio, video capturetest.Clip }

func (b beeper) Audio(at time.Duration) []byte        { return b.audio.At(at) }
func (b beeper) Video(_ int, at time.Duration) []byte { return b.video.At(at) }

// speak joins a participant who beeps at a frequency, in Hz.
func (s *site) speak(room, name, password string, frequency float64) {
	media := beeper{capturetest.Audio(s.t, frequency), capturetest.Video(s.t, "VP8", "red", 64, 36)}
	kind, _ := driver.Lookup("ahoy")
	client := kind.New(driver.Options{
		Addr: s.http, Path: "/ahoy", Name: name, Secrets: map[bridge.Role]string{bridge.Speaker: password},
		Media: synth.Config{Real: media, FewCodecs: true, FPS: int(time.Second / capturetest.VideoInterval)},
	})
	s.t.Cleanup(client.Close)
	ctx := limitTime(s.t, testkit.Timeout)
	must(s.t, client.Join(ctx, room, bridge.Speaker))
	must(s.t, client.Publish(ctx, bridge.Camera))
}

type runningRecording struct {
	*site
	id      string
	started time.Time
}

func (s *site) record(room string) runningRecording {
	r := runningRecording{site: s, id: s.run("recorder", "start", room, "--audio-only")}
	r.await(recording.Active)
	r.started = time.Now()
	return r
}

func (r runningRecording) await(state recording.State) (now admin.MediaRecording) {
	r.t.Helper()
	eventually(r.t, "the recording is "+string(state), func() bool {
		now, _ = r.api().Recording(r.t.Context(), r.id)
		return now.State == state
	})
	return now
}

// expectVoices stops the recording, and checks that it has each beep of the voices.
func (r runningRecording) expectVoices(frequencies ...int) {
	r.t.Helper()
	length := time.Since(r.started)
	r.run("recorder", "stop", r.id)
	file, err := os.Create(r.file(r.id + ".ogg"))
	must(r.t, err)
	defer file.Close()
	must(r.t, r.api().DownloadRecording(r.t.Context(), r.id, r.await(recording.Complete).Files[0].Name, file))
	for _, frequency := range frequencies {
		beeps := capturetest.Beeps(r.t, file.Name(), frequency, 0, length)
		r.t.Logf("%d Hz: %d beeps in %v", frequency, len(beeps), length.Round(time.Second))
		if len(beeps) < int(length/capturetest.Period)-1 {
			r.t.Errorf("the recording lacks beeps of %d Hz; it has %v", frequency, beeps)
		}
	}
}

type event struct {
	Room, Type string
	Number     int
	Data       struct {
		ID          string
		Participant struct{ ID string }
	}
}

// eventLog is a webhook receiver that ignores repeated IDs, as the manual advises.
type eventLog struct {
	mu   sync.Mutex
	byID map[string]event
	all  []event
}

func (l *eventLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e event
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, repeated := l.byID[r.Header.Get("webhook-id")]; !repeated {
		l.byID[r.Header.Get("webhook-id")] = e
		l.all = append(l.all, e)
	}
}

func (l *eventLog) list(room string) []event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.all), func(e event) bool { return e.Room != room })
}

// expectHistory checks that each room's events have consecutive numbers, and report every join and departure once.
func (l *eventLog) expectHistory(t *testing.T, rooms ...string) {
	t.Helper()
	for _, room := range rooms {
		eventually(t, "the recording of "+room+" is reported", func() bool {
			return slices.ContainsFunc(l.list(room), func(e event) bool { return e.Type == "recording_ready" })
		})
		var history, faults []string
		present, last := map[string]bool{}, 0
		for _, e := range l.list(room) {
			name := fmt.Sprint(e.Number, " ", e.Type)
			history = append(history, name)
			valid := e.Number == last+1 && (e.Type == "room") == (last == 0)
			switch last = e.Number; e.Type {
			case "joined":
				valid, present[e.Data.Participant.ID] = valid && !present[e.Data.Participant.ID], true
			case "left":
				valid, present[e.Data.ID] = valid && present[e.Data.ID], false
			case "closed":
				present, last = map[string]bool{}, 0
			}
			if !valid {
				faults = append(faults, name)
			}
		}
		if len(faults) > 0 {
			t.Errorf("%s has invalid events %q in: %s", room, faults, strings.Join(history, ", "))
		}
	}
}
