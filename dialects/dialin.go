package dialects

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// TopicKey is the topic of a bridge.Send with one key that a caller has pressed: 0 to 9, *, # or A to D.
const TopicKey = "phone/key"

// PseudoAddress returns a private IPv6 address that stands for a telephone number or a dial-in ID. Bans, forced mutes
// and the login rate limit recognize a guest by address, and all callers of a trunk share the real one.
func (d IDs) PseudoAddress(name string) netip.Addr {
	h := hmac.New(sha256.New, d.Key("pseudo address"))
	h.Write([]byte(name))
	a := [16]byte{0: 0xfd, 15: 1}
	copy(a[1:8], h.Sum(nil))
	return netip.AddrFrom16(a)
}

// SetCallerKey lets the room recognize a caller by its number, which is empty if it is unknown. Call it after setting the
// user. Without a personal PIN, the key does not extend a ban beyond the meeting.
func (d IDs) SetCallerKey(req *bridge.JoinRequest, number string) {
	req.Key, req.TemporaryKey = "", req.User == ""
	if number != "" {
		req.CallerKey = bridge.Secret(hex.EncodeToString(d.Key("caller key " + number)))
	}
}

// VerifyPIN applies the login rate limit to a PIN that was entered for a dial-in ID; holds reports whether the PIN is
// correct. It limits the ID, because a caller can forge its number, and also the caller if that is valid. Its errors
// are those of bridge.VerifySecret.
func (e *Env) VerifyPIN(ctx context.Context, dialect string, caller netip.Addr, id string, pin bridge.Secret, holds bool) error {
	c := bridge.Credentials{Dialect: dialect, Remote: caller, Secret: bridge.Secret(id+" ") + pin} // a PIN may have been entered as the ID
	if caller.IsValid() {
		if err := bridge.VerifySecret(ctx, e.Gate, c, holds); err != nil && bridge.CodeOf(err) != bridge.WrongSecret {
			return err
		}
	}
	// The limiter exempts a secret that was correct before, so a guess that is not refused is correct. That keeps a
	// large meeting reachable despite mistyped PINs, but a short PIN would be found by one guess per call.
	if c.Remote = e.IDs.PseudoAddress("id " + id); len(pin) < persist.DialInDigits {
		c.Secret += bridge.Secret(" " + caller.String())
	}
	return bridge.VerifySecret(ctx, e.Gate, c, holds)
}

// CallerRole returns the role of a caller who has entered a room's PIN. The PIN replaces the room's password and
// invitation, but not an account.
func CallerRole(room bridge.Info) (bridge.Role, error) {
	switch {
	case room.Users:
		return bridge.NoRole, bridge.Errorf(bridge.Forbidden, "the room requires an account, which a caller does not have")
	case room.Default == bridge.Listener:
		return bridge.Listener, nil
	}
	return bridge.Speaker, nil
}

// LastDigits returns the last three digits of a telephone number, or "" if they would reveal more than half of it.
func LastDigits(number string) string {
	const shown = 3
	digits := strings.Map(func(r rune) rune {
		if r < '0' || r > '9' {
			return -1
		}
		return r
	}, number)
	if len(digits) < 2*shown {
		return ""
	}
	return digits[len(digits)-shown:]
}

// CallerName returns the name under which other participants see a caller.
func CallerName(number string) string {
	if last := LastDigits(number); last != "" {
		return "Phone ***" + last
	}
	return "Phone"
}

// ParseNetworks parses IP addresses and networks in CIDR notation.
func ParseNetworks(list []string) (all []netip.Prefix, err error) {
	for _, text := range list {
		p, err := netip.ParsePrefix(text)
		if a, bad := netip.ParseAddr(text); bad == nil {
			p, err = a.Unmap().Prefix(a.Unmap().BitLen())
		}
		if err != nil {
			return nil, bridge.Errorf(bridge.BadRequest, "%.64q is not an IP address or a network such as 192.0.2.0/24", text)
		}
		all = append(all, p.Masked())
	}
	return all, nil
}
