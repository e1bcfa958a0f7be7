package replay

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/transport"
)

// A replay creates a host's meeting as the host would: through the API of the lobby's home page, with the host's own
// credential. The admin key has no part in that.

var (
	sessionCookie = regexp.MustCompile(`(?:__Host-)?(` + transcript.SessionCookie + `=[^;]*)`)
	sessionValue  = regexp.MustCompile(`^(eyJ[\w-]+)\.[\w-]+$`) // a JSON payload and its signature
)

// withBothNames gives the session cookie in a Cookie header its names for HTTP and for HTTPS.
func withBothNames(header string) string {
	return sessionCookie.ReplaceAllString(header, "$1; __Host-$1")
}

// isSession reports whether a credential is the session cookie of the lobby.
func isSession(c transcript.Credential) bool {
	return c.Kind == transcript.LoginCredential && (c.Variable == "" || strings.HasPrefix(c.Variable, "cookie"))
}

func isOwner(c transcript.Credential) bool { return c.Owner }

// completeNeeds returns a copy of a script with the login of the room's owner. An owner who did not attend has no variable,
// and any account that the meeting does not use will do.
func completeNeeds(script *transcript.Script, o Options) *transcript.Script {
	s := *upgradeHeader(script, o)
	if createsRoom(&s, o) && s.Room.Hosted != "" && !slices.ContainsFunc(s.Credentials, isOwner) {
		owner := transcript.Credential{Kind: transcript.LoginCredential, Account: findSpareAccount(&s, o), Owner: true}
		s.Credentials = append(slices.Clip(s.Credentials), owner)
	}
	return &s
}

func findSpareAccount(s *transcript.Script, o Options) string {
	for _, key := range slices.Sorted(maps.Keys(o.Values)) {
		name, ok := strings.CutPrefix(key, accountPrefix)
		if ok && !slices.ContainsFunc(s.Credentials, func(c transcript.Credential) bool { return c.Account == name }) {
			return name
		}
	}
	return ""
}

// signInUsers sets the variables of the logins.
func (t *trial) signInUsers(ctx context.Context) (err error) {
	for _, c := range t.script.Credentials {
		value, given := findValue(c, t.Options)
		if isSession(c) {
			if value, err = t.signIn(ctx, c.Account, value); err != nil {
				return fmt.Errorf("cannot sign in as %s: %w", cmp.Or(c.Account, c.UsedBy), err)
			}
		}
		if given {
			t.Values[c.Variable] = value
		}
	}
	return nil
}

// signIn returns a session cookie. secret is the account's password or, with single sign-on, the cookie itself.
func (t *trial) signIn(ctx context.Context, account, secret string) (string, error) {
	user := &homeClient{world: t.world}
	switch {
	case sessionValue.MatchString(secret):
		user.cookie = secret
		var session struct{ User any }
		if err := user.do(ctx, http.MethodGet, "session", nil, &session); err != nil || session.User != nil {
			return secret, err
		}
		return "", errors.New("the session cookie has expired, or is from another site")
	case account == "":
		return "", errors.New("the file does not name the account: pass the session cookie or, for the host, only --set " + accountPrefix + "NAME=PASSWORD")
	}
	if err := cmp.Or(t.Logins, &Logins{}).signIn(ctx, user, account, secret); err != nil {
		return "", err
	}
	t.cleanups = append(t.cleanups, func(ctx context.Context) {
		_ = user.do(ctx, http.MethodDelete, "session", nil, nil) // the session also expires
	})
	return user.cookie, nil
}

// Logins stores refused passwords, because each attempt counts in the account's login rate limit. The zero value is ready
// for concurrent use.
type Logins struct {
	mu      sync.Mutex          // held during an attempt
	refused map[[3]string]error // by server, account and password
}

func (l *Logins) signIn(ctx context.Context, user *homeClient, account, password string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := [3]string{user.world.Base().String(), account, password}
	if err := l.refused[key]; err != nil {
		return err
	}
	err := user.do(ctx, http.MethodPost, "session", map[string]string{"user": account, "password": password}, nil)
	if errors.As(err, &unauthorizedError{}) {
		if l.refused == nil {
			l.refused = map[[3]string]error{}
		}
		l.refused[key] = err
	}
	return err
}

// unauthorizedError is a response with status 401.
type unauthorizedError struct{ error }

