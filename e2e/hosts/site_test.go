package hosts

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge"
	"dragoman/bridge/gate/oidctest"
	"dragoman/bridge/notify/smtptest"
	"dragoman/bridge/store/storetest"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

const (
	api      = "/lobby/home/api/"
	password = "open sesame"
	adminKey = "a-key-that-may-do-everything"
)

type object = map[string]any

// site holds the services around a node in production mode. Its user file lists jane and joe.
type site struct {
	*testing.T
	virtual                  *node.Virtual // nil on real sockets
	users, data, store, smtp string
	hash                     []byte // of all passwords
	mails                    <-chan smtptest.Mail
	dial                     func(ctx context.Context, network, address string) (net.Conn, error)
}

// runSite runs a test in virtual time.
func runSite(t *testing.T, test func(*site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newVirtualSite(t)) })
}

// newVirtualSite must be called at the start of a bubble.
func newVirtualSite(t *testing.T) *site {
	v := node.NewVirtual(t)
	s := &site{T: t, virtual: v, dial: v.Outside.DialContext}
	s.smtp, s.mails = smtptest.Serve(t, v.Listen(t))
	s.createFiles()
	return s
}

// newSite uses real sockets, which the recorder, login callbacks, LiveKit's SDK and other processes need.
func newSite(t *testing.T) *site {
	t.Parallel()
	s := &site{T: t}
	s.smtp, s.mails = smtptest.Start(t)
	s.createFiles()
	return s
}

func (s *site) createFiles() {
	s.users, s.data, s.store = filepath.Join(s.TempDir(), "users"), s.TempDir(), storetest.URL(s)
	s.writeUsers("jane", "joe")
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) writeUsers(names ...string) {
	if s.hash == nil {
		s.hash, _ = bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	}
	var text []byte
	for _, name := range names {
		text = fmt.Appendf(text, "%s:%s %[1]s Doe <%[1]s@example.org>\n", name, s.hash)
	}
	s.check(os.WriteFile(s.users, text, 0o600))
}

func (s *site) configure(c *config.Config) {
	c.Dev, c.Budget, c.Admin.Keys = false, config.Default().Budget, []config.AdminKey{{Name: "test", Key: adminKey}}
	c.Mail.Server, c.Mail.Security, c.Mail.From = s.smtp, "plain", "meet@example.org"
	c.Dialects = []config.Dialect{{Name: "asn", Enabled: true, Settings: object{"user_file": s.users, "domain": "example.org"}}, {Name: "k3k", Enabled: true}}
}

// start starts a node with the site's data.
func (s *site) start(edits ...func(*config.Config)) *node.Node {
	startNode := node.Start
	if s.virtual != nil {
		startNode = s.virtual.Start
	}
	return startNode(s.T, node.Options{Config: func(c *config.Config) {
		s.configure(c)
		c.DataDir, c.Store.URL, c.Store.Key = s.data, bridge.Secret(s.store), "the key of the site's store"
		for _, edit := range edits {
			edit(c)
		}
	}})
}

func (s *site) startWithIssuer() (*node.Node, *oidctest.Issuer) {
	issuer, useIssuer := s.startProvider()
	return s.start(useIssuer), issuer
}

// startPair starts a cluster of two nodes.
func (s *site) startPair(edits ...func(*config.Config)) []*node.Node {
	return s.virtual.Cluster(s.T, 2, slices.Insert(edits, 0, s.configure)...)
}

func (s *site) dialer() *websocket.Dialer { return &websocket.Dialer{NetDialContext: s.dial} }

func operator(n *node.Node) *ctl.Client { return n.Operator() }

// mail is the summary of a received mail.
type mail struct{ subject, uid, code string }

// readMails returns the next mails by the local part of their recipients. It skips the organizers' copies.
func (s *site) readMails(n int) map[string]mail {
	s.Helper()
	all := map[string]mail{}
	for n > 0 {
		select {
		case m := <-s.mails:
			text, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(m.Data)))
			if strings.Contains(string(text), "PARTSTAT=ACCEPTED") {
				continue
			}
			n--
			find := func(pattern string) string {
				return append(regexp.MustCompile(pattern).FindStringSubmatch(string(text)), "", "")[1]
			}
			all[strings.TrimSuffix(m.To, "@example.org")] = mail{find(`Subject: ([^\r]+)`), find(`UID:(\S+)`), find(`/invite/([\w-]{36})`)}
		case <-time.After(testkit.Timeout):
			s.Fatalf("received only %v", all)
		}
	}
	return all
}

