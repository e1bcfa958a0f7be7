package roomids

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/gorilla/websocket"

	"dragoman/bridge/gate/oidctest"
	"dragoman/dialects/transcript"
	"dragoman/e2e/testkit"
)

type object = map[string]any

// client is a person behind the reverse proxy. It stores everything that it receives.
type client struct {
	*site
	user   string // empty for a stranger
	header http.Header

	mu       sync.Mutex
	received []string
}

func (s *site) newClient(user string) *client {
	s.clients++
	address := fmt.Sprintf("198.51.%d.%d", s.clients/200, s.clients%200+1)
	return &client{site: s, user: user, header: http.Header{"Host": {domain}, "X-Forwarded-For": {address}, "X-Forwarded-Proto": {"https"}}}
}

func (c *client) store(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received = append(c.received, text)
}

// text returns all responses and frames so far, one in each line.
func (c *client) text() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(c.received, "\n")
}

// capture returns the first group of a pattern that must match.
func (s *site) capture(pattern, text string) string {
	s.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		s.Fatalf("no %s in %.600s", pattern, text)
	}
	return found[1]
}

// request returns the header and the body of a response.
func (c *client) request(method, path string, body any) string {
	c.Helper()
	var data []byte
	if body != nil {
		data, _ = json.Marshal(body)
	}
	r, err := http.NewRequestWithContext(c.Context(), method, "http://"+domain+path, bytes.NewReader(data))
	c.must(err)
	r.Header = c.header.Clone()
	r.Header.Set("Content-Type", "application/json")
	dial := func(context.Context, string, string) (net.Conn, error) { return c.dial("", "") }
	resp, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(r)
	c.must(err)
	defer resp.Body.Close()
	data, err = io.ReadAll(resp.Body)
	c.must(err)
	text := fmt.Sprintln(resp.StatusCode, resp.Header, string(data))
	c.store(text)
	return text
}

// withBasic, withSession and withIDToken sign the user in to asn, the lobby and k3k.
func (c *client) withBasic() *client {
	if c.user != "" {
		c.header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(c.user+":"+password)))
	}
	return c
}

func (c *client) withSession() *client {
	if c.user != "" {
		response := c.request("POST", "/lobby/home/api/session", object{"user": c.user, "password": password})
		c.header.Set("Cookie", c.capture(`Set-Cookie:\[([^;]+)`, response))
	}
	return c
}

func (c *client) withIDToken() *client {
	if c.user == "" {
		return c
	}
	tokens, err := c.issuer.Client(oidctest.Frontend).Code(c.Context(), "ann", oidctest.Ann().Password)
	c.must(err)
	token, err := c.issuer.Resign(tokens.Access, func(_, claims object) {
		claims["sub"], claims["email"], claims["given_name"], claims["family_name"] = c.user, c.user+"@example.org", c.user, "Doe"
	})
	c.must(err)
	c.header.Set("Authorization", "Bearer "+token)
	return c
}

// sign returns a token of an application or of asn's third party.
func (s *site) sign(claims jwt.MapClaims) string {
	claims["sub"], claims["iat"], claims["exp"] = "nora", time.Now().Unix(), time.Now().Add(time.Hour).Unix()
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	s.must(err)
	return token
}

// socket is a WebSocket that stays open until the test ends.
type socket struct {
	*client
	ws     *websocket.Conn
	frames chan string
	writes sync.Mutex
}

// nkmediaRequest matches NkMEDIA's events and pings. The server closes a connection that does not respond.
var nkmediaRequest = regexp.MustCompile(`^\{"class":"core","cmd":"\w+".*"tid":(\d+)\}$`)

func (s *socket) send(message any) error {
	s.writes.Lock()
	defer s.writes.Unlock()
	return s.ws.WriteJSON(message)
}

