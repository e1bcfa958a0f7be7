//go:build long && !race

package days

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/cmd/ctl"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// The columns that several rows share.
const (
	typesNames = "lobby ahoy asn k3k nkmedia"
	hasChat    = "lobby ahoy k3k livekit nkmedia spreed"
)

// TestDefaults checks that the site of the guides leaks nothing. A row is a rule, and a column is a client. Each cell has
// its own site, and also tests the legitimate person who is nearest to its refusal.
func TestDefaults(t *testing.T) {
	for _, row := range []struct {
		name, columns string
		check         func(s *site, dialect string)
	}{
		// A stranger gains nothing by choosing another dialect.
		{"another spelling", typesNames, checkSpelling},
		{"a visitor of a Spreed room", "lobby ahoy k3k nkmedia", checkVisitorsRole},
		{"an unproven ban", "ahoy k3k", checkBanLapses},
		{"a moderator who can lift", "ahoy k3k", checkRestrictionLasts},
		{"a title", "ahoy", checkTitle},
		{"an added dialect", "ahoy k3k", checkClosedSite},
		{"generated names", "lobby k3k", checkGeneratedNames},
		{"chosen names", "ahoy nkmedia", checkChosenNames},

		// An ended credential stays ended.
		{"a revoked personal link", "lobby", checkRevokedLink},
		{"the link of a deleted room", typesNames + " spreed", checkDeletedRoom},
		{"the link of a purged room", "lobby", checkPurgedRoom},
		{"a replaced password", "asn", checkReplacedPassword},
		{"a removed admin key", "admin", checkRemovedKey},
		{"a reconnection after the end", "livekit spreed", checkReconnection},

		// Nothing widens an audience unasked.
		{"a recorded private call", "lobby ahoy k3k livekit", checkRecordedCall},
		{"a federated vote", "lobby ahoy k3k spreed", checkFederatedVote},
		{"the front page", "spreed", checkFrontPage},
		{"the front page's room", "spreed", checkFrontPagesRoom},
		{"an application's key", "livekit", checkApplicationKey},
		{"an invitee's rights", "k3k", checkInviteesRights},

		// Secrets and private words stay out of files and third parties.
		{"the proxy's logs", "nginx", checkProxyLogs},
		{"avatars", "k3k", checkAvatars},
		{"chat in a transcript", hasChat, checkTranscript},
	} {
		for dialect := range strings.FieldsSeq(row.columns) {
			t.Run(row.name+"/"+dialect, func(t *testing.T) {
				t.Parallel()
				row.check(installAllDialects(t), dialect)
			})
		}
	}
}

// installAllDialects adds the dialects that installByGuides lacks. The user Vic has an account for asn and NkMEDIA.
func installAllDialects(t *testing.T) *site {
	s := installByGuides(t)
	s.addDialects(fmt.Sprintf(`dialects: [{name: asn, user_file: %q}, {name: k3k}, {name: nkmedia, user_file: %[1]q}]`, s.file("users")))
	hash := func(password string) []byte {
		hashed, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
		must(t, err)
		return hashed
	}
	users := fmt.Sprintf("Vic:%s\nann:%s Ann <ann@example.org>\n", hash("of Vic"), hash(staffPassword))
	must(t, os.WriteFile(s.file("users"), []byte(users), 0o600))
	s.configure(`load: {cores: -1}`) // the sites share the host
	return s
}

// editDialect adds keys to a dialect's entry, or with null removes them.
func (s *site) editDialect(name, keys string) {
	var config struct{ Dialects []fields }
	var changes fields
	s.parseYAML(s.read("dragoman.yaml"), &config)
	s.parseYAML(keys, &changes)
	for _, entry := range config.Dialects {
		for key, value := range changes {
			if entry["name"] == name {
				entry[key] = value
			}
			if entry[key] == nil {
				delete(entry, key)
			}
		}
	}
	s.configure("dialects: %s", s.formatJSON(config.Dialects))
}

func (s *site) api() *ctl.Client {
	return &ctl.Client{Base: "http://" + s.admin, Key: bridge.Secret(strings.TrimSpace(s.read("admin.key")))}
}

func (s *site) application() guest.Door {
	return guest.Door{URL: "ws://" + s.http + "/livekit", Key: "web", Secret: strings.TrimSpace(s.read("livekit.secret"))}
}

