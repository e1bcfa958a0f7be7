//go:build long && !race

package days

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"dragoman/bridge"
	"dragoman/bridge/notify/smtptest"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/synth"
)

// A site moves from SQLite to PostgreSQL, grows to three nodes, and shrinks to the one on its newest host.
func TestSiteGrowsAndShrinks(t *testing.T) {
	c := installCluster(t, "n1", "n2", "n3")
	first, last := c.nodes[0], c.nodes[2]
	server, mails := smtptest.Start(t)
	c.configure(`{mail: {server: %q, security: plain, from: meet@example.org}, recorder: {dir: %q, min_free: 0}}`, server, t.TempDir())
	first.addProvider()
	telephone := map[*clusterNode]string{}
	for _, n := range c.nodes {
		telephone[n] = vacant.Addr(t)
		n.configure(`sip: {number: "+49301234567", listen: %q, address: 127.0.0.1, trunks: [{name: pbx, addresses: [127.0.0.1]}]}`, telephone[n])
		n.configure(`{oidc: %s, lobby: %s}`, first.section("oidc"), first.section("lobby"))
	}
	store, cluster := first.section("store"), first.section("cluster")
	first.configure(`{store: null, cluster: null}`)

	ann := first.start().browser("Ann", "192.0.2.1")
	ann.signOn()
	invitees := []string{"gus@example.org", "a@example.org", "b@example.org", "c@example.org", "d@example.org"}
	form := fields{"title": "Review", "starts": time.Now().UTC(), "ends": time.Now().UTC().Add(time.Hour), "invitees": invitees}
	ann.callHome("POST", "meetings", form)
	var list struct{ Items []struct{ ID, Room string } }
	must(t, json.Unmarshal([]byte(ann.callHome("GET", "meetings?from=2000-01-01T00:00:00Z", nil)), &list))
	meeting, room := "meetings/"+list.Items[0].ID, list.Items[0].Room
	links, keys := map[string]fields{}, map[string]string{}
	for range len(invitees) + 1 { // with Ann's copy
		m := <-mails
		text := strings.ReplaceAll(m.Data, "=\r\n", "")
		links[m.To] = fields{"invite": path.Base(regexp.MustCompile(`/invite/[\w-]+`).FindString(text))}
		keys[m.To] = strings.ReplaceAll(regexp.MustCompile(`,,\d+,,\d+`).FindString(text), ",", "")
	}
	recording, key := first.shareRecording()

	// At each size, Ann removes one invitee, and all other credentials work on every node.
	check := func(nodes ...*clusterNode) {
		t.Helper()
		removed := invitees[len(invitees)-1]
		invitees = invitees[:len(invitees)-1]
		ann.site = nodes[len(nodes)-1].site
		must(t, json.Unmarshal([]byte(ann.callHome("GET", meeting, nil)), &form))
		form["invitees"] = invitees
		ann.callHome("PUT", meeting, form)
		for _, n := range nodes {
			ann.site = n.site
			ann.is(inside, ann.join(room, ""))
			gus, former := n.browser("Gus", "192.0.2.2"), n.browser("Former", "192.0.2.3")
			gus.is(inside, gus.joinWith(links["gus@example.org"]))
			former.is("not found", former.joinWith(links[removed]))
			n.dialIn(telephone[n], room, keys["gus@example.org"])
			if !n.plays(recording, key) {
				t.Fatalf("%s does not play the shared recording", n.name)
			}
			gus.leave()
			ann.leave()
		}
		for _, n := range nodes {
			n.stop()
		}
	}
	check(first)

	first.run("store", "backup", "--config", "dragoman.yaml", "backup")
	first.configure(`store: %s`, store)
	first.run("store", "restore", "--config", "dragoman.yaml", "backup")
	first.start()
	check(first)

	first.configure(`cluster: %s`, cluster)
	check(c.start().nodes...)

	last.configure(`cluster: null`)
	last.start()
	check(last)
}

// section returns a section of the configuration file, for configure.
func (s *site) section(name string) []byte {
	var config map[string]any
	data, err := os.ReadFile(s.file("dragoman.yaml"))
	must(s.t, err)
	must(s.t, yaml.Unmarshal(data, &config))
	data, err = json.Marshal(config[name])
	must(s.t, err)
	return data
}

// shareRecording records a short talk, and returns the recording's ID and the key of a link to it.
func (s *site) shareRecording() (id, key string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), testkit.Timeout)
	defer cancel()
	s.run("room", "create", "talk")
	ahoy, _ := driver.Lookup("ahoy")
	speaker := ahoy.New(driver.Options{
		Addr: s.http, Path: "/ahoy", Name: "Speaker", Secrets: map[bridge.Role]string{bridge.Speaker: s.link("talk")}, Media: synth.Config{FewCodecs: true},
	})
	defer speaker.Close()
	must(s.t, speaker.Join(ctx, "talk", bridge.Speaker))
	must(s.t, speaker.Publish(ctx, bridge.Camera))
	id = regexp.MustCompile(`[\da-f-]{36}`).FindString(s.run("recorder", "start", "talk", "--audio-only"))
	<-time.After(3 * time.Second)
	s.run("recorder", "stop", id)
	_, key, _ = strings.Cut(strings.Fields(s.run("recorder", "link", id))[0], "#")
	key = strings.TrimPrefix(key, "key=")
	eventually(s.t, "the recording plays", func() bool { return s.plays(id, key) })
	return id, key
}

func (s *site) plays(id, key string) bool {
	header := proxyHeader("192.0.2.4")
	header.Set("Authorization", "Bearer "+key)
	resp, body := s.request(header, "GET", "/recordings/"+id+"/media", "")
	return resp.StatusCode == http.StatusOK && body != ""
}

// dialIn calls a meeting with its ID and a PIN, and hangs up.
func (n *clusterNode) dialIn(address, room, keys string) {
	n.t.Helper()
	conn, err := net.Dial("tcp", address)
	must(n.t, err)
	hasCaller := func() bool { return strings.Contains(n.get("/api/v1/rooms/"+room), `"sip"`) }
	phone := siptest.NewPhone(n.t, conn, "+49307654321", "100")
	phone.Call()
	phone.Press(keys)
	eventually(n.t, "the caller has joined", hasCaller)
	phone.Do(http.StatusOK, "BYE", "")
	eventually(n.t, "the caller has left", func() bool { return !hasCaller() })
}