// createHostedRoom creates the meeting or room with its invitations, and adds them to Values.
func (t *trial) createHostedRoom(ctx context.Context) error {
	owner := &homeClient{t.world, t.Values[t.script.Credentials[slices.IndexFunc(t.script.Credentials, isOwner)].Variable]}
	form, err := t.fillRoomForm()
	if err != nil {
		return err
	}
	var saved struct{ Room string }
	if err := owner.do(ctx, http.MethodPost, t.script.Room.Hosted+"s", form, &saved); err != nil {
		return err
	}
	t.Values[transcript.RoomVariable] = saved.Room
	t.cleanups = append(t.cleanups, func(ctx context.Context) {
		if err := owner.deleteRoom(ctx, saved.Room, form.Starts); err != nil && t.Progress != nil {
			t.Progress(fmt.Sprintf("cannot delete the host's temporary %s %s: %v", t.script.Room.Hosted, saved.Room, err))
		}
	})
	routes := map[string]string{transcript.InvitationCredential: "/links", transcript.AddressCredential: "/address"}
	for _, c := range t.script.Credentials {
		if route := routes[c.Kind]; route != "" {
			var link struct{ URL string }
			if err := owner.do(ctx, http.MethodPost, "rooms/"+saved.Room+route, struct{}{}, &link); err != nil {
				return err
			}
			t.Values[c.Variable] = link.URL[strings.LastIndexAny(link.URL, "/=")+1:]
		}
	}
	return nil
}

// roomForm is the home page's form for a room or a meeting. Its first fields are those of transcript.Room.Settings.
type roomForm struct {
	Title       string    `json:"title"`
	About       string    `json:"about"`
	WaitingRoom bool      `json:"waiting_room"`
	Waits       string    `json:"waits,omitempty"`
	Starts      time.Time `json:"starts"`
	Ends        time.Time `json:"ends"`
	CoHosts     []string  `json:"co_hosts,omitempty"`
	Invitees    []string  `json:"invitees,omitempty"`
}

func (t *trial) fillRoomForm() (roomForm, error) {
	now := time.Now().UTC().Truncate(time.Second)
	form := roomForm{Starts: now, Ends: now.Add(time.Hour + max(ClockTime(t.script), PacedTime(t.script)))}
	if t.script.Room.OpenAddress {
		form.Waits = "nobody"
	}
	for _, c := range t.script.Credentials {
		switch address := mailOf(t.Values[c.Variable]); {
		case !isSession(c) || c.Owner:
		case address == "":
			return form, fmt.Errorf("the account of %s has no mail address to invite", c.UsedBy)
		case c.Role == "moderator":
			form.CoHosts = append(form.CoHosts, address)
		default:
			form.Invitees = append(form.Invitees, address)
		}
	}
	err := json.Unmarshal(t.script.Room.Settings, &form)
	return form, err
}

// mailOf returns the mail address in a session cookie, or "".
func mailOf(cookie string) string {
	encoded, _, _ := strings.Cut(cookie, ".")
	payload, _ := base64.RawURLEncoding.DecodeString(encoded)
	session, _ := transcript.DecodeJSON(payload) // nil for an invalid cookie
	return lkview.Text(session, "mail")
}

// homeClient is a user of the API of the lobby's home page.
type homeClient struct {
	world  World
	cookie string
}

func (c *homeClient) do(ctx context.Context, method, route string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	base := c.world.Base()
	address := "http://" + base.Host + strings.TrimSuffix(base.Path, "/") + "/lobby/home/api/" + route
	var form io.Reader
	if in != nil {
		form = strings.NewReader(transcript.Stringify(in))
	}
	req, err := http.NewRequestWithContext(ctx, method, address, form)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Cookie", withBothNames(transcript.SessionCookie+"="+c.cookie))
	resp, err := transport.RoundTripper(c.world).RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	for _, cookie := range resp.Cookies() {
		if strings.HasSuffix(cookie.Name, transcript.SessionCookie) {
			c.cookie = cookie.Value
		}
	}
	body := json.NewDecoder(io.LimitReader(resp.Body, transport.ReadLimit))
	if resp.StatusCode == http.StatusOK {
		return body.Decode(&out)
	}
	var refusal struct{ Error string }
	_ = body.Decode(&refusal) // other handlers send no JSON
	err = errors.New(cmp.Or(refusal.Error, resp.Status+"; check --target and lobby.sign_in"))
	if resp.StatusCode == http.StatusUnauthorized {
		return unauthorizedError{err}
	}
	return err
}

// deleteRoom cancels the room's meeting, or else deletes the room.
func (c *homeClient) deleteRoom(ctx context.Context, room string, starts time.Time) error {
	var list struct{ Items []struct{ ID, Room string } }
	if err := c.do(ctx, http.MethodGet, "meetings?from="+starts.Format(time.RFC3339), nil, &list); err != nil {
		return err
	}
	for _, m := range list.Items {
		if m.Room == room {
			return c.do(ctx, http.MethodDelete, "meetings/"+m.ID, nil, nil)
		}
	}
	return c.do(ctx, http.MethodDelete, "rooms/"+room, nil, nil)
}
