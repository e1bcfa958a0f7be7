//go:build long

package replays

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/e2e/driver"
)

// A fault returns the frame that replaces a server's frame to a participant, or "" to drop it.
type fault func(p *faultProxy, to, frame string) string

// faultProxy plants a fault in the JSON frames of a node.
type faultProxy struct {
	mu      sync.Mutex // held while the fault runs
	clients map[string]*websocket.Conn
	memory  string // for the fault
	planted bool
}

func (p *faultProxy) send(to, frame string) {
	p.planted = true
	p.clients[to].WriteMessage(websocket.TextMessage, []byte(frame))
}

func (s *site) plant(f fault) *faultProxy {
	p := &faultProxy{clients: map[string]*websocket.Conn{}}
	target, _ := url.Parse(s.nodes[0].URL())
	requests := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if websocket.IsWebSocketUpgrade(r) {
			p.relay(w, r, target.Host, f)
		} else {
			requests.ServeHTTP(w, r)
		}
	}))
	s.Cleanup(server.Close)
	s.proxy = server.URL
	return p
}

var anyName = regexp.MustCompile(`"(` + strings.Join(names, "|") + `)"`)

func (p *faultProxy) relay(w http.ResponseWriter, r *http.Request, host string, f fault) {
	dialer := websocket.Dialer{Subprotocols: websocket.Subprotocols(r)}
	server, _, err := dialer.Dial("ws://"+host+r.URL.RequestURI(), http.Header{"Cookie": r.Header["Cookie"], "Authorization": r.Header["Authorization"]})
	if err != nil {
		return
	}
	defer server.Close()
	client, err := (&websocket.Upgrader{Subprotocols: []string{server.Subprotocol()}}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	client.SetPingHandler(func(string) error { return server.WriteControl(websocket.PingMessage, nil, time.Time{}) })
	server.SetPongHandler(func(string) error { return client.WriteControl(websocket.PongMessage, nil, time.Time{}) })
	var name string
	var requests sync.WaitGroup
	defer requests.Wait()
	defer client.Close()
	requests.Go(func() {
		defer server.Close()
		for kind, data, err := client.ReadMessage(); err == nil; kind, data, err = client.ReadMessage() {
			p.mu.Lock()
			name = cmp.Or(name, strings.Trim(string(anyName.Find(data)), `"`))
			p.clients[name] = client
			p.mu.Unlock()
			server.WriteMessage(kind, data)
		}
	})
	for kind, data, err := server.ReadMessage(); err == nil; kind, data, err = server.ReadMessage() {
		p.mu.Lock()
		frame := f(p, name, string(data))
		if p.planted = p.planted || frame != string(data); frame != "" {
			client.WriteMessage(kind, []byte(frame))
		}
		p.mu.Unlock()
	}
}

func replacing(name, pattern, with string) fault {
	re := regexp.MustCompile(pattern)
	return func(_ *faultProxy, to, frame string) string {
		if to != name {
			return frame
		}
		return re.ReplaceAllString(frame, with)
	}
}

func dropping(name, pattern string) fault { return replacing(name, `(?s).*`+pattern+`.*`, "") }

// copying sends a further frame to other when name gets one that matches. $0 is that frame.
func copying(name, pattern, other, template string) fault {
	re := regexp.MustCompile(`(?s).*` + pattern + `.*`)
	return func(p *faultProxy, to, frame string) string {
		if to == name && re.MatchString(frame) {
			p.send(other, re.ReplaceAllString(frame, template))
		}
		return frame
	}
}

// remembering stores the first group of a pattern in any frame, and passes it to a fault.
func remembering(pattern string, use func(memory string) fault) fault {
	re := regexp.MustCompile(pattern)
	return func(p *faultProxy, to, frame string) string {
		if found := re.FindStringSubmatch(frame); found != nil {
			p.memory = found[1]
		}
		return use(p.memory)(p, to, frame)
	}
}

// holdLesson taps a host's meeting with a knocking guest, a recording, a poll, a timer and a breakout room.
func holdLesson(t *testing.T) string {
	p := startProduction(t)
	p.host("meetings", fields{})
	p.startTap()
	olivia, ben, carla := p.enter("lobby", "Olivia"), p.enter("ahoy", "Ben"), p.enter("k3k", "Carla")
	david, emma, gus := p.enter("spreed", "David"), p.enter("asn", "Emma"), p.enter("lobby/knocking", "Gus")
	p.must(ben.Say(p.ctx, "", "not for guests"))
	p.await(driver.Sight{What: driver.Said, Text: "not for guests"}, olivia, carla, david)
	p.request(olivia, "admit", fields{"target": p.findID("Gus")})
	p.await(driver.Sight{What: driver.Came, Who: "Olivia"}, gus)
	p.request(olivia, "record", fields{"on": true})
	p.await(driver.Sight{What: driver.Came, Who: "This meeting is being recorded without you"}, emma)
	p.must(olivia.(driver.Poller).StartPoll(p.ctx, "Lunch", "soup", "salad"))
	p.must(gus.(driver.Poller).Vote(p.ctx, "Lunch", 0))
	p.must(ben.Say(p.ctx, "", "/vote 2"))
	p.must(ben.Say(p.ctx, "", "done"))
	p.await(driver.Sight{What: driver.Said, Text: "done"}, olivia)
	p.must(olivia.(driver.Poller).StopPoll(p.ctx, "Lunch"))
	p.request(olivia, "record", fields{"on": false})
	p.request(olivia, "startTimer", fields{"seconds": 1})
	p.await(driver.Sight{What: driver.Came, Who: "The timer has ended."}, emma)
	p.request(olivia, "openBreakouts", fields{"groups": []fields{{"name": "One", "assignments": []string{p.findID("Gus"), p.findID("Ben")}}}})
	p.await(driver.Sight{What: driver.Left, Who: "Olivia"}, gus, ben)
	p.await(driver.Sight{What: driver.Left, Who: "Gus"}, olivia)
	p.must(gus.Say(p.ctx, "", "in the group"))
	p.await(driver.Sight{What: driver.Said, Text: "in the group"}, ben)
	return p.stopTap()
}

func TestPlantedFaults(t *testing.T) {
	t.Parallel()
	var text string
	if !t.Run("tap", func(t *testing.T) { text = holdLesson(t) }) {
		return
	}
	for name, c := range map[string]struct {
		fault
		want string
	}{
		"reworded notice":          {replacing("Ben", "is being recorded", "gets taped"), "matches"},
		"reworded marker":          {replacing("Emma", "is being recorded", "gets taped"), "matches"},
		"chat to the waiting room": {copying("Olivia", `\(chat text 1\)`, "Gus", "$0"), "Gus (lobby) chat: leak"},
		"chat from a group":        {copying("Gus", `\(chat text 3\)`, "Olivia", "$0"), "Olivia (lobby) chat: leak"},
		"no notice of a recording": {dropping("Ben", "is being recorded"), "Ben (ahoy) notice.recording.excluded"},
		"no notices of a poll":     {dropping("Ben", "The poll"), "Ben (ahoy) command.poll.running"},
		"no votes on the page":     {replacing("Gus", `"counts":\[2`, `"counts":[0`), "a result with 2 votes"},
		"no votes in k3k":          {replacing("Carla", `"count":2`, `"count":0`), "a result with 2 votes"},
		"no votes in the chat":     {replacing("David", `": 2`, `": 0`), "David (spreed) command.poll.ended"},

		"recording hidden from k3k": {dropping("Carla", `("namespace":"recording"|is being recorded)`), "Carla (k3k)"},
		"notice of another kind":    {replacing("David", "The recording has ended.", "This meeting is being recorded"), "David (spreed) notice.recording.ended"},
		"marker stays": {remembering(`"u8sPartyID":"([^"]+)".*is being recorded`, func(id string) fault {
			return dropping("Emma", "asnPartyRemoved.*"+id)
		}), "Emma (asn) participant"},
		"public vote":   {copying("Ben", "was counted", "Gus", `{"type":"chat","data":{"name":"Ben","text":"/vote 1"}}`), "Gus (lobby) chat: leak"},
		"earlier chat":  {replacing("Gus", `"chat":\[\]`, `"chat":[{"id":"1","name":"Ben","text":"(chat text 1)"}]`), "Gus (lobby) chat: leak"},
		"endless timer": {dropping("Gus", `"type":"timer".*"over":true`), "Gus (lobby) timer"},
		"list for the waiting room": {remembering(`(.*"type":"member".*"Carla".*)`, func(member string) fault {
			return copying("Olivia", `\(chat text 1\)`, "Gus", member)
		}), "Gus (lobby) participant Carla: leak"},
		"wrong sender": {replacing("Carla", `"source":"\w{8}(.*chat text 1)`, `"source":"00000000$1`), "$.chat.from"},
		"guest becomes moderator": {remembering(`"self":(\{[^{]*"Gus"[^}]*\}\})`, func(self string) fault {
			return copying("Gus", `\(chat text 3\)`, "Gus", `{"type":"self","data":`+strings.Replace(self, `"moderator":false`, `"moderator":true`, 1)+"}")
		}), "Gus (lobby) participant Gus"},
		"early counts": {replacing("Gus", `"over":false,"counts":(null|\[.*?\])`, `"over":false,"counts":[1,0]`), "Gus (lobby) poll"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startProduction(t)
			proxy := p.plant(c.fault)
			_, result := p.replay(p.read(text))
			proxy.mu.Lock()
			defer proxy.mu.Unlock()
			if !proxy.planted || !strings.Contains(result, c.want) {
				t.Errorf("planted: %t; want %q in\n%s", proxy.planted, c.want, result)
			}
		})
	}
	t.Run("another language", func(t *testing.T) {
		t.Parallel()
		startProduction(t, "\nlobby:", "\nlanguages: [de]\nlobby:").expectCleanMatch(text)
	})
}