func (c *client) connect(path string, subprotocols ...string) *socket {
	c.Helper()
	ws, resp, err := (&websocket.Dialer{NetDial: c.dial, Subprotocols: subprotocols}).Dial("ws://"+domain+path, c.header)
	c.must(err)
	resp.Body.Close()
	c.Cleanup(func() { ws.Close() })
	s := &socket{client: c, ws: ws, frames: make(chan string, 4096)}
	go func() {
		defer close(s.frames)
		for _, data, err := ws.ReadMessage(); err == nil; _, data, err = ws.ReadMessage() {
			c.store(string(data))
			s.frames <- string(data)
			if found := nkmediaRequest.FindSubmatch(data); found != nil {
				_ = s.send(object{"result": "ok", "tid": json.Number(found[1])}) // the next read fails too
			}
		}
	}()
	return s
}

// call sends a message, and returns the next frame that contains a text.
func (s *socket) call(message any, want string) string {
	s.Helper()
	s.must(s.send(message))
	for timeout := time.After(testkit.Timeout); ; {
		select {
		case frame, open := <-s.frames:
			if !open {
				s.Fatalf("closed after %v: %.900s", message, s.text())
			}
			if strings.Contains(frame, want) {
				return frame
			}
		case <-timeout:
			s.Fatalf("no %s after %v: %.900s", want, message, s.text())
		}
	}
}

func (c *client) callAhoy(request string, fields object) string {
	fields["messageType"], fields["transactionID"] = request+"_request", "1"
	return c.connect("/ahoy/", "conference-protocol").call(fields, request+"_response")
}

func (c *client) joinAhoy(conference, name, password string) string {
	return c.callAhoy("CONFERENCE_JOIN", object{"conferenceID": conference, "name": name, "password": password})
}

// requestASNToken returns "" for a stranger.
func (c *client) requestASNToken() string {
	if c.user == "" {
		return ""
	}
	return c.capture(`"u8sToken":"([^"]+)"`, c.withBasic().request("POST", "/asn/rest/asnRequestAuthToken", object{}))
}

func (c *client) joinASN(conference, token string) string {
	argument := object{
		"u8sConferenceID": conference, "contact": object{"u8sDisplayName": "Ada"}, "bPublisher": false,
		"capabilities": object{"eClientCapabilities": []int{1, 2, 3}, "customCapabilities": []int{}},
	}
	if token != "" {
		argument["u8sToken"] = token
	}
	return c.connect("/asn/ws").call(object{"invoke": object{"invokeID": 1, "operationID": 3501, "argument": argument}}, `"ROSEMessage"`)
}

func (c *client) joinLobby(fields object) *socket {
	s := c.connect("/lobby/meeting")
	join := object{"type": "join", "name": "Lea", "key": rand.Text(), "visit": rand.Text()}
	maps.Copy(join, fields)
	s.call(join, `"result"`)
	return s
}

func (c *client) joinSpreed(room, pin string) *socket {
	s, hello := c.connect("/spreed/ws"), object{"Name": room}
	if pin != "" {
		hello["Credentials"] = object{"PIN": pin}
	}
	s.call(object{"Type": "Hello", "Iid": "hello", "Hello": hello}, `"Iid":"hello"`)
	return s
}

// connectNkMEDIA logs in, unless the client is a stranger.
func (c *client) connectNkMEDIA() *socket {
	s := c.connect("/nkmedia/")
	if c.user != "" {
		s.callNkMEDIA("core/user/login", object{"user": c.user, "pass": password})
	}
	return s
}

func (s *socket) callNkMEDIA(command string, data object) string {
	s.Helper()
	part := strings.Split(command, "/")
	return s.call(object{"class": part[0], "subclass": part[1], "cmd": part[2], "tid": 1, "data": data}, `"result"`)
}

func (s *socket) publishNkMEDIA(room, password string) string {
	offer := transcript.Wish{Type: "offer", Audio: "sendrecv"}.Offer()
	return s.callNkMEDIA("media/session/create", object{"type": "publish", "conf_id": room, "password": password, "offer": object{"sdp": offer}})
}
