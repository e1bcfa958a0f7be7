//go:build !race || long

package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/gate/oidctest"
	"dragoman/bridge/notify"
	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/k3k/client"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// releasedDir holds data that release 8fd3ada wrote. Its README lists the rooms.
const releasedDir = "testdata/8fd3ada"

// manifest has the plain credentials of the released data, and the expected content.
type manifest struct {
	Credentials map[string]string
	Event       client.Place
	Mailed      map[string]string // invitation codes, by recipient
	Records     store.Counts
	Webhooks    []string // bodies
	Recording   string
	Files       map[string]string // SHA-256 of the recording's files
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestReleasedData starts a node on the released store, and one on the restored backup, and uses every credential.
func TestReleasedData(t *testing.T) {
	t.Parallel()
	var m manifest
	text, err := os.ReadFile(releasedDir + "/manifest.json")
	noError(t, err)
	noError(t, json.Unmarshal(text, &m))
	for _, source := range []string{"store", "backup"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			noError(t, os.CopyFS(dir, os.DirFS(releasedDir)))
			file := filepath.Join(dir, "dragoman.db")
			cfg := store.Config{URL: "sqlite:" + file, Key: bridge.Secret(m.Credentials["store.key"])}
			if source == "backup" {
				noError(t, os.Remove(file))
				restoreReleased(t, cfg)
			}
			m.checkRecords(t, cfg)

			var delivered sync.Map
			receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				delivered.Store(string(body), true)
			}))
			t.Cleanup(receiver.Close)
			readdressWebhooks(t, file, receiver.URL)
			issuer, err := oidctest.Start()
			noError(t, err)
			t.Cleanup(func() { noError(t, issuer.Stop()) })
			p := startProduction(t, dir, func(c *config.Config) {
				c.Store.Key, c.WHIP.Enabled = cfg.Key, true
				c.OIDC.Issuer, c.OIDC.Name, c.OIDC.ClientIDs = issuer.URL(), "idp", []string{oidctest.Mustang}
				c.SIP.Listen, c.SIP.RTPPorts = "127.0.0.1:0", ""
				c.SIP.Trunks = []config.SIPTrunk{{Name: "pbx", Addresses: []string{"127.0.0.1"}}}
				c.Recorder.Dir, c.Recorder.FFmpeg = filepath.Join(dir, "recordings"), ""
				c.Webhooks = []notify.Webhook{{URL: receiver.URL, Secret: apiSecret}}
			})
			run := func(name string, check func(production)) {
				t.Run(name, func(t *testing.T) { check(production{p.Node, t}) })
			}
			run("links", m.checkLinks)
			run("invitations", m.checkInvitations)
			run("event", func(p production) { m.checkEvent(p, issuer) })
			run("stream keys", m.checkStreamKeys)
			run("calls", m.checkCalls)
			run("bans", m.checkBans)
			run("recording", m.checkRecording)
			for _, body := range m.Webhooks {
				waitUntil(t, "the webhook "+body, func() bool { _, ok := delivered.Load(body); return ok })
			}
		})
	}
}

func restoreReleased(t *testing.T, cfg store.Config) {
	data, err := os.ReadFile(releasedDir + "/dragoman.backup")
	noError(t, err)
	backup, err := store.ReadBackup(bytes.NewReader(data))
	noError(t, err)
	_, err = backup.Restore(t.Context(), cfg, store.RestoreOptions{})
	noError(t, err)
	db, err := store.OpenExisting(t.Context(), cfg) // as "dragoman store queue release" does
	noError(t, err)
	noError(t, db.HoldQueuesIfMoved(t.Context()))
	noError(t, db.ReleaseHeld(t.Context()))
	noError(t, db.Close())
}

// readdressWebhooks assigns the queued webhooks to a URL with a free port. It derives the receiver's ID as the
// release does.
func readdressWebhooks(t *testing.T, file, url string) {
	db, err := sql.Open("sqlite", file)
	noError(t, err)
	defer db.Close()
	id := sha256.Sum256([]byte(" 0 " + url))
	for _, table := range []string{"webhook_queues", "webhook_events"} {
		_, err := db.Exec("UPDATE "+table+" SET receiver = $1", hex.EncodeToString(id[:12]))
		noError(t, err)
	}
}

func (m manifest) checkRecords(t *testing.T, cfg store.Config) {
	db, err := store.Open(t.Context(), cfg)
	noError(t, err)
	defer db.Close()
	report, err := db.Check(t.Context())
	if err != nil || len(report.Problems) > 0 {
		t.Fatalf("%q, %v", report.Problems, err)
	}
	for _, want := range m.Records {
		if !slices.Contains(report.Records, want) {
			t.Errorf("want %v among the records %v", want, report.Records)
		}
	}
}

func (m manifest) checkLinks(p production) {
	for _, c := range []struct{ name, room, role string }{
		{"password", "board", "speaker"},
		{"guest link", "board", "speaker"},
		{"moderator link", "board", "moderator"},
		{"link of a configured room", "hall", "moderator"},
	} {
		p.admits("ahoy", c.name, c.room, m.Credentials[c.name])
		if got := p.participant(c.room, c.name).Role; got != c.role {
			p.t.Errorf("the %s gives the role %s, want %s", c.name, got, c.role)
		}
	}
	p.refuses("ahoy", "Eve", "board", m.Credentials["revoked link"])
}

