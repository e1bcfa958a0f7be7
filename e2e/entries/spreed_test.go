package entries

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"testing"

	"dragoman/dialects/spreed/serverconf"
)

// importSpreed starts the node with the unchanged result of an import. more continues the section [app].
func (s *site) importSpreed(more string) {
	s.Helper()
	s.write("www/static/app.js", "the client")
	result, err := serverconf.Convert(`[http]
listen = 127.0.0.1:8080
root = www
[app]
sessionSecret = the-session-secret-of-the-old-server
encryptionSecret = the-old-servers-encryptionSecret
serverToken = old-token
`+more+"\n", serverconf.Options{Dir: s.dir, ReadText: func(string) (string, error) { return "Sesame:Ann\nsecond\n", nil }})
	s.must(err)
	s.start(string(result.YAML))
	if own := s.node.Ports().Dialects["spreed"]; own != "" {
		s.addr = own
	}
}

func connect(who string) string {
	return dial(who, "/ws") + "\n" + expect(who, fmt.Sprintf(`{"Data":{"Type":"Self","Id":{"$cap":%q},"Sid":{"$cap":"%[1]s.sid"}}}`, who))
}

func hello(who, room, reply string) string {
	return send(who, fmt.Sprintf(`{"Type":"Hello","Iid":"to %s","Hello":{"Name":%[1]q}}`, room)) + "\n" +
		expect(who, `{"Iid":"to `+room+`","Data":`+reply+`}`)
}

func welcome(roomType string, users ...string) string {
	list := ""
	for _, who := range users {
		list += `,{"Id":{"$ref":"` + who + `"},"$rest":true}`
	}
	return `{"Type":"Welcome","Room":{"Type":"` + roomType + `"},"Users":{"$unordered":[` + list[1:] + `]}}`
}

func refusal(code string) string { return `{"Type":"Error","Code":"` + code + `"}` }

func authenticate(who, user string) string {
	return send(who, `{"Type":"Authentication","Iid":"login","Authentication":{"Authentication":{"Userid":"`+user+`","Nonce":"${`+who+`.nonce}"}}}`) + "\n" +
		expect(who, `{"Iid":"login","Data":{"Type":"Self","Userid":"`+user+`"}}`)
}

func TestSpreedPage(t *testing.T) {
	withSite(t, "talk.example.org", func(s *site) {
		s.write("www/html/main.html", `<%define "mainPage"%><%.Cfg.Title%> <%template "logo" .%> <%.ExtraDHead%><%end%><%define "logo"%><%end%>`)
		s.write("extra/logo.html", `<%define "logo"%>logo<%end%>`)
		s.write("extra/static/login.js", "the plugin")
		s.write("extra.d/theme/head.html", "theme")
		s.write("extra.d/theme/static/a.css", "the style")
		s.importSpreed("title = Calls\nextra = extra\nextra.d = extra.d\nplugin = extra/static/login.js\nlockedRoomJoinableWithPIN = false\n" +
			"[modules]\nyoutube = false\n[http]\nbasePath = /webrtc/\nstats = true")
		s.play("spreed",
			get("/webrtc/team", `{"status":200,"text":"Calls logo theme","headers":{"Content-Security-Policy":{"$absent":true}}}`),
			get("/webrtc/static/app.js", `{"status":200,"text":"the client"}`),
			get("/webrtc/extra/static/login.js", `{"status":200,"text":"the plugin"}`),
			get("/webrtc/extra.d/static/current/theme/a.css", `{"status":200,"text":"the style"}`),
			get("/webrtc/api/v1/stats", `{"status":200,"body":{"hub":{"$any":true}}}`),
			get("/webrtc/api/v1/config", `{"status":200,"body":{"B":"/webrtc/","Token":"old-token","Plugin":"extra/static/login.js",`+
				`"LockedRoomJoinableWithPIN":false,"Modules":["screensharing","presentation","contacts","roomlocking"]}}`),
			dial("ann", "/webrtc/ws"), hello("ann", "team", `{"Type":"Welcome"}`))
	})
}

