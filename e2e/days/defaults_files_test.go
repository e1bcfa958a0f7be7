//go:build long && !race

package days

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// checkProxyLogs runs the site's nginx file below Debian's global logs, without TLS. TestProxiesLogNoCredentials in
// cmd/dragoman covers the other proxies.
func checkProxyLogs(s *site, _ string) {
	const code = "TheCodeOfAnInvitation"
	at := vacant.Addr(s.t)
	sample := regexp.MustCompile(`(?m)^ *ssl_certificate.*$`).ReplaceAllString(s.read("etc/nginx/conf.d/dragoman.conf"), "")
	sample = strings.NewReplacer(
		"127.0.0.1:8443 ssl proxy_protocol http2", at, "127.0.0.1:8080", s.http, "listen 80;", "listen "+vacant.Addr(s.t)+";",
		"listen [::]:80;", "", "/var/log/nginx", s.dir,
	).Replace(sample)
	must(s.t, os.WriteFile(s.file("proxy.conf"), fmt.Appendf(nil, `daemon off; master_process off; pid %[1]s/pid; error_log %[1]s/error.log; events {}
		http { access_log %[1]s/access.log; client_body_temp_path %[1]s/b; proxy_temp_path %[1]s/p; fastcgi_temp_path %[1]s/f;
		uwsgi_temp_path %[1]s/u; scgi_temp_path %[1]s/s; %[2]s }`, s.dir, sample), 0o600))
	request := func() bool {
		resp, err := http.Head("http://" + at + "/invite/" + code + "?access_token=" + code)
		return err == nil && resp.Body.Close() == nil
	}
	node.LaunchWithLog(s.t, exec.Command("/usr/sbin/nginx", "-c", s.file("proxy.conf")), s.file("proxy.log")).Await("nginx responds", request)
	s.start()
	request()
	eventually(s.t, "nginx has logged both requests", func() bool { return strings.Count(s.read("access.log"), "HEAD") >= 2 })
	if logs := s.read("access.log") + s.read("error.log"); strings.Contains(logs, code) {
		s.t.Errorf("the logs contain the code:\n%s", logs)
	}
}

func checkAvatars(s *site, _ string) {
	ann, _, _ := s.startWithProvider()
	_, profile := ann.request("GET", "users/me", nil)
	s.prints(profile, "avatar_url")
	if found := regexp.MustCompile(`https?://[^"]*|[0-9a-f]{32}`).FindString(profile); found != "" && !strings.HasPrefix(found, "https://"+domain) {
		s.t.Errorf("the profile has %s: %s", found, profile)
	}
}

func checkTranscript(s *site, dialect string) {
	s.editDialect("livekit", `open_rooms: [team, "replay-*"]`) // as docs/transcripts.md says
	s.start().createTeamRoom()
	tap := node.LaunchWithLog(s.t, s.command("tap", "team", "--out", "team.jsonl"), s.file("tap.log"))
	tap.Await("the tap has started", func() bool { return strings.Contains(s.read("tap.log"), "recording room") })
	password := strings.TrimSpace(s.read("team.password"))
	anna, vic := s.visit("lobby", "Anna", "team", password), s.visit(dialect, "Vic", "team", password)
	vic.says("my diagnosis")
	anna.awaits(driver.Said, "Vic", "my diagnosis")
	anna.says("our salaries")
	vic.awaits(driver.Said, "Anna", "our salaries")
	tap.Await("the tap has seen the meeting", func() bool { return strings.Contains(s.read("tap.log"), "has started") })
	must(s.t, vic.Leave(s.t.Context()))
	must(s.t, anna.Leave(s.t.Context()))
	eventually(s.t, "the tap has written its file", func() bool { return strings.Contains(s.read("tap.log"), "wrote") })

	if text := regexp.MustCompile(`.{0,80}(diagnosis|salaries).{0,20}`).FindString(s.read("team.jsonl")); text != "" {
		s.t.Fatalf("the transcript contains chat: %s", text)
	}
	must(s.t, os.WriteFile(s.file("key"), []byte("web: "+s.read("livekit.secret")), 0o600))
	flags := []string{"team.jsonl", "--target", "http://" + s.http, "--create-room", "--livekit-key-file", "key"}
	if dialect == "nkmedia" {
		flags = append(flags, "--set", "account:Vic=of Vic")
	}
	s.run(append([]string{"learn"}, flags...)...)
	s.prints(s.run(append([]string{"replay"}, flags...)...), "matches")
}