func (m manifest) checkInvitations(p production) {
	p.admits("livekit", "Lena", "invited", "")
	p.admits("ahoy", "Gus", "invited", m.Credentials["invitation"])
	p.refuses("ahoy", "Eve", "invited", m.Credentials["revoked invitation"])
}

func (m manifest) checkEvent(p production, issuer *oidctest.Issuer) {
	ctx, cancel := context.WithTimeout(p.t.Context(), testkit.Timeout)
	defer cancel()
	addr, path := p.Place("k3k")
	r := &k3kRoom{T: p.t, ctx: ctx, base: addr + path}
	pass, err := r.login(issuer, "ann", "ann's word").Start(ctx, m.Event.Room, "")
	if self, err := r.enter("Ann", pass, err).Self(ctx); err != nil || self.Control.Role != "moderator" {
		p.t.Errorf("the owner is %+v, %v", self, err)
	}
	for _, code := range []string{m.Event.Invite, m.Mailed["gus@example.org"], m.Mailed["ida@example.org"]} {
		pass, err := r.rest("").StartInvited(ctx, code, m.Credentials["event password"], "")
		_, err = r.enter("Guest", pass, err).Self(ctx)
		noError(p.t, err)
	}
}

// postOffer sends a WHIP or WHEP offer, and checks the status.
func postOffer(t *testing.T, want int, url, key string) {
	t.Helper()
	devices := synth.NewClient(synth.Config{Sparse: true, FewCodecs: true})
	t.Cleanup(devices.Close)
	peer, err := devices.Peer()
	noError(t, err)
	defer peer.Close()
	if strings.Contains(url, "/whep/") {
		noError(t, peer.Subscribe(1, 1))
	} else {
		noError(t, peer.Publish(true, true))
	}
	offer, err := peer.Offer(t.Context())
	noError(t, err)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(offer))
	noError(t, err)
	r.Header, r.Close = http.Header{"Content-Type": {"application/sdp"}, "Authorization": {"Bearer " + key}}, true
	resp, err := http.DefaultClient.Do(r)
	noError(t, err)
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != want {
		t.Fatalf("%s: status %d, want %d: %s", url, resp.StatusCode, want, text)
	}
}

func (m manifest) checkStreamKeys(p production) {
	postOffer(p.t, 201, p.URL()+"/whip/board", m.Credentials["stream key"])
	p.participant("board", "stream key")
	postOffer(p.t, 201, p.URL()+"/whep/board", m.Credentials["play key"])
	postOffer(p.t, 401, p.URL()+"/whip/board", m.Credentials["play key"])
	postOffer(p.t, 201, p.URL()+"/whip/board", m.Credentials["key older than its room"])

	_, err := p.operator().Create(p.t.Context(), admin.Spec{ID: "later", Password: new("unknown to the encoder")})
	noError(p.t, err)
	postOffer(p.t, 201, p.URL()+"/whip/later", m.Credentials["key without a room"])

	postOffer(p.t, 201, p.URL()+m.Credentials["ingress path"], m.Credentials["ingress key"])
	p.participant("studio", "Ingress")
}

func (m manifest) checkCalls(p production) {
	for _, c := range []struct{ room, number, keys string }{
		{"board", "100", m.Credentials["dial-in ID"] + m.Credentials["dial-in PIN"]},
		{m.Event.Room, "100", m.Credentials["event dial-in ID"] + m.Credentials["event dial-in PIN"]},
		{"support", "200", m.Credentials["dispatch rule PIN"] + "#"},
	} {
		conn, err := net.Dial("tcp", p.Ports().SIP)
		noError(p.t, err)
		phone := siptest.NewPhone(p.t, conn, "+49301234567", c.number)
		phone.Call()
		phone.Press(c.keys)
		waitUntil(p.t, "the caller in "+c.room, func() bool {
			r, _ := p.operator().Room(p.t.Context(), c.room) // the call may have to start the room
			return slices.ContainsFunc(r.Participants, func(in admin.Participant) bool { return in.Dialect == "sip" })
		})
		phone.Do(200, "BYE", "")
	}
}

func (m manifest) checkBans(p production) {
	p.refuses("ahoy", "Eve", "guarded", "")
	p.refuses("livekit", "Mallory", "guarded", "")
	postOffer(p.t, 403, p.URL()+"/whip/guarded", m.Credentials["banned key"])
	p.admits("livekit", "Lena", "guarded", "")

	noError(p.t, p.operator().LiftBans(p.t.Context(), "guarded"))
	p.admits("ahoy", "Eve", "guarded", "")
	p.admits("livekit", "Mallory", "guarded", "")
	postOffer(p.t, 201, p.URL()+"/whip/guarded", m.Credentials["banned key"])
}

func (m manifest) checkRecording(p production) {
	r, err := p.operator().Recording(p.t.Context(), m.Recording)
	if err != nil || len(r.Files) != len(m.Files) {
		p.t.Fatalf("%+v, %v", r, err)
	}
	for name, want := range m.Files {
		sum := sha256.New()
		noError(p.t, p.operator().DownloadRecording(p.t.Context(), r.ID, name, sum))
		if hex.EncodeToString(sum.Sum(nil)) != want {
			p.t.Errorf("%s differs from the file that the release served", name)
		}
	}
}
