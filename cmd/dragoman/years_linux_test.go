//go:build long && !race

package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/pgtest"
	testnode "dragoman/e2e/node"
)

const (
	yearsKey     = "the-key-to-which-the-store-is-rotated"
	maxSiteWait  = time.Second
	largeScale   = 10
	neverExpires = "history: {retention: 438000h}\n"
)

// A stepCost holds the time, the memory and the longest wait of one step.
type stepCost struct {
	name               string
	time, wait         time.Duration // wait: of the slowest join or new room
	cpu                time.Duration // of the command
	memory, nodeMemory int           // MiB
}

// An oldSite is a node with years of data, under a siteLoad.
type oldSite struct {
	*installation
	url, binary string
	newStore    func() string
	load        *siteLoad
	costs       []stepCost
}

// TestYearsOfUse runs the operator's commands on a busy site, and logs their cost. YEARS_SEED selects other data.
func TestYearsOfUse(t *testing.T) {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("YEARS_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	for _, engine := range []string{"sqlite", "postgres"} {
		t.Run(engine, func(t *testing.T) {
			var usual []stepCost
			t.Run("usual", func(t *testing.T) { usual = maintainOldSite(t, engine, seed, 1) })
			t.Run("large", func(t *testing.T) { checkGrowth(t, usual, maintainOldSite(t, engine, seed, largeScale)) })
		})
	}
}

// checkGrowth allows for noise: twice the linear time, and a second.
func checkGrowth(t *testing.T, usual, large []stepCost) {
	readsStore := []string{"store backup", "store check", "store restore", "store rotate-key", "store export-user", "store erase-user", "retention"}
	for i, was := range usual {
		factor := time.Duration(1)
		if slices.ContainsFunc(readsStore, func(name string) bool { return strings.HasPrefix(was.name, name) }) {
			factor = largeScale
		}
		if is := large[i]; is.time > 2*factor*was.time+time.Second || is.memory > 2*was.memory+64 {
			t.Errorf("%s takes %s and %d MiB, but %s and %d MiB with a tenth of the data", is.name, is.time, is.memory, was.time, was.memory)
		}
	}
}

func maintainOldSite(t *testing.T, engine string, seed uint64, scale int) []stepCost {
	s := &oldSite{installation: newInstallation(t), binary: testnode.Binary(t)}
	s.newStore = func() string { return "sqlite:" + t.TempDir() + "/dragoman.db" }
	if engine == "postgres" {
		server, err := pgtest.Start(t.Context())
		s.check(err)
		t.Cleanup(func() { server.Close() })
		s.newStore = func() string {
			url, err := server.Database(t.Context())
			s.check(err)
			return url
		}
	}
	s.url = s.newStore()
	start := time.Now()
	fillStore(s.installation, s.url, seed, scale)
	syscall.Sync() // the site's commits must not wait for the generated data
	t.Logf("generated the store of seed %d in %.0f s", seed, time.Since(start).Seconds())
	s.startNode()
	defer s.report()
	var stopLoad func()
	s.load, stopLoad = startLoad(s.installation, s.signIn("host", "open sesame"))
	s.measure("no command", func() int { <-time.After(3 * time.Second); return 0 }) // a measurement

	s.runHistory()
	s.runRecorder()
	s.runUser()
	s.runErasure()
	s.runStore()
	s.runRetention()
	s.runTimeline()
	stopLoad()
	s.stop()
	s.checkCoverage()
	return s.costs
}

func (s *oldSite) startNode() {
	s.Setenv("DRAGOMAN_STORE_URL", s.url)
	s.Setenv("DRAGOMAN_STORE_KEY", yearsKey)
	s.Setenv("DRAGOMAN_STORE_PREVIOUS_KEY", releaseKey)
	s.check(os.Unsetenv("DRAGOMAN_HISTORY_RETENTION"))
	s.Setenv("DRAGOMAN_BUDGET_CHANGES_PER_HOUR", "1000000")
	s.configure(neverExpires)
	s.check(os.WriteFile(s.expand("$data/users"), nil, 0o600))
	s.vars["password"], s.vars["newPassword"] = write(s.T, "password", "open sesame"), write(s.T, "password", "another one")
	for _, login := range []string{"host", busyInvitee, busyHost} {
		s.do(fmt.Sprintf("dragoman user add %s --mail %[1]s@example.org --password-file $password", login))
	}
	go func() {
		for {
			select {
			case <-s.mails:
			case <-s.Context().Done():
				return
			}
		}
	}()
	s.start(s.binary)
}

