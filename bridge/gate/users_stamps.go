package gate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	stampLength     = 16   // characters
	stampsPerTicket = 4000 // a ticket holds 64 KiB
)

// Stamp returns a value that changes with a user's password hash, for Login.Stamp. It returns "" if the user is not listed
// or u is nil. Take it before the password is checked, so that a concurrent change ends the login.
func (u *Users) Stamp(name string) string {
	if u == nil {
		return ""
	}
	who, listed := u.find(name)
	if !listed {
		return ""
	}
	return who.stamp(name)
}

// stamp is no secret: without the hash's salt, it cannot confirm a guessed password.
func (u userEntry) stamp(name string) string {
	sum := sha256.Sum256([]byte("password stamp\x00" + name + "\x00" + string(u.hash)))
	return hex.EncodeToString(sum[:stampLength/2])
}

func (t userTable) collectStamps() map[string]bool {
	all := make(map[string]bool, len(t))
	for name, who := range t {
		all[who.stamp(name)] = true
	}
	return all
}

// isCurrent reports whether a user is listed, and still has the password of a login with the given stamp. A login without
// a stamp lasts while its user has the password that LoadFirstStamps has recorded.
func (u *Users) isCurrent(name, stamp string) bool {
	current := u.Stamp(name)
	if current == "" || stamp != "" {
		return current != "" && current == stamp
	}
	return u.firstStamps[current]
}

// LoadFirstStamps makes the logins without a stamp end also with a change of the password while no node runs. The first
// call for a name stores the current stamps. It must precede all other uses of u.
func (u *Users) LoadFirstStamps(ctx context.Context, tickets TicketStore, name string) error {
	ticket := func(i int) bridge.Secret { return bridge.Secret(fmt.Sprintf("password stamps/%s/%d", name, i)) }
	stored := map[string]bool{}
	for i := 0; len(stored) == i*stampsPerTicket; i++ {
		data, err := tickets.Get(ctx, ticket(i))
		if bridge.CodeOf(err) == bridge.NotFound {
			break
		}
		if err != nil {
			return err
		}
		for stamp := range slices.Chunk(data, stampLength) {
			stored[string(stamp)] = true
		}
	}
	if len(stored) > 0 {
		u.firstStamps = stored
		return nil
	}
	parts := slices.Collect(slices.Chunk(slices.Sorted(maps.Keys(u.firstStamps)), stampsPerTicket))
	for i, part := range slices.Backward(parts) { // the first ticket shows that the list is complete
		if err := tickets.Put(ctx, persist.TicketHistory, ticket(i), []byte(strings.Join(part, "")), time.Now().Add(revocationLife)); err != nil {
			return err
		}
	}
	return nil
}
