//go:build long && !race && unix

package main

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/bridge/store/pgtest"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
)

const killConfig = `
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0", keys: [{name: test, key: $key}]}
media: {udp: "127.0.0.1:0", tcp: "127.0.0.1:0", advertise: [127.0.0.1]}
drain: {timeout: 0s, spread: 0s}
log: {level: warn}
load: {cores: -1}
history: {retention: 14d}
dialects: [{name: ahoy}]
`

const (
	killedRooms = 300 // each has a password, and a message of two users
	erasedMail  = "janette@example.org"
)

// killSite is a site that starts with the backup "former". The backup "restored" is from a site with another identity key.
type killSite struct {
	*installation
	postgres *pgtest.Server // nil: SQLite, with a key that derives from identity.key
	backups  string
	random   *rand.Rand
	lengths  map[string]time.Duration // of the commands
}

// TestKilledStoreCommands kills each command at random moments, follows the manual, and asks a node for the data.
// TEST_SEED repeats the moments of a run, and TEST_KILLS sets their number for each command.
func TestKilledStoreCommands(t *testing.T) {
	seed, err := strconv.ParseUint(os.Getenv("TEST_SEED"), 10, 64)
	if err != nil {
		seed = rand.Uint64()
	}
	kills, err := strconv.Atoi(os.Getenv("TEST_KILLS"))
	if err != nil {
		kills = 4
	}
	t.Logf("TEST_SEED=%d", seed)
	postgres, err := pgtest.Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = postgres.Close() })
	for engine, server := range map[string]*pgtest.Server{"sqlite": nil, "postgres": postgres} {
		t.Run(engine, func(t *testing.T) {
			backups := t.TempDir()
			for _, name := range []string{"former", "restored"} {
				writeKillBackup(t, filepath.Join(backups, name), server == nil)
			}
			for i, c := range killCases() {
				if c.needsFile && server != nil {
					continue
				}
				s := killSite{postgres: server, backups: backups, random: rand.New(rand.NewPCG(seed, uint64(i))), lengths: map[string]time.Duration{}}
				for round := range kills + 1 {
					t.Run(fmt.Sprint(c.name, "/", round), func(t *testing.T) {
						s.install(t)
						c.run(s)
					})
				}
			}
		})
	}
}

type killCase struct {
	name      string
	needsFile bool
	run       func(killSite)
}

func killCases() []killCase {
	return []killCase{
		{"backup", false, killSite.killBackup},
		{"restore, then repeat", false, killSite.killRestoreAndRepeat},
		{"restore, then move the file back", true, func(s killSite) {
			s.check(os.Rename(s.expand("$data/dragoman.db"), s.expand("$tmp/away.db")))
			s.kill("restore $backups/restored")
			s.moveBack()
		}},
		{"replace, then move a copy back", true, func(s killSite) {
			s.check(os.WriteFile(s.expand("$tmp/away.db"), []byte(read(s.T, s.expand("$data/dragoman.db"))), 0o600))
			s.kill("restore --replace $backups/restored")
			s.moveBack()
		}},
		{"rotate-key", false, killSite.killRotation},
		{"rotate-key --new-identity", false, func(s killSite) {
			s.Setenv("DRAGOMAN_STORE_KEY", releaseKey)
			s.killAndRepeat("rotate-key --new-identity")
			s.expectServed("former", true)
		}},
		{"erase-user", false, killSite.killErasure},
		{"check and export-user", false, func(s killSite) {
			for _, command := range []string{"check $backups/former", "check", "export-user " + erasedMail} {
				s.killAndRepeat(command)
			}
			s.expectServed("former", true)
		}},
		{"queue", false, func(s killSite) {
			s.killAndRepeat("queue hold")
			contains(s.T, s.do("dragoman store queue show -o json").text, fmt.Sprint(`"mails": `, killedRooms))
			s.killAndRepeat([]string{"queue release", "queue discard"}[s.random.IntN(2)])
			contains(s.T, s.do("dragoman store queue show -o json").text, `"mails": 0`)
			s.expectServed("former", true)
		}},
	}
}

