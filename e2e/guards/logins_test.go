package guards

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge"
	logins "dragoman/bridge/gate"
	"dragoman/dialects"
	"dragoman/dialects/all"
)

// accountEntries holds the join of each dialect's user Ann, and the ID by which an operator revokes her.
// It is empty if the protocol has no logins.
var accountEntries = map[string]struct {
	user  bridge.UserID
	enter func(*person)
}{
	"ahoy":    {},
	"asn":     {"test:Ann", asnEnter},
	"k3k":     {"test:Ann", k3kEnter},
	"livekit": {"livekit:Ann", lkEnter},
	"nkmedia": {"test:Ann", visibleClientTables()["nkmedia"].enter},
	"spreed":  {"spreed:Ann", spreedEnterAsUser},
}

func spreedEnterAsUser(p *person) {
	p.dial("/ws", nil)
	p.capture("self", `"Type":"Self","Id":"([^"]+)"`)
	p.capture("sid", `"Sid":"([^"]+)"`)
	p.vars["name"], p.vars["combo"] = p.name, "4102444800:"+p.name
	mac := hmac.New(sha256.New, []byte("the shared secret"))
	mac.Write([]byte(p.vars["combo"]))
	p.vars["proof"] = base64.StdEncoding.EncodeToString(mac.Sum(nil))
	p.request("PATCH /api/v1/sessions/$self/", "", `{"id":"$self","sid":"$sid","useridcombo":"$combo","secret":"$proof"}`)
	p.capture("nonce", `"nonce": "([^"]+)"`)
	spreedSay("Authentication", `"Type":"Authentication","Authentication":{"Userid":"$name","Nonce":"$nonce"}`)(p)
	p.capture("resume", `"Type":"Self".*"Token":"([^"]+)"`)
	spreedEnter(p)
}

// A revoked user's client is disconnected, and leaves the room.
func TestRevocationEndsConnection(t *testing.T) {
	for _, e := range all.List() {
		name := e.New().Name()
		account, listed := accountEntries[name]
		if !listed {
			t.Errorf("accountEntries lacks the dialect %s", name)
		}
		if account.enter == nil {
			continue
		}
		t.Run(name, func(t *testing.T) {
			var revocations *logins.Revocations
			var tickets logins.TicketStore
			inBubble(t, func(n *node) {
				tickets = n.db.Tickets()
				go revocations.Run(n.t.Context())
				s := n.newFixture(dialectTables[name], nil)
				defer s.close()
				account.enter(s.actor)
				if <-time.After(2 * logins.SweepInterval); len(s.others()) == 0 || s.actor.closedByServer() {
					n.t.Fatalf("the client has not joined%s", s.actor.recentFrames())
				}
				if _, err := revocations.RevokeLogins(n.t.Context(), account.user, time.Hour); err != nil {
					n.t.Fatal(err)
				}
				if <-time.After(2 * logins.SweepInterval); len(s.others()) > 0 || !s.actor.closedByServer() {
					n.t.Errorf("the revoked user is still connected or in the room: call Conn.WatchLogin%s", s.actor.recentFrames())
				}
			}, func(env *dialects.Env) {
				if revocations == nil {
					revocations = logins.NewRevocations(func() logins.TicketStore { return tickets }, slog.New(slog.DiscardHandler))
				}
				env.Revocations = revocations
			})
		})
	}
}

// A dialect with the key user_file declares it, refuses a wrong password, and obeys the login rate limit.
func TestPasswordLogins(t *testing.T) {
	for _, e := range all.List() {
		d, hasKey := e.New(), false
		accounts := d.Policy(dialects.Env{Config: func(section any) error {
			hasKey = setUserFile(section, "users")
			return nil
		}}).Accounts
		if hasKey != (accounts != nil && accounts.UserFile == "users") {
			t.Errorf("%s: Policy.Accounts must have the user file of the configuration", d.Name())
		}
		if !hasKey {
			continue
		}
		t.Run(d.Name(), func(t *testing.T) {
			file, limiter := writeUserFile(t), logins.NewLoginLimiter(logins.AllowAll{}, logins.LoginLimiterConfig{Failures: 1})
			inBubble(t, func(n *node) {
				if !logsIn(n, d.Name(), "Ann") {
					n.t.Error("the correct password is refused")
				}
				if logsIn(n, d.Name(), "Ben") || limiter.Stats().Failures == 0 {
					n.t.Error("a wrong password is accepted, or is not counted: use Env.CheckPassword")
				}
				if logsIn(n, d.Name(), "Carla") {
					n.t.Error("a password is checked during the rate limit: use Env.CheckPassword")
				}
			}, func(env *dialects.Env) {
				env.Dev, env.Gate = false, limiter
				env.Config = func(section any) error { setUserFile(section, file); return nil }
			})
		})
	}
}

// setUserFile applies the key user_file to a dialect's Config, and reports whether it has that key.
func setUserFile(section any, path string) bool {
	field := reflect.ValueOf(section).Elem().FieldByName("UserFile")
	if field.IsValid() {
		field.SetString(path)
	}
	return field.IsValid()
}

// writeUserFile returns a file in which only Ben's password is not the one that the clients send.
func writeUserFile(t *testing.T) (path string) {
	var text string
	for name, password := range map[string]string{"Ann": clientPassword, "Ben": "another", "Carla": clientPassword} {
		hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
		if err != nil {
			t.Fatal(err)
		}
		text += name + ":" + string(hash) + "\n"
	}
	path = filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// logsIn reports whether a client gets into a room with the account of a user file.
func logsIn(n *node, dialect, name string) bool {
	s := n.newFixture(dialectTables[dialect], nil)
	defer s.close()
	s.actor.name = name
	accountEntries[dialect].enter(s.actor)
	others := s.others()
	return len(others) > 0 && others[0].User != ""
}
