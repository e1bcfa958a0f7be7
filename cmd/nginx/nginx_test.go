package nginx

import (
	"strings"
	"testing"

	"dragoman/config"
)

func TestConflicts(t *testing.T) {
	setup := config.Setup{Domain: "meet.example.org"}
	dump := "# configuration file /n/nginx.conf:\ninclude /n/modules/*.conf;\nhttp { include sites/*; }\n" +
		"\n# configuration file /n/modules/dragoman.conf:\n" + setup.FillSample("nginx-443-stream.conf") +
		"\n# configuration file /n/sites/dragoman:\n" + setup.FillSample("nginx-443.conf") +
		"\n# configuration file /n/tls:\nlisten *:443 ssl;\n" +
		"\n# configuration file /n/sites/shop:\nserver {\n"
	for site, want := range map[string]string{
		"listen 443 ssl; # managed by Certbot\nlisten\n[::]:443 ssl ipv6only=on;": "/n/sites/shop:2 /n/sites/shop:3",
		"# it's {\nreturn 200 \"}\\\"\n\"; set $a ${b}#; listen '192.0.2.1:443';": "/n/sites/shop:4",
		"include tls; } server { include ./tls;":                                  "/n/tls:1",
		"listen 8444;":                                                            "/n/sites/shop:2",
		"listen 192.0.2.1:8444; listen 4430; listen unix:/run/443; listen [::1];": "",
		"# listen 443 ssl;\nlisten 443 quic; return 200 'a; listen 443;';":        "",
		"listen 127.0.0.1:8443 ssl proxy_protocol;":                               "",
	} {
		c := parseDump(dump + site + "\n}\n")
		var places []string
		for _, conflict := range c.FindConflicts() {
			places = append(places, conflict.Site.Place)
		}
		if got := strings.Join(places, " "); got != want || !c.Shares {
			t.Errorf("%s: conflicts at %q, want %q; shares %t", site, got, want, c.Shares)
		}
	}
}

func TestSiteThatLogsURLs(t *testing.T) {
	for _, name := range []string{"nginx.conf", "nginx-443.conf"} {
		sample := config.Setup{Domain: "meet.example.org"}.FillSample(name)
		for site, want := range map[string]string{
			sample: "",
			strings.ReplaceAll(sample, "access_log", "# access_log"):                        "/n/site",
			strings.ReplaceAll(sample, "/var/log/nginx/access.log meet.example.org", "off"): "",
			strings.ReplaceAll(sample, "access.log meet.example.org", "access.log"):         "/n/site",
			"server { location / { proxy_pass http://127.0.0.1:3000; } }":                   "",
		} {
			c := parseDump("# configuration file /n/nginx.conf:\nhttp { access_log /a; include site; }\n\n# configuration file /n/site:\n" + site)
			if got := strings.Join(c.LogsURLs, " "); got != want {
				t.Errorf("%s: reported %q, want %q:\n%s", name, got, want, site)
			}
		}
	}
}
