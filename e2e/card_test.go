//go:build !race || long

package e2e

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/gate/oidctest"
	"dragoman/bridge/notify/smtptest"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/all"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// readOnlyKey is an admin key without the right to change anything.
const readOnlyKey = "a read-only key of thirty-two bytes"

// cardNode is a node whose dialects also have their own listeners, with a k3k user who is logged in.
type cardNode struct {
	*node.Node
	operator *ctl.Client
	owner    client.REST
}

func startCardNode(t *testing.T) cardNode {
	t.Helper()
	issuer, err := oidctest.Start()
	mustCard(t, err)
	t.Cleanup(func() { mustCard(t, issuer.Stop()) })
	n := cardNode{Node: node.Start(t, node.Options{Config: func(c *config.Config) {
		c.OIDC.Issuer, c.OIDC.ClientIDs = issuer.URL(), []string{oidctest.Mustang}
		c.Admin.Keys = []config.AdminKey{{Name: "full", Key: apiSecret}, {Name: "eyes", Key: readOnlyKey, ReadOnly: true}}
		c.Mail.Server, _ = smtptest.Start(t)
		c.Mail.Security, c.Mail.From = "plain", "meet@example.org"
		c.Rooms = []config.Room{{Name: "configured"}}
		for _, e := range all.List() {
			c.Dialects = append(c.Dialects, config.Dialect{Name: e.New().Name(), Enabled: true, Listen: "127.0.0.1:0"})
		}
	}})}
	n.operator = node.Operator(n.Admin())
	n.operator.Key = apiSecret
	tokens, err := issuer.Client(oidctest.Mustang).Password(t.Context(), "ann", "ann's word")
	mustCard(t, err)
	n.owner = client.REST{Base: n.URL() + "/k3k", Token: tokens.Access, HTTP: loopbackClient()}
	mustCard(t, n.owner.Login(t.Context(), tokens.ID))
	return n
}

func mustCard(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// dialLoopback connects to a port of this host, whatever the host name is.
func dialLoopback(ctx context.Context, network, addr string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(addr)
	return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
}

func loopbackClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialLoopback}}
}

// event creates a k3k event with an invite, and returns its room and the code.
func (n cardNode) event(t *testing.T, password string) (room, code string) {
	t.Helper()
	at, err := n.owner.Meet(t.Context(), "Plans", password)
	mustCard(t, err)
	return at.Room, at.Invite
}

// TestCardLeadsIntoEveryKindOfRoom joins by each row of a room's card, with nothing but the row and the password.
func TestCardLeadsIntoEveryKindOfRoom(t *testing.T) {
	t.Parallel()
	n := startCardNode(t)
	_, err := n.operator.Create(t.Context(), admin.Spec{ID: "team/a b", Password: new("sesame")})
	mustCard(t, err)
	_, err = n.owner.Named(t.Context(), "by a client")
	mustCard(t, err)
	event, _ := n.event(t, "")
	secured, _ := n.event(t, "sesame")
	renewed, code := n.event(t, "")
	mustCard(t, n.operator.RevokeInvite(t.Context(), renewed, code))
	_, err = n.operator.Invite(t.Context(), renewed, time.Hour)
	mustCard(t, err)
	reserved, err := n.operator.Invite(t.Context(), "reserved", time.Hour)
	mustCard(t, err)
	_, err = n.owner.Named(t.Context(), "reserved")
	mustCard(t, err)

	for kind, c := range map[string]struct{ room, password string }{
		"configured":                    {"configured", ""},
		"created with a password":       {"team/a b", "sesame"},
		"created by a client":           {"by a client", ""},
		"reserved by an invitation":     {"reserved", reserved.Code},
		"event":                         {event, ""},
		"event with a password":         {secured, "sesame"},
		"event with an operator's code": {renewed, ""},
	} {
		t.Run(kind, func(t *testing.T) {
			card, err := n.operator.Card(t.Context(), c.room)
			mustCard(t, err)
			for _, w := range card.JoinMethods {
				if err := n.follow(t, c.room, w, c.password); err != nil {
					t.Errorf("%s %s: %v", w.Dialect, w.URL, err)
				}
			}
			room, err := n.operator.Room(t.Context(), c.room)
			if err != nil || len(room.Participants) < len(all.List()) {
				t.Errorf("%d participants have joined: %v", len(room.Participants), err)
			}
		})
	}
}