func (s *oldSite) configure(more string) {
	s.check(os.WriteFile(os.Getenv("DRAGOMAN_CONFIG"), []byte(s.expand(releaseConfig)+more), 0o600))
}

func (s *oldSite) signIn(login, password string) (cookie string) {
	return s.do(fmt.Sprintf(`POST /lobby/home/api/session {"user": %q, "password": %q}`, login, password)).cookie
}

// measure records the cost of f, which returns its peak memory.
func (s *oldSite) measure(name string, f func() int) {
	s.Helper()
	node := s.process.Process.Pid
	s.check(os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", node), []byte("5"), 0)) // resets the peak
	c, start := stepCost{name: name}, time.Now()
	c.memory = f()
	c.time, c.nodeMemory = time.Since(start), readPeakMemory(node)
	var err error
	if c.wait, err = s.load.take(); err != nil || c.wait > maxSiteWait {
		s.Errorf("during %s, a client has waited for %s; error: %v", name, c.wait, err)
	}
	s.costs = append(s.costs, c)
	s.Logf("%s: %.1f s", name, c.time.Seconds())
}

// attempt runs and measures a command.
func (s *oldSite) attempt(line string) (r stepResult) {
	s.Helper()
	var stdout, stderr strings.Builder
	c := exec.CommandContext(s.Context(), s.binary, strings.Fields(s.expand(line))...)
	c.Stdout, c.Stderr = &stdout, &stderr
	s.measure(line, func() (peak int) {
		s.check(c.Start())
		done := make(chan error)
		go func() { done <- c.Wait() }()
		for poll := time.Tick(5 * time.Millisecond); ; {
			select {
			case err := <-done:
				r.accepted = err == nil
				return peak
			case <-poll:
				peak = max(peak, readPeakMemory(c.Process.Pid))
			}
		}
	})
	s.costs[len(s.costs)-1].cpu = c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	r.text, r.stderr = strings.TrimSpace(stdout.String()), stderr.String()
	return r
}

// command runs a command that must succeed, and print the texts.
func (s *oldSite) command(line string, texts ...string) stepResult {
	s.Helper()
	r := s.attempt(line)
	if !r.accepted {
		s.Errorf("%s failed: %s", line, r.stderr)
	}
	for _, text := range texts {
		if !strings.Contains(r.text, s.expand(text)) {
			s.Errorf("%s: no %q in %.500s", line, text, r.text)
		}
	}
	return r
}

func (s *oldSite) count(url, from string) (n int) {
	s.Helper()
	db := openSQL(s.installation, url)
	defer db.Close()
	s.check(db.QueryRow(`SELECT COUNT(*) FROM ` + from).Scan(&n))
	return n
}

func (s *oldSite) expectCount(want int, from string) {
	s.Helper()
	if got := s.count(s.url, from); got != want {
		s.Errorf("%s: %d rows, want %d", from, got, want)
	}
}

func (s *oldSite) runHistory() {
	s.vars["call"] = regexp.MustCompile(yearsPrefix[:4] + `[-0-9a-f]{32}`).FindString(s.command("history --name "+lightUser, "team-0").text)
	s.command("history --room team-7 --from 1000d", "team-7")
	s.command("history $call", lightUser)
}

func (s *oldSite) runRecorder() {
	s.do(`POST /api/v1/rooms {"id": "studio", "keep": true}`)
	speaker := s.publish("Ann", "studio", "")
	s.vars["id"] = s.command("recorder start studio --audio-only").text
	s.await("GET /api/v1/recorder/$id", `"active"`)
	<-time.After(time.Second) // of audio
	s.command("recorder pause $id")
	s.command("recorder resume $id")
	s.command("recorder stop $id")
	s.await("GET /api/v1/recorder/$id", `"complete"`)
	speaker.Close()
	s.command("recorder list", "$id")
	s.command("recorder show $id", "audio/ogg")
	s.command("recorder link $id", "http://")
	s.command("recorder download $id --out $tmp/mix.ogg")
	contains(s.T, read(s.T, s.vars["tmp"], "/mix.ogg"), "OggS")
	contains(s.T, s.attempt("recorder retry $id").stderr, "nothing to retry")
	if r := s.attempt("recorder move other"); r.accepted { // a single node can only refuse it
		s.Errorf("moved the recordings of an unknown node: %s", r.text)
	}
	s.command("recorder delete $id")
	if s.try("GET /api/v1/recorder/$id").accepted {
		s.Error("the deleted recording exists")
	}
}

func (s *oldSite) runUser() {
	s.command("user add newcomer --password-file $password")
	s.command("user password newcomer --password-file $newPassword")
	wait(s.T, "the node to read the user file", func() bool { return s.try("dragoman user show file:newcomer").accepted })
	s.command("user list", "newcomer")
	s.command("user list "+busyInvitee, "file:"+busyInvitee)
	s.command("user show file:"+busyHost, "Meeting of "+busyHost)
	s.signIn("newcomer", "another one")

	s.vars["cookie"] = s.signIn(busyInvitee, "open sesame")
	s.do("GET /lobby/home/api/meetings")
	s.command("user revoke file:" + busyInvitee)
	if s.try("GET /lobby/home/api/meetings").accepted {
		s.Error("the revoked user is signed in")
	}
	s.vars["cookie"] = ""
	s.command("user restore file:" + busyInvitee)
	s.command("user transfer file:" + busyHost + " file:newcomer")
	s.expectCount(200, fmt.Sprintf(`meetings WHERE creator = '%s'`, yearsAccount("newcomer").ID))

	// An account with the same address also gets the invitations.
	db, err := store.OpenExisting(s.Context(), store.Config{URL: s.url, Key: releaseKey})
	s.check(err)
	defer db.Close()
	twin := yearsAccount(busyInvitee)
	twin.User, twin.ID = "oidc:test/twin", persist.AccountOf("oidc:test/twin")
	_, err = db.Accounts().LogIn(s.Context(), twin)
	s.check(err)
	s.command("user transfer file:" + busyInvitee + " oidc:test/twin")
	s.expectCount(1500, fmt.Sprintf(`attendees WHERE account = '%s'`, twin.ID))
}

func (s *oldSite) runErasure() {
	s.command("store export-user file:"+lightUser, "Meeting of "+lightUser, "A line of "+lightUser)
	s.command("store erase-user file:"+lightUser, "erased")
	s.expectErased(lightUser)
	s.command("store erase-user oidc:test/twin file:"+busyInvitee, "attendees 1500")
	s.expectErased(busyInvitee)

	// A backup into a pipe that nobody reads holds the earlier state.
	backup := exec.CommandContext(s.Context(), s.binary, "store", "backup", "-")
	pipe, err := backup.StdoutPipe()
	s.check(err)
	s.check(backup.Start())
	_, err = io.CopyN(io.Discard, pipe, 1<<16)
	s.check(err)
	r := s.attempt("store erase-user file:user7")
	s.costs[len(s.costs)-1].name += " beside a stalled backup"
	if r.accepted == s.isSQLite() || s.isSQLite() && !strings.Contains(r.stderr, "the old values are still in the SQLite file") {
		s.Errorf("beside a backup: %s%s", r.text, r.stderr)
	}
	pipe.Close()
	backup.Wait()
	s.command("store erase-user file:user7")
	s.expectErased("user7@")
}

func (s *oldSite) isSQLite() bool { return strings.HasPrefix(s.url, "sqlite:") }

// expectErased searches the files of SQLite, and the rows of PostgreSQL.
func (s *oldSite) expectErased(text string) {
	s.Helper()
	if !s.isSQLite() {
		for table := range strings.FieldsSeq("accounts rooms meetings attendees calendar messages recordings call_records") {
			s.expectCount(0, fmt.Sprintf(`%s AS r WHERE r::text LIKE '%%%s%%'`, table, text))
		}
		return
	}
	for _, suffix := range []string{"-wal", ""} {
		data, err := os.ReadFile(strings.TrimPrefix(s.url, "sqlite:") + suffix)
		s.check(err)
		if at := bytes.Index(data, []byte(text)); at >= 0 {
			s.Errorf("dragoman.db%s has %q", suffix, data[max(0, at-100):min(len(data), at+100)])
		}
	}
}

func (s *oldSite) runStore() {
	for _, action := range []string{"hold", "show", "release", "discard"} {
		s.command("store queue "+action, "mails")
	}
	db := openSQL(s.installation, s.url)
	var password string
	s.check(db.QueryRow(`SELECT secrets FROM rooms WHERE id LIKE '5eed%' ORDER BY id LIMIT 1`).Scan(&password))
	s.check(db.Close())
	s.command("store rotate-key", "no longer needed")
	s.expectErased(password)
	s.check(os.Unsetenv("DRAGOMAN_STORE_PREVIOUS_KEY"))
	s.command("store check", "ok")
	s.command("store backup $tmp/backup")
	s.command("store check $tmp/backup", "ok")

	restored := s.newStore()
	s.Setenv("DRAGOMAN_STORE_URL", restored)
	s.command("store restore $tmp/backup --data-dir $tmp/restored", "restored the backup")
	contains(s.T, s.do("dragoman store export-user file:user8 --data-dir $tmp/restored").text, "A line of user8 ")
	s.Setenv("DRAGOMAN_STORE_URL", s.url)
	for _, rows := range []string{"meetings WHERE id", "attendees WHERE meeting", "messages WHERE id", "call_terms WHERE id"} {
		s.expectCount(s.count(restored, rows+` LIKE '5eed%'`), rows+` LIKE '5eed%'`)
	}
}

// runRetention deletes the oldest month, as after a change of the configuration.
func (s *oldSite) runRetention() {
	age := yearsSpan - 30*24*time.Hour
	before := time.Now().Add(-age - 3*time.Hour).UnixMicro()
	expired := []string{
		fmt.Sprint(`messages WHERE at < `, before), fmt.Sprint(`call_records WHERE joined < `, before),
		fmt.Sprintf(`calendar WHERE ends < %d AND meeting IN (SELECT id FROM meetings WHERE body LIKE '%%"updated":"%d-%%')`, before, time.Now().Add(-age).Year()),
	}
	s.configure(fmt.Sprintf("history: {retention: %[1]s}\nretention: {chat: %[1]s, meetings: %[1]s}\n", age))
	s.measure("retention", func() int {
		s.do("POST /api/v1/nodes/reload {}")
		for _, rows := range expired {
			for deadline := time.Now().Add(5 * time.Minute); s.count(s.url, rows) > 0; <-time.After(time.Second) {
				if time.Now().After(deadline) {
					s.Fatalf("retention has left %s", rows)
				}
			}
		}
		return 0
	})
}

func (s *oldSite) runTimeline() {
	if s.isSQLite() {
		contains(s.T, s.attempt("store accept-timeline").stderr, "only PostgreSQL has timelines")
		return
	}
	s.command("store accept-timeline", "accepted")
	s.measure("after accept-timeline", func() int { <-time.After(15 * time.Second); return 0 }) // the node stores its state again
}

func (s *oldSite) checkCoverage() {
	for groups := newRoot().Commands(); len(groups) > 0; groups = groups[1:] {
		name := strings.TrimPrefix(groups[0].CommandPath(), "dragoman ")
		groups = append(groups, groups[0].Commands()...)
		isOurs := slices.Contains([]string{"store", "user", "history", "recorder"}, strings.Fields(name)[0])
		if isOurs && !slices.ContainsFunc(s.costs, func(c stepCost) bool { return strings.HasPrefix(c.name, name) }) {
			s.Errorf("the test does not run %q", name)
		}
	}
}

func (s *oldSite) report() {
	table := fmt.Sprintf("\n%-56s %8s %8s %8s %8s %8s\n", "step", "time, s", "CPU, s", "wait, s", "MiB", "node MiB")
	for _, c := range s.costs {
		table += fmt.Sprintf("%-56s %8.2f %8.2f %8.2f %8d %8d\n", c.name, c.time.Seconds(), c.cpu.Seconds(), c.wait.Seconds(), c.memory, c.nodeMemory)
	}
	s.Log(table)
}
