//go:build long && !race

package main

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dragoman/bridge/gate/oidctest"
	"dragoman/bridge/store/pgtest"
	asn "dragoman/dialects/asn/client"
	testnode "dragoman/e2e/node"
)

const requestsConfig = `
data_dir: $data
http: {listen: "127.0.0.1:0", public_url: "http://127.0.0.1"}
admin: {listen: "127.0.0.1:0", keys: [{name: test, key: $key}]}
media: {udp: "127.0.0.1:0", tcp: "127.0.0.1:0", advertise: [127.0.0.1]}
store: {url: "$store", key: $key}
drain: {timeout: 0s, spread: 0s}
log: {level: warn}
load: {cores: -1}
budget: {changes_per_hour: 1000000}
history: {retention: 438000h}
lobby: {sign_in: true}
oidc: {issuer: "$issuer", client_ids: [$client]}
recorder: {dir: $data/recordings, ffmpeg: "", min_free: 0}
dialects:
  - {name: k3k}
  - {name: asn, user_file: $data/users, domain: example.org}
`

const yearsPassword = "open sesame"

// A timedRequest is one row of BenchmarkYearsOfRequests. Each step is "METHOD PATH [BODY]". The field "id" of a response
// becomes $id in the next step.
type timedRequest struct {
	name, user string
	steps      []string
}

func timedRequests() []timedRequest {
	const home, k3k, asn = "/lobby/home/api/", "/k3k/v1/", "POST /asn/rest/"
	get := func(name, user, path string) timedRequest { return timedRequest{name, user, []string{"GET " + path}} }
	return []timedRequest{
		get("admin/rooms", "", "/api/v1/rooms"),
		get("admin/room", "", "/api/v1/rooms/$room"),
		get("admin/grants", "", "/api/v1/rooms/$room/grants"),
		get("admin/removed-rooms", "", "/api/v1/removed-rooms"),
		get("admin/users", "", "/api/v1/users"),
		get("admin/users-search", "", "/api/v1/users?search="+busyHost),
		get("admin/user", "", "/api/v1/users/file:"+busyHost),
		get("admin/user-by-mail", "", "/api/v1/users/user12@example.org"),
		get("admin/history", "", "/api/v1/history?from=$past"),
		get("admin/history-room", "", "/api/v1/history?room=team-0&from=$past"),
		get("admin/history-name", "", "/api/v1/history?name="+busyHost+"&from=$past"),
		get("admin/recordings", "", "/api/v1/recorder"),
		get("admin/live", "", "/api/v1/live"),
		get("admin/clients", "", "/api/v1/clients"),
		get("admin/metrics", "", "/metrics"),
		{"admin/create-delete", "", []string{`POST /api/v1/rooms {"id": "studio", "keep": true}`, "DELETE /api/v1/rooms/studio"}},
		get("k3k/me", busyHost, k3k+"users/me"),
		get("k3k/find", busyHost, k3k+"users/find?q=user12"),
		get("k3k/rooms", busyHost, k3k+"rooms"),
		get("k3k/assets", busyHost, k3k+"users/me/assets"),
		get("k3k/events", busyInvitee, k3k+"events?invitees_max=10"),
		get("k3k/upcoming", busyInvitee, k3k+"events?time_min=$now"),
		get("k3k/pending", busyInvitee, k3k+"users/me/pending_invites"),
		get("k3k/event", busyHost, k3k+"events/$meeting?invitees_max=10"),
		{"k3k/create-delete", busyHost, []string{
			"POST " + k3k + `events {"title": "New", "description": "", "is_time_independent": true}`, "DELETE " + k3k + "events/$id",
		}},
		{"asn/upcoming", busyInvitee, []string{asn + `asnListScheduledMeetings {"u8sToken": "$asn"}`}},
		{"asn/year", busyInvitee, []string{asn + `asnListScheduledMeetings {"u8sToken": "$asn", "stFrom": "$past"}`}},
		{"asn/schedule-cancel", busyHost, []string{
			asn + `asnScheduleMeeting {"u8sToken": "$asn", "u8sSubject": "New", "stStart": "$starts", "stEnd": "$ends", "attendees": [], "bNotify": false}`,
			asn + `asnCancelMeeting {"u8sToken": "$asn", "u8sConferenceID": "$id", "bNotify": false}`,
		}},
		get("home/session", busyHost, home+"session"),
		get("home/rooms", busyHost, home+"rooms"),
		get("home/upcoming", busyInvitee, home+"meetings?from=$now"),
		get("home/timeless", busyInvitee, home+"meetings"),
		get("home/meeting", busyHost, home+"meetings/$meeting"),
		get("home/recordings", busyHost, home+"recordings"),
		{"home/create-delete", busyHost, []string{"POST " + home + `rooms {"title": "New"}`, "DELETE " + home + "rooms/$id"}},
	}
}

// BenchmarkYearsOfRequests measures the node's CPU time for the requests of the admin API, k3k's REST routes, asn's
// scheduling and the hosts' page, on the stores of TestYearsOfUse. TEST_BINARY selects another build.
func BenchmarkYearsOfRequests(b *testing.B) {
	for _, engine := range []string{"sqlite", "postgres"} {
		for _, scale := range []int{1, largeScale} {
			b.Run(fmt.Sprint(engine, "-x", scale), func(b *testing.B) {
				s := startRequestSite(b, engine, scale)
				for _, r := range timedRequests() {
					b.Run(r.name, func(b *testing.B) { s.measure(b, r) })
				}
			})
		}
	}
}

// A requestSite is a node with years of data, and with two users who are signed in to each interface.
type requestSite struct {
	testing.TB
	node        *testnode.Process
	client      *http.Client
	vars        map[string]string
	credentials map[string]map[string]string // by user: the variables cookie, k3k and asn
}