// follow joins a room as a row of its card describes.
func (n cardNode) follow(t *testing.T, room string, w admin.JoinMethod, password string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	u, err := url.Parse(w.URL)
	if err != nil {
		return err
	}
	var name string
	for _, e := range all.List() {
		if e.Title == w.Dialect {
			name = e.New().Name()
		}
	}
	secret, path, entered := strings.TrimSpace(w.Code+" "+password), u.Path, w.Room
	switch name {
	case "k3k":
		return followK3k(ctx, t, u, w.Code, password)
	case "spreed": // the URL is that of the room's page
		if err := openPage(ctx, w.URL); err != nil {
			return err
		}
		path, entered = strings.TrimSuffix(path, room), room
	case "livekit": // a token replaces the password; the clients' rooms are closed to it
		if room == "by a client" {
			return nil
		}
	case "asn":
		path = strings.TrimSuffix(path, "ws")
	}
	d, _ := driver.Lookup(name)
	c := d.New(driver.Options{
		Addr: u.Host, Path: strings.TrimSuffix(path, "/"), Name: name,
		Secrets: map[bridge.Role]string{bridge.Speaker: secret}, Media: synth.Config{Sparse: true, FewCodecs: true},
	})
	t.Cleanup(c.Close)
	if err = c.Join(ctx, entered, bridge.Speaker); err == nil && name == "nkmedia" { // its clients join by publishing
		err = c.Publish(ctx, bridge.Camera)
	}
	return err
}

// followK3k joins by an invitation link, or by the controller's address and the code.
func followK3k(ctx context.Context, t *testing.T, u *url.URL, code, password string) error {
	t.Helper()
	base := u.Host + strings.TrimSuffix(u.Path, "/")
	if linked, ok := strings.CutPrefix(u.Path, "/invite/"); ok {
		if err := openPage(ctx, u.String()); err != nil {
			return err
		}
		base, code = "controller."+u.Host, linked
	}
	pass, err := client.REST{Base: "http://" + base, HTTP: loopbackClient()}.StartInvited(ctx, code, password, "")
	if err != nil {
		return err
	}
	c, err := client.Join(ctx, client.Config{URL: "ws://" + base + "/signaling", Name: "k3k", Dialer: &websocket.Dialer{NetDialContext: dialLoopback}}, pass)
	if err == nil {
		t.Cleanup(c.Close)
	}
	return err
}

// openPage requests a page as a browser does, and returns an error unless the status is 200.
func openPage(ctx context.Context, address string) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	q.Header.Set("Accept", "text/html")
	r, err := loopbackClient().Do(q)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return &client.Refusal{Status: r.StatusCode}
	}
	return nil
}

// A card has no link that would fail, and shows an event's code only to a key with full access.
func TestCardWithoutACode(t *testing.T) {
	t.Parallel()
	n := startCardNode(t)
	event, code := n.event(t, "")
	revoked, err := n.owner.Meet(t.Context(), "Plans", "")
	mustCard(t, err)
	mustCard(t, n.operator.RevokeInvite(t.Context(), revoked.Room, revoked.Invite))
	mustCard(t, n.owner.Invite(t.Context(), revoked.Event, "gus@example.net")) // creates a personal code
	_, err = n.operator.Create(t.Context(), admin.Spec{ID: "unlisted", Settings: admin.Settings{Settings: bridge.Settings{Unlisted: true}}})
	mustCard(t, err)
	reader := node.Operator(n.Admin())
	reader.Key = readOnlyKey
	for room, c := range map[string]*ctl.Client{event: reader, revoked.Room: n.operator, "unlisted": n.operator} {
		card, err := c.Card(t.Context(), room)
		if err != nil || card.Note == "" {
			t.Errorf("%s: the card has no note: %v", room, err)
		}
		for _, w := range card.JoinMethods {
			if w.Code != "" || strings.Contains(w.URL, "/invite/") {
				t.Errorf("%s: %+v", room, w)
			}
		}
	}

	pass, err := n.owner.Start(t.Context(), event, "")
	mustCard(t, err)
	c, err := client.Join(t.Context(), client.Config{URL: "ws://" + n.Ports().HTTP + "/k3k/signaling", Name: "Ann"}, pass)
	mustCard(t, err)
	defer c.Close()
	r, err := loopbackClient().Get(n.URL() + "/lobby/card.json?room=" + event)
	mustCard(t, err)
	defer r.Body.Close()
	var text strings.Builder
	mustCard(t, r.Write(&text))
	if strings.Contains(text.String(), code) || strings.Contains(text.String(), "/invite/") {
		t.Errorf("the lobby's card has an invitation: %s", &text)
	}
}
