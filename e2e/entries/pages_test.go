package entries

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
	asn "dragoman/dialects/asn/client"
)

func (s *site) dialer() *websocket.Dialer {
	return &websocket.Dialer{NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return s.Dial(ctx) }}
}

func (s *site) writeUsers() {
	s.write("users", fmt.Sprintf("ann:%s Ann <ann@example.org>\nbackoffice:%[1]s\n", string(gate.Hash("word"))))
}

func TestAhoyPage(t *testing.T) {
	withSite(t, "meet.example.org", func(s *site) {
		s.start(s.readExample("ahoy", 0))
		s.play("ahoy", `{"who":"a","do":"dial","path":"/","subprotocols":["conference-protocol"]}`,
			send("a", `{"messageType":"CONFERENCE_CREATE_request","transactionID":"1"}`),
			expect("a", `{"messageType":"CONFERENCE_CREATE_response","transactionID":"1","status":200,"conferenceID":{"$cap":"room"}}`),
			send("a", `{"messageType":"CONFERENCE_JOIN_request","conferenceID":"${room}","name":"A","transactionID":"2"}`),
			expect("a", `{"messageType":"CONFERENCE_JOIN_response","transactionID":"2","status":200}`))
	})
}

func (s *site) joinASN(token bridge.Secret) error {
	c, err := asn.Join(s.Context(), asn.Config{URL: "ws://" + s.host + "/ws", Dialer: s.dialer()}, asn.Ticket{Conference: "team", Name: "Ann", Token: token})
	if err == nil {
		c.Kill()
	}
	return err
}

func TestASNPage(t *testing.T) {
	withSite(t, "conference.example.org", func(s *site) {
		s.writeUsers()
		s.start(s.readExample("asn", 0))
		s.play("asn", get("/controller/client/ucws?ucsid=1234", `{"status":200,"body":{"redirect":"http://conference.example.org"}}`),
			get("/controller/client/ucws?ucsid=99", `{"status":404}`))
		client := &http.Client{Transport: &http.Transport{DialContext: s.dialer().NetDialContext, DisableKeepAlives: true}}
		token, err := asn.Token(s.Context(), client, s.Base().String(), "ann", "word", "")
		s.must(err)
		s.must(s.joinASN(token))
	})
}

func TestASNTokenIssuer(t *testing.T) {
	withSite(t, "meet.example.org/asn", func(s *site) {
		public, key, err := ed25519.GenerateKey(nil)
		s.must(err)
		cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key)
		s.must(err)
		s.write("issuer/cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
		s.start(s.readExample("asn", 1))
		for _, audience := range []string{"mail", "conference"} {
			claims := jwt.MapClaims{"iss": "https://tokens.example.org", "sub": "ann", "aud": audience, "exp": time.Now().Add(time.Hour).Unix()}
			token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(key)
			s.must(err)
			if err := s.joinASN(bridge.Secret(token)); (err == nil) != (audience == "conference") {
				s.Errorf("audience %s: %v", audience, err)
			}
		}
	})
}

func TestNkMEDIAPage(t *testing.T) {
	withSite(t, "video.example.org:9010", func(s *site) {
		s.writeUsers()
		s.start(s.readExample("nkmedia", 0))
		login := func(who string) string {
			return send(who, fmt.Sprintf(`{"class":"core","subclass":"user","cmd":"login","tid":1,"data":{"user":%q,"pass":"word"}}`, who)) + "\n" +
				expect(who, `{"result":"ok","tid":1,"data":{"session_id":{"$cap":"`+who+`"}}}`)
		}
		const stop = `{"class":"core","subclass":"session","cmd":"stop","tid":2,"data":{"session_id":"${%s}"}}`
		s.play("nkmedia", dial("ann", "/"), login("ann"), dial("backoffice", "/nkapi/ws"), login("backoffice"),
			send("ann", fmt.Sprintf(stop, "backoffice")), expect("ann", `{"result":"error","tid":2,"data":{"code":100030}}`),
			send("backoffice", fmt.Sprintf(stop, "ann")), expect("backoffice", `{"result":"ok","tid":2}`), `{"who":"ann","do":"closed"}`)
	})
}

// TestK3KPage invites a user whose address is not verified. The user joins like the frontend 2.8, which names no version.
func TestK3KPage(t *testing.T) {
	withSite(t, "controller.example.org", func(s *site) {
		issuer, err := oidctest.Serve(s.virtual.Listen(s))
		s.must(err)
		defer issuer.Stop()
		s.start(s.readExample("k3k", 0), "https://accounts.example.org/realms/main", issuer.URL())
		tokens, err := issuer.Client(oidctest.Mustang).Password(s.Context(), "ann", "ann's word")
		s.must(err)
		post := func(user, path, body, want string) string {
			token, err := issuer.Resign(tokens.Access, func(_, claims map[string]any) {
				claims["sub"], claims["email"], claims["email_verified"] = user, user+"@example.org", false
				claims["azp"], claims["given_name"], claims["family_name"] = "OtFrontend", user, "Doe"
			})
			s.must(err)
			return fmt.Sprintf(`{"do":"http","method":"POST","path":"/v1/%s","headers":{"Authorization":"Bearer %s"},"body":%s,"expect":%s}`, path, token, body, want)
		}
		s.play("k3k",
			post("ann", "events", `{"title":"Weekly","description":"","is_time_independent":true}`,
				`{"status":200,"body":{"id":{"$cap":"event"},"room":{"id":{"$cap":"room"}}}}`),
			post("ann", "events/${event}/invites", `{"email":"ben@example.org"}`, `{"status":201}`),
			post("eve", "rooms/${room}/start", `{}`, `{"status":403}`),
			post("ben", "rooms/${room}/start", `{}`, `{"status":200,"body":{"ticket":{"$cap":"ticket"}}}`),
			`{"who":"ben","do":"dial","path":"/signaling","subprotocols":["ticket#${ticket}","opentalk-signaling-json-v1.0"]}`,
			send("ben", `{"namespace":"control","payload":{"action":"join","display_name":"Ben"}}`),
			expect("ben", `{"namespace":"control","payload":{"message":"join_success",`+
				`"livekit":{"token":{"$cap":"media"},"public_url":{"$re":"\\w+://controller.example.org/livekit"}}}}`),
			get("/livekit/rtc/validate?access_token=${media}", `{"status":200}`))
	})
}

func TestLiveKitHost(t *testing.T) {
	withSite(t, "livekit.example.org", func(s *site) {
		const secret = "the-secret-of-the-old-livekit-server"
		s.start("dialects: [{name: livekit, hosts: [livekit.example.org], keys: [{key: web, secret: " + secret + "}]}]")
		claims := jwt.MapClaims{"iss": "web", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix()}
		claims["video"] = map[string]any{"room": "team", "roomJoin": true, "roomCreate": true}
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
		s.must(err)
		s.play("livekit", `{"do":"http","method":"POST","path":"/twirp/livekit.RoomService/CreateRoom","headers":{"Authorization":"Bearer `+token+
			`"},"body":{"name":"team"},"expect":{"status":200}}`, get("/rtc/validate?access_token="+token, `{"status":200}`))
	})
}