func (s *requestSite) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func startRequestSite(b *testing.B, engine string, scale int) *requestSite {
	dir, binary := b.TempDir(), testnode.Binary(b)
	s := &requestSite{TB: b, client: &http.Client{Transport: &http.Transport{}}, credentials: map[string]map[string]string{}}
	b.Cleanup(s.client.CloseIdleConnections)
	issuer, err := oidctest.Start()
	s.check(err)
	b.Cleanup(func() { issuer.Stop() })
	s.vars = map[string]string{"data": dir, "key": releaseKey, "store": "sqlite:" + dir + "/dragoman.db", "issuer": issuer.URL(), "client": oidctest.Mustang}
	for name, hours := range map[string]time.Duration{"past": -365 * 24, "now": 0, "starts": 24, "ends": 25} {
		s.vars[name] = time.Now().Add(hours * time.Hour).UTC().Format(time.RFC3339)
	}
	if engine == "postgres" {
		server, err := pgtest.Start(b.Context())
		s.check(err)
		b.Cleanup(func() { server.Close() })
		s.vars["store"], err = server.Database(b.Context())
		s.check(err)
	}
	fillStore(s, s.vars["store"], 1, scale)
	s.findMeeting()
	b.Setenv("DRAGOMAN_CONFIG", filepath.Join(dir, "dragoman.yaml"))
	for name, text := range map[string]string{"dragoman.yaml": s.expand("", requestsConfig), "users": "", "password": yearsPassword} {
		s.check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for _, user := range []string{busyHost, busyInvitee} {
		out, err := exec.Command(binary, "user", "add", user, "--mail", user+"@example.org", "--password-file", dir+"/password").CombinedOutput()
		if err != nil {
			b.Fatalf("user add: %v: %s", err, out)
		}
	}
	s.node = testnode.Serve(b, exec.Command(binary, "serve"))
	s.signIn(issuer, busyHost)
	s.signIn(issuer, busyInvitee)
	return s
}

func (s *requestSite) findMeeting() {
	db := openSQL(s, s.vars["store"])
	defer db.Close()
	var id, room string
	s.check(db.QueryRow(`SELECT id, room FROM meetings WHERE creator = $1 ORDER BY id LIMIT 1`, yearsAccount(busyHost).ID.String()).Scan(&id, &room))
	s.vars["meeting"], s.vars["room"] = id, room
}

// signIn gives k3k's user another account with the same address, which has the same calendar.
func (s *requestSite) signIn(issuer *oidctest.Issuer, user string) {
	issuer.Add(oidctest.User{Name: user, Password: yearsPassword, Subject: user, Mail: user + "@example.org", Given: user, Family: "Doe"})
	tokens, err := issuer.Client(oidctest.Mustang).Password(s.Context(), user, yearsPassword)
	s.check(err)
	s.send(s, user, fmt.Sprintf(`POST /k3k/v1/auth/login {"id_token": %q}`, tokens.ID))
	token, err := asn.Token(s.Context(), s.client, "http://"+s.node.Ports.HTTP+"/asn", user, yearsPassword, "")
	s.check(err)
	session := s.send(s, user, fmt.Sprintf(`POST /lobby/home/api/session {"user": %q, "password": %q}`, user, yearsPassword))
	s.credentials[user] = map[string]string{"k3k": tokens.Access, "asn": string(token), "cookie": session.cookie}
}

func (s *requestSite) expand(user, text string) string {
	return os.Expand(text, func(name string) string { return cmp.Or(s.credentials[user][name], s.vars[name]) })
}

// send runs a step that must succeed. The operator has no user name.
func (s *requestSite) send(t testing.TB, user, step string) (r stepResult) {
	method, rest, _ := strings.Cut(s.expand(user, step), " ")
	path, body, _ := strings.Cut(rest, " ")
	host, header := s.node.Ports.HTTP, http.Header{"Content-Type": {"application/json"}, "Cookie": {s.credentials[user]["cookie"]}}
	if user == "" {
		host = s.node.Ports.Admin
		header.Set("Authorization", "Bearer "+releaseKey)
	} else if token := s.credentials[user]["k3k"]; token != "" && strings.HasPrefix(path, "/k3k/") {
		header.Set("Authorization", "Bearer "+token)
	}
	q, _ := http.NewRequestWithContext(t.Context(), method, "http://"+host+path, strings.NewReader(body))
	q.Header = header
	resp, err := s.client.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode/100 != 2 {
		t.Fatalf("%s: %s: %v: %.300s", step, resp.Status, err, data)
	}
	r.cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	r.text = string(data)
	return r
}

// readCPU returns the CPU time of the node, from the clock that clock_getcpuclockid(3) names.
func (s *requestSite) readCPU(b *testing.B) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^s.node.Process.Pid<<3|2), &t); err != nil {
		b.Fatal(err)
	}
	return time.Duration(t.Nano())
}

func (s *requestSite) measure(b *testing.B, r timedRequest) {
	run := func() (size int) {
		for i, step := range r.steps {
			result := s.send(b, r.user, step)
			if size += len(result.text); i < len(r.steps)-1 {
				s.vars["id"] = cmp.Or(result.get("id"), result.get("room"), result.get("meeting.u8sConferenceID"))
			}
		}
		return size
	}
	size, start := run(), s.readCPU(b)
	for b.Loop() {
		run()
	}
	b.ReportMetric(float64((s.readCPU(b)-start).Microseconds())/1000/float64(b.N), "CPU-ms/op")
	b.ReportMetric(float64(size)/1000, "response-kB")
}