// writeKillBackup writes the backup of a new site. Its rooms' names start with the file's name.
func writeKillBackup(t *testing.T, file string, isLarge bool) {
	c, name := config.Default(), filepath.Base(file)
	c.DataDir = t.TempDir()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(serve.WithStore(t.Context(), c, false, func(dialects.Env) error { return nil }))
	m, err := serve.OpenMaintenance(t.Context(), c)
	check(err)
	check(m.Atomically(t.Context(), func(ctx context.Context) error {
		_, err := m.Accounts().LogIn(ctx, persist.Account{User: "oidc:janette", Profile: bridge.Profile{Mail: erasedMail, MailVerified: true}})
		check(err)
		for i := range killedRooms {
			room := bridge.RoomID(fmt.Sprint(name, i))
			spec := bridge.Spec{ID: room, Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "sesame"}}
			spec.Keep, spec.KeepChat = true, 10
			check(m.Rooms().Create(ctx, persist.StoredRoom{Spec: spec}))
			for _, user := range []string{"ben", "janette"} {
				id := bridge.UserID("oidc:" + user)
				check(m.History().Append(ctx, room, bridge.Said{ID: bridge.NewMessageID(), At: time.Now(), User: id, Text: "from " + user}, 10))
				check(m.Calls().Save(ctx, []history.Record{{ID: bridge.NewUUID(), Room: room, User: id, Name: user, Joined: time.Now(), Until: time.Now()}}))
			}
			mail := persist.Mail{To: persist.Contact{Mail: "ben@example.org"}, Subject: string(room)}
			if isLarge { // more than the cache of a restore
				mail.Text = strings.Repeat("text ", 25_000)
			}
			check(m.Mails().Put(ctx, "", time.Hour, []persist.QueuedMail{{ID: string(room), Mail: mail}}, killedRooms))
		}
		return nil
	}))
	check(m.Close())
	want(t, 0, "store", "backup", "--config", write(t, "site.yaml", "data_dir: "+c.DataDir), file)
}

func (s *killSite) install(t *testing.T) {
	s.installation = &installation{T: t, vars: map[string]string{"data": t.TempDir(), "tmp": t.TempDir(), "key": releaseKey, "backups": s.backups}}
	t.Setenv("DRAGOMAN_CONFIG", write(t, "dragoman.yaml", s.expand("data_dir: $data"+killConfig)))
	t.Setenv("DRAGOMAN_ADMIN_KEY", releaseKey)
	t.Setenv("TMPDIR", s.vars["tmp"])
	if s.postgres != nil {
		url, err := s.postgres.Database(t.Context())
		s.check(err)
		t.Setenv("DRAGOMAN_STORE_URL", url)
		t.Setenv("DRAGOMAN_STORE_KEY", releaseKey)
	}
	s.do("dragoman store restore $backups/former")
}

// kill runs a store command, and kills it at a random moment within the time that its first run has taken.
func (s killSite) kill(command string) {
	s.Helper()
	c := asProgram(exec.Command(os.Args[0], strings.Fields(s.expand("store "+command))...))
	start := time.Now()
	if s.lengths[command] == 0 {
		if out, err := c.CombinedOutput(); err != nil {
			s.Fatalf("%s: %v: %s", command, err, out)
		}
		s.lengths[command] = time.Since(start)
		return
	}
	// The later of two moments, because the start of the process changes nothing.
	after := time.Duration(max(s.random.Float64(), s.random.Float64()) * float64(s.lengths[command]))
	signal := []os.Signal{syscall.SIGKILL, syscall.SIGINT}[s.random.IntN(2)]
	s.check(c.Start())
	defer time.AfterFunc(after, func() { _ = c.Process.Signal(signal) }).Stop()
	s.Logf("%s: after %s of %s: %v", command, after, s.lengths[command], c.Wait())
}

// repeat runs a store command again. PostgreSQL may need a moment to end the killed command's session.
func (s killSite) repeat(command string) {
	s.Helper()
	var r stepResult
	wait(s.T, "the end of the session", func() bool {
		r = s.try("dragoman store " + command)
		return !strings.Contains(r.stderr, "PostgreSQL has a session")
	})
	// A rotation that was killed after its last write has nothing left to do.
	if !r.accepted && (command != "rotate-key" || !strings.Contains(r.stderr, "there is no key to rotate")) {
		s.Fatalf("%s: %s", command, r.stderr)
	}
}