func TestSpreedRooms(t *testing.T) {
	withSite(t, "talk.example.org", func(s *site) {
		s.importSpreed("defaultRoomEnabled = false\nglobalRoom = Desk\n[roomtypes]\n^conference/.+ = Conference")
		s.play("spreed", connect("ann"), connect("ben"), connect("cleo"), connect("dan"), connect("eve"),
			hello("ann", "", refusal("default_room_disabled")),
			hello("ann", "Desk", welcome("Room", "ann")),
			hello("ben", "Team", welcome("Room", "ann", "ben")),
			hello("cleo", "team", welcome("Room", "ann", "ben", "cleo")),
			hello("dan", "conference/Sales", welcome("Conference", "ann", "dan")),
			hello("eve", "conference/sales", welcome("Conference", "ann", "dan", "eve")),
			send("ben", `{"Type":"Offer","Offer":{"Type":"Offer","To":"${ann}","Offer":{"type":"offer","sdp":{"$sdp":{"type":"offer","audio":"sendrecv"}}}}}`),
			expect("ann", `{"From":"${ben}","Data":{"Type":"Offer"}}`))
	})
}

func TestSpreedCodes(t *testing.T) {
	withSite(t, "talk.example.org", func(s *site) {
		s.importSpreed("tokenFile = tokens.txt")
		s.play("spreed", connect("eve"), hello("eve", "team", refusal("authorization_required")),
			`{"do":"http","method":"POST","path":"/api/v1/tokens","headers":{"Content-Type":"application/x-www-form-urlencoded"},"text":"a=sesame",`+
				`"expect":{"status":200,"headers":{"Set-Cookie":{"$re":"(?P<cookie>spreed-code=[^;]+);.*"}}}}`,
			`{"who":"ann","do":"dial","path":"/ws","headers":{"Cookie":"${cookie}"}}`, hello("ann", "team", `{"Type":"Welcome"}`),
			connect("ben"), send("ben", `{"Type":"Hello","Iid":"1","Hello":{"Name":"team","Credentials":{"PIN":"second"}}}`),
			expect("ben", `{"Iid":"1","Data":{"Type":"Welcome"}}`))
	})
}

func TestSpreedSharedSecret(t *testing.T) {
	withSite(t, "talk.example.org", func(s *site) {
		s.importSpreed("authorizeRoomCreation = true\npublicRooms = ^public/\nserverRealm = office\n" +
			"[users]\nenabled = true\nmode = sharedsecret\nsharedsecret_secret = shared\nallowRegistration = true")
		const combo = "4102444800:ann:Nextcloud"
		mac := hmac.New(sha256.New, []byte("shared"))
		mac.Write([]byte(combo))
		s.play("spreed", connect("ann"), connect("ben"), connect("guest"),
			hello("guest", "Team", refusal("room_join_requires_account")), hello("guest", "Public/hall", welcome("Room", "guest")),
			`{"do":"http","method":"PATCH","path":"/api/v1/sessions/${ann}/","body":{"id":"${ann}","sid":"${ann.sid}","useridcombo":"`+combo+
				`","secret":"`+base64.StdEncoding.EncodeToString(mac.Sum(nil))+`"},"expect":{"status":200,"body":{"nonce":{"$cap":"ann.nonce"}}}}`,
			authenticate("ann", "ann"), hello("ann", "team", welcome("Room", "ann")), hello("guest", "team", welcome("Room", "ann", "guest")),
			`{"do":"http","method":"POST","path":"/api/v1/users","body":{"id":"${ben}","sid":"${ben.sid}"},`+
				`"expect":{"status":200,"body":{"nonce":{"$cap":"ben.nonce"},"userid":{"$re":"(?P<user>.+@office)"}}}}`,
			authenticate("ben", "${user}"), hello("ben", "own", welcome("Room", "ben")))
	})
}

func TestSpreedHeader(t *testing.T) {
	withSite(t, "talk.example.org", func(s *site) {
		s.importSpreed("authorizeRoomJoin = true\n[users]\nenabled = true\nmode = httpheader")
		s.play("spreed", `{"who":"ann","do":"dial","path":"/ws","headers":{"X-Users":"ann","Origin":"https://talk.example.org"}}`,
			expect("ann", `{"Data":{"Type":"Self","Id":{"$cap":"ann"},"Userid":"ann"}}`), hello("ann", "team", welcome("Room", "ann")),
			connect("guest"), hello("guest", "team", refusal("room_join_requires_account")))
	})
}
