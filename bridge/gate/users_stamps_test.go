package gate_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

// stampedFile lists the users u0, u1 and so on with one hash. change gives u0 another.
type stampedFile struct {
	*testing.T
	path, text string
}

func newStampedFile(t *testing.T, users int) stampedFile {
	var text strings.Builder
	hash := string(gate.Hash("old"))
	for i := range users {
		fmt.Fprintf(&text, "u%d:%s\n", i, hash)
	}
	f := stampedFile{t, filepath.Join(t.TempDir(), "users"), text.String()}
	f.check(os.WriteFile(f.path, []byte(f.text), 0o600))
	return f
}

func (f stampedFile) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f stampedFile) open() *gate.Users {
	users, err := gate.NewUsers(f.path, slog.New(slog.DiscardHandler))
	f.check(err)
	return users
}

func (f stampedFile) change() {
	_, others, _ := strings.Cut(f.text, "\n")
	f.check(os.WriteFile(f.path, []byte("u0:"+string(gate.Hash("new"))+" # changed\n"+others), 0o600))
}

func TestFirstStampsOutlastARestart(t *testing.T) {
	for _, count := range []int{2, 4000, 4001} { // around the size of one ticket
		file, tickets := newStampedFile(t, count), &flakyTickets{}
		file.check(file.open().LoadFirstStamps(t.Context(), tickets, "test"))
		file.change()
		users := file.open()
		file.check(users.LoadFirstStamps(t.Context(), tickets, "test"))
		for i := range count {
			_, err := (*gate.Revocations)(nil).Verify(t.Context(), gate.Login{User: bridge.UserID(fmt.Sprint("file:u", i)), File: users})
			if (err != nil) != (i == 0) {
				t.Fatalf("the login of user %d of %d: %v", i, count, err)
			}
		}
	}
}

func TestNewPasswordEndsTheMeetingsOfASignIn(t *testing.T) {
	file := newStampedFile(t, 2)
	users := file.open()
	synctest.Test(t, func(t *testing.T) {
		r, rooms := runRevocations(t, &flakyTickets{}), bridge.NewLocal(bridge.LocalConfig{})
		defer rooms.Close(t.Context())
		r.SetSignInFile(users)
		r.Guard(rooms)
		signIns := map[string]gate.SignIn{}
		join := func(name, user, stamp string) {
			s := gate.NewSignIn(bridge.UserID("file:"+user), time.Now(), time.Hour).WithStamp(stamp)
			signIns[name] = s
			_, err := rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Create: &bridge.Spec{}, Name: name, Grant: s.Grant("r", bridge.Speaker)})
			file.check(err)
		}
		join("old password", "u0", users.Stamp("u0"))
		join("old password, 0.11.0", "u0", "")
		join("other user", "u1", users.Stamp("u1"))
		join("other user, 0.11.0", "u1", "")
		file.change()
		join("new password", "u0", users.Stamp("u0"))
		time.Sleep(3 * gate.SweepInterval) // virtual time

		at, err := bridge.ReadRoom(t.Context(), rooms, "r", "test")
		file.check(err)
		inside := map[string]bool{}
		for _, p := range at.Participants {
			inside[p.Name] = true
		}
		for name, s := range signIns {
			want := !strings.HasPrefix(name, "old password")
			isValid, admits := r.VerifySignIn(t.Context(), s) == nil, r.CheckGrant(t.Context(), s.Grant("r", bridge.Speaker)) == nil
			if inside[name] != want || isValid != want || admits != want {
				t.Errorf("%s: inside %t, valid %t, admits %t; want %t", name, inside[name], isValid, admits, want)
			}
		}
	})
}