func (s killSite) killAndRepeat(command string) {
	s.Helper()
	s.kill(command)
	s.repeat(command)
}

// expectServed starts a node, and expects all data of a backup, with or without the erased user's.
func (s killSite) expectServed(name string, withErased bool) {
	s.Helper()
	s.start(thisBuild)
	for _, i := range []int{0, s.random.IntN(killedRooms), killedRooms - 1} {
		join := fmt.Sprintf(`"room": "%s%d", "password": `, name, i)
		s.visit("refused", fmt.Sprint("Eve", i), join+`"guess"`)
		tab := s.visit("snapshot", fmt.Sprint("Ann", i), join+`"sesame"`)
		tab.shows("chat.0.text", "from ben")
		tab.shows("chat.1.text", map[bool]string{true: "from janette"}[withErased])
		tab.ws.Close()
		calls := s.do(fmt.Sprint("GET /api/v1/history?room=", name, i)).text
		if !strings.Contains(calls, "oidc:ben") || strings.Contains(calls, "janette") != withErased {
			s.Errorf("the calls of room %d: %s", i, calls)
		}
	}
	s.stop()
	if r := s.do("dragoman store check -o json"); !strings.Contains(strings.Join(strings.Fields(r.text), ""), fmt.Sprintf(`"rooms","records":%d}`, killedRooms)) {
		s.Errorf("the store has other rooms: %s", r.text)
	}
	for _, dir := range []string{s.vars["data"], s.vars["tmp"]} {
		if left, err := fs.Glob(os.DirFS(dir), ".*"); len(left) > 0 || err != nil {
			s.Errorf("temporary files remain: %v, %v", left, err)
		}
	}
}

func (s killSite) killBackup() {
	earlier := read(s.T, s.backups, "restored")
	s.check(os.WriteFile(s.expand("$tmp/backup"), []byte(earlier), 0o600))
	s.kill("backup $tmp/backup")
	if read(s.T, s.expand("$tmp/backup")) == earlier {
		s.repeat("backup $tmp/backup")
	}
	s.do("dragoman store check $tmp/backup")
	s.repeat("restore --replace $tmp/backup")
	s.expectServed("former", true)
}

func (s killSite) killRestoreAndRepeat() {
	const command = "restore --replace $backups/restored"
	s.kill(command)
	if r := s.try("dragoman store export-user " + erasedMail); !r.accepted {
		contains(s.T, r.stderr, "repeat an interrupted restore") // between the store and its key file
	} else if strings.Contains(r.text, "former0") {
		s.expectServed("former", true)
	} else {
		s.expectServed("restored", true)
	}
	s.repeat(command)
	s.expectServed("restored", true)
}

// moveBack replaces the store's file, and its key if the restore has got that far.
func (s killSite) moveBack() {
	s.check(os.Rename(s.expand("$tmp/away.db"), s.expand("$data/dragoman.db")))
	_ = os.Rename(s.expand("$data/identity.key.old"), s.expand("$data/identity.key")) // it may not exist
	s.expectServed("former", true)
}

func (s killSite) killRotation() {
	if s.postgres != nil {
		s.Setenv("DRAGOMAN_STORE_PREVIOUS_KEY", releaseKey)
	}
	s.Setenv("DRAGOMAN_STORE_KEY", "the key that replaces the first")
	s.kill("rotate-key")
	s.do("dragoman store backup $tmp/backup")
	s.do("dragoman store check $tmp/backup")
	s.start(thisBuild)
	s.visit("snapshot", "Cem", fmt.Sprintf(`"room": "former%d", "password": "sesame"`, s.random.IntN(killedRooms))).ws.Close()
	s.repeat("rotate-key")
	s.stop()
	s.check(os.Unsetenv("DRAGOMAN_STORE_PREVIOUS_KEY"))
	s.check(os.Remove(s.expand("$data/identity.key")))
	s.expectServed("former", true)
}

func (s killSite) killErasure() {
	s.killAndRepeat("erase-user " + erasedMail)
	files, err := filepath.Glob(s.expand("$data/dragoman.db*"))
	s.check(err)
	for _, file := range files {
		if strings.Contains(read(s.T, file), "janette") {
			s.Errorf("%s has erased data", file)
		}
	}
	s.expectServed("former", false)
}
