package guards

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/all"
)

// resource is a request for a stored object that has an owner, such as a meeting, its room or its invites.
type resource struct {
	request string
	may     []string // the users who may make the request
	do      func(p *person) bool
}

// The users who request a resource.
const (
	owner     = "Olga"    // created it
	invited   = "Ivan"    // invited by account
	stranger  = "Ann"     // has an account
	mallory   = "Mallory" // has an account with an invited but unverified email address
	anonymous = ""        // has no account
)

var (
	allAccounts     = []string{owner, invited, stranger, mallory}
	ownerAndInvited = []string{owner, invited}
	ownerOnly       = []string{owner}
)

// TestResources requests each resource as its owner and as other users.
func TestResources(t *testing.T) {
	for _, e := range all.List() {
		l := dialectTables[e.New().Name()]
		if l == nil || len(l.resources) == 0 {
			continue // TestGuards or TestRoutes reports a missing table
		}
		t.Run(l.name, func(t *testing.T) {
			for _, x := range l.resources {
				t.Run(strings.ReplaceAll(x.request, "/", "|"), func(t *testing.T) { requestAsEachUser(t, l, x) })
			}
		})
	}
}

// requestAsEachUser requests a resource as each user.
func requestAsEachUser(t *testing.T, l *dialectTable, x resource) {
	inBubble(t, func(n *node) {
		s := &fixture{node: n, table: l}
		var maker *person
		whole := false                                                               // no request has succeeded yet, so the resource is unchanged
		for _, who := range []string{anonymous, mallory, stranger, invited, owner} { // least privileged first
			if !whole {
				if maker != nil {
					maker.hangUp()
				}
				maker = newPerson(s, owner)
				l.create(maker)
			}
			p := newPerson(s, who)
			p.vars, p.maker = maps.Clone(maker.vars), maker
			got, want := x.do(p), slices.Contains(x.may, who)
			if got != want {
				n.t.Errorf("%s, %s | request by %q succeeds: %v, want %v%s", l.name, x.request, who, got, want, p.recentFrames())
			}
			whole = !got
			p.hangUp()
		}
		maker.hangUp()
	})
}
