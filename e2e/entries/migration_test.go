package entries

import (
	"path/filepath"
	"testing"
)

// TestTwoOldServers runs the migration guide's complete configuration, and checks its table of rooms of the same name.
func TestTwoOldServers(t *testing.T) {
	withSite(t, "talk.example.org", func(s *site) {
		s.writeUsers()
		s.write("www/static/app.js", "the client")
		s.write("www/html/main.html", `<%define "mainPage"%>page<%end%>`)
		s.start(s.readYAML("migration.md", 1), "/usr/share/spreed-webrtc-server/www", filepath.Join(s.dir, "www"),
			"  media_port: 443\n  return_to: 127.0.0.1:8443\n", "") // a node in virtual time cannot share a port
		request := func(subclass, command, data, result string) string {
			class := "media"
			if subclass == "user" {
				class = "core"
			}
			return send("ann", `{"class":"`+class+`","subclass":"`+subclass+`","cmd":"`+command+`","tid":1,"data":`+data+`}`) + "\n" +
				expect("ann", `{"result":"`+result+`","tid":1}`)
		}
		login := dial("ann", "/") + "\n" + request("user", "login", `{"user":"ann","pass":"word"}`, "ok")

		s.play("spreed", connect("ben"), hello("ben", "Team", welcome("Room", "ben")))
		s.host = "video.example.org:9010"
		s.play("nkmedia", login,
			request("conf", "get_info", `{"conf_id":"other"}`, "error"),
			request("conf", "get_info", `{"conf_id":"team"}`, "ok"),
			request("conf", "create", `{"class":"sfu","conf_id":"sales"}`, "ok"))
		s.host = "talk.example.org"
		s.play("spreed", connect("guest"), hello("guest", "Sales", refusal("authorization_required")))
	})
}