// visitor is a scripted client, with its camera and microphone on.
type visitor struct {
	driver.Driver
	site *site
	name string
}

// tryVisit joins with a password, which may be empty. Without one, the client creates a missing room.
func (s *site) tryVisit(dialect, name, room, password string) (visitor, error) {
	o := driver.Options{Addr: s.http, Path: "/" + dialect, Name: name, Media: synth.Config{FewCodecs: true, FPS: 5, Bitrate: 30_000}}
	if password != "" {
		o.Secrets = map[bridge.Role]string{bridge.Speaker: password}
	}
	if dialect == "spreed" {
		o.Habit = driver.SpreedReturning
	}
	kind, _ := driver.Lookup(dialect)
	v := visitor{kind.New(o), s, name}
	if dialect == "livekit" {
		v.Driver = driver.NewGuest(s.application(), name, guest.JoinOptions{Media: o.Media})
	}
	s.t.Cleanup(sync.OnceFunc(v.Close))
	ctx := limitTime(s.t, testkit.Timeout)
	if err := v.Join(ctx, room, bridge.Speaker); err != nil {
		return v, err
	}
	return v, v.Publish(ctx, bridge.Camera)
}

func (s *site) visit(dialect, name, room, password string) visitor {
	s.t.Helper()
	v, err := s.tryVisit(dialect, name, room, password)
	if err != nil {
		s.t.Fatalf("%s cannot join %q by %s: %v", name, room, dialect, err)
	}
	return v
}

func (s *site) refuses(dialect, name, room, password string) {
	s.t.Helper()
	if _, err := s.tryVisit(dialect, name, room, password); err == nil {
		s.t.Fatalf("%s has joined %q by %s", name, room, dialect)
	}
}

func (v visitor) awaits(what driver.What, who, text string) {
	v.site.t.Helper()
	if err := v.Saw(limitTime(v.site.t, testkit.Timeout), driver.Sight{What: what, Who: who, Text: text}); err != nil {
		v.site.t.Fatalf("%s: %v", v.name, err)
	}
}

func (v visitor) missed(what driver.What, who, text string) {
	v.site.t.Helper()
	sight := driver.Sight{What: what, Who: who, Text: text}
	if n, err := v.Times(limitTime(v.site.t, testkit.Timeout), sight); n > 0 || err != nil {
		v.site.t.Errorf("%s has seen %v %d times: %v", v.name, sight, n, err)
	}
}

func (v visitor) says(text string) {
	v.site.t.Helper()
	must(v.site.t, v.Say(limitTime(v.site.t, testkit.Timeout), "", text))
}

// findMember returns the ID and the role that the operator sees.
func (s *site) findMember(room, name string) (id, role string) {
	s.t.Helper()
	eventually(s.t, name+" is in "+room, func() bool {
		shown, err := s.api().Room(s.t.Context(), room)
		for _, p := range shown.Participants {
			if p.Name == name {
				id, role = p.ID, p.Role
			}
		}
		return err == nil && id != ""
	})
	return id, role
}

// outlastLapse waits longer than the 30 s after which a restriction lapses.
func outlastLapse() { <-time.After(36 * time.Second) }

func (s *site) parseYAML(text string, to any) { must(s.t, yaml.Unmarshal([]byte(text), to)) }

func (s *site) formatJSON(v any) string {
	data, err := json.Marshal(v)
	must(s.t, err)
	return string(data)
}

func TestDoctorFindsKeptRoomsThatTheDefaultsClose(t *testing.T) {
	t.Parallel()
	s := installAllDialects(t)
	s.editDialect("livekit", `open_rooms: null`)
	s.editDialect("spreed", `codes: [the-sites-code]`)
	s.start().createTeamRoom()
	s.run("room", "create", "standup", "--keep")
	s.visit("spreed", "Anna", "ad-hoc", "the-sites-code")
	out, _ := s.command("doctor", "--config", s.file("dragoman.yaml")).Output() // other checks fail without the proxy
	s.prints(string(out), "are refused in standup, team", `need a link for room "standup"`)
	if strings.Contains(string(out), `room "team"`) || strings.Contains(string(out), "ad-hoc") {
		t.Errorf("the doctor names other rooms:\n%s", out)
	}
}