// client is a browser, or with an Authorization header the client of a dialect.
type client struct {
	*site
	http   *http.Client
	origin string
	header http.Header
}

func (s *site) newClient(n *node.Node) client {
	jar, _ := cookiejar.New(nil)
	return client{s, &http.Client{Jar: jar, Transport: &http.Transport{DialContext: s.dial, DisableKeepAlives: true}}, n.URL(), http.Header{}}
}

func (s *site) signIn(n *node.Node, user string) client {
	s.Helper()
	c := s.newClient(n)
	c.do(200, "POST", "session", object{"user": user, "password": password})
	return c
}

// at returns the same browser at another node.
func (c client) at(n *node.Node) client {
	c.origin = n.URL()
	return c
}

func (c client) with(name, value string) client {
	c.header = c.header.Clone()
	c.header.Set(name, value)
	return c
}

func (c client) cookie() string {
	u, _ := url.Parse(c.origin)
	return c.http.Jar.Cookies(u)[0].String()
}

// doc has the fields of all responses.
type doc struct {
	ID, Title, URL, Starts, Next, Error string
	Room                                any
	Own, Repeats                        bool
	Unsent                              int
	Failed                              []string
	Items                               []doc
	MailError                           string `json:"mail_error"`

	text   string
	header http.Header
}

func (d doc) roomPath() string { return fmt.Sprint("rooms/", d.Room) }

// do sends a request and checks its status. A relative path is below the API.
func (c client) do(status int, method, path string, body any) (d doc) {
	c.Helper()
	if path[0] != '/' {
		path = api + path
	}
	data, _ := json.Marshal(body)
	r, err := http.NewRequestWithContext(c.Context(), method, c.origin+path, bytes.NewReader(data))
	c.check(err)
	r.Header = c.with("Content-Type", "application/json").header
	resp, err := c.http.Do(r)
	c.check(err)
	defer resp.Body.Close()
	data, _ = io.ReadAll(resp.Body)
	if resp.StatusCode != status {
		c.Fatalf("%s %s: status %d, want %d: %s", method, path, resp.StatusCode, status, data)
	}
	json.Unmarshal(data, &d)
	d.text, d.header = string(data), resp.Header
	return d
}

func (s *site) contains(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.Errorf("no %q in %s", part, text)
		}
	}
}

// participant is a connection of the meeting view.
type participant struct {
	*site
	ws *websocket.Conn
}

// join joins by "room" or by "invite", and checks whether that succeeds.
func (c client) join(succeeds bool, by string, value any) participant {
	c.Helper()
	return c.joinWithKey(succeeds, by, value, rand.Text())
}

func (c client) joinWithKey(succeeds bool, by string, value any, key string) participant {
	c.Helper()
	ws, _, err := (&websocket.Dialer{NetDialContext: c.dial, Jar: c.http.Jar}).Dial("ws"+c.origin[len("http"):]+"/lobby/meeting", c.header)
	c.check(err)
	c.Cleanup(func() { ws.Close() })
	p := participant{c.site, ws}
	p.request(succeeds, object{"type": "join", by: value, "name": rand.Text(), "key": key, "visit": rand.Text()})
	return p
}

func (p participant) request(succeeds bool, q object) {
	p.Helper()
	p.check(p.ws.WriteJSON(q))
	if result := p.await("result"); strings.Contains(result, `"error"`) == succeeds {
		p.Fatalf("%v: %s", q, result)
	}
}

// await returns the next message of a type.
func (p participant) await(kind string) string {
	p.Helper()
	p.ws.SetReadDeadline(time.Now().Add(testkit.Timeout))
	for {
		var m struct {
			Type string
			Data json.RawMessage
		}
		if p.check(p.ws.ReadJSON(&m)); m.Type == kind {
			return string(m.Data)
		}
	}
}
