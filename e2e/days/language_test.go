//go:build !race

package days

import (
	"bytes"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/catalog/catalogtest"
	"dragoman/config"
	"dragoman/e2e/agents/agenttest"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/media/synth"
)

// englishConn adds the header of an English browser to the first request of a connection.
type englishConn struct {
	net.Conn
	started bool
}

func (c *englishConn) Write(data []byte) (int, error) {
	if c.started {
		return c.Conn.Write(data)
	}
	c.started = true
	_, err := c.Conn.Write(bytes.Replace(data, []byte("\r\n"), []byte("\r\nAccept-Language: fr, en-GB;q=0.8\r\n"), 1))
	return len(data), err
}

func dialInEnglish(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, addr)
	return &englishConn{Conn: c}, err
}

// lesson runs its node in the test's process, because the program lacks the pseudo-language. All that users type is in
// Greek, so a Latin vowel without an accent is the server's English.
type lesson struct {
	*testing.T
	node     *node.Node
	language *catalog.Language
	teacher  *browser
	pupils   []driver.Member // one for each dialect
	english  driver.Member
	ids      []string
}

func startLesson(t *testing.T) *lesson {
	languages := catalogtest.New(catalogtest.Pseudo, "en")
	l := &lesson{T: t, language: languages.Default()}
	l.node = node.Start(t, node.Options{Catalog: languages, Config: func(c *config.Config) {
		c.Recorder.FFmpeg = ""
		for _, d := range driver.Dialects() {
			section := config.Dialect{Name: d.Name, Enabled: true}
			if d.Name == "livekit" {
				section.Settings = fields{"agents": fields{"captions": "γραφέας"}}
			}
			c.Dialects = append(c.Dialects, section)
		}
	}})
	must(t, node.Operator(l.node.Admin()).Do(t.Context(), http.MethodPost, "/api/v1/rooms", fields{"id": "7b", "default_role": "moderator"}, nil))
	l.teacher = (&site{t: t, http: l.node.Ports().HTTP}).browser("Σοφία", "")
	l.teacher.header, l.teacher.query = nil, "?polls"
	l.teacher.is(inside, l.teacher.joinWith(fields{"room": "7b"}))
	for i, d := range driver.Dialects() {
		l.pupils = append(l.pupils, l.join(d, driver.Options{Name: "Μαθητής " + string('α'+rune(i))}))
	}
	ahoy, _ := driver.Lookup("ahoy")
	l.english = l.join(ahoy, driver.Options{Name: "Άγγλος", Dial: dialInEnglish})
	return l
}

func (l *lesson) join(d driver.Dialect, o driver.Options) driver.Member {
	o.Addr, o.Path = l.node.Place(d.Name)
	o.Media = synth.Config{Sparse: true, FewCodecs: true, FPS: 1}
	p := driver.Member{Driver: d.New(o), Name: o.Name, Dialect: d.Name}
	l.Cleanup(p.Close)
	must(l, p.Join(l.Context(), "7b", bridge.NoRole))
	if d.JoinsByMedia {
		must(l, p.Publish(l.Context(), bridge.Camera))
	}
	l.ids = append(l.ids, l.teacher.sees("member", o.Name)["id"].(string))
	return p
}

func (l *lesson) readAll(p driver.Member) []string {
	texts, err := p.Driver.(driver.Reader).ReadAll(l.Context())
	must(l, err)
	return texts
}

// allRead waits until the English client has a text, and the pupils have the translation of its first words.
func (l *lesson) allRead(start, rest string, exceptDialects ...string) {
	l.Helper()
	await := func(p driver.Member, want string) {
		l.Helper()
		eventually(l, p.Dialect+" reads "+want, func() bool { return strings.Contains(strings.Join(l.readAll(p), "\n"), want) })
	}
	await(l.english, start+rest)
	for _, p := range l.pupils {
		if !slices.Contains(exceptDialects, p.Dialect) {
			await(p, strings.Trim(catalogtest.Translate(start), "⟦⟧"))
		}
	}
}

// allSend sends a message from every client with a chat, and waits for the replies.
func (l *lesson) allSend(text, start, rest string) {
	l.Helper()
	l.teacher.do("say", fields{"text": text})
	for _, p := range append(l.pupils, l.english) {
		if p.Shows(driver.Said) {
			must(l, p.Say(l.Context(), "", text))
		}
	}
	l.allRead(start, rest, "asn")
}

var untranslatable = regexp.MustCompile(`https?://\S+|/[a-z]+( (yes|no|on|off|stop)\b)?|^Server$|Scribe`) // Scribe is the agent's name

func (l *lesson) expectNoEnglish(reader string, texts ...string) {
	for _, text := range texts {
		if text == "" || strings.ContainsAny(untranslatable.ReplaceAllString(text, ""), "aeiou") {
			l.Errorf("%s has received %q", reader, text)
		}
	}
}

func TestLessonInAnotherLanguage(t *testing.T) {
	t.Parallel()
	l := startLesson(t)
	teacher, worker := l.teacher, agenttest.StartWorker(t, agenttest.DevDoor(l.node.Ports().HTTP), "γραφέας")

	teacher.do("record", fields{"on": true})
	l.allRead("This meeting is being recorded", ", including you. To be left out, send /consent no in the chat.", "k3k")
	teacher.do("say", fields{"text": "αρχή"}) // k3k gets no notice, so this shows that its session knows of the recording
	l.allRead("αρχή", "", "asn")
	l.allSend("/consent "+l.language.Text("word.no"), "This meeting is being recorded without you", ". To be included, send /consent yes in the chat.")
	l.allSend("/consent ίσως", "The command was not understood.", "")

	teacher.do("startPoll", fields{"text": "Θέμα", "choices": []string{"ναι", "όχι"}, "seconds": 600})
	l.allRead("The poll ", `"Θέμα" is running. 1: "ναι", 2: "όχι". To vote, send /vote and a number in the chat, such as /vote 2.`, "k3k")
	l.allSend("/vote 3", "Your vote was not counted: ", "the poll has no such choice.")
	l.allSend("/vote 2", "Your vote for ", `"όχι" was counted.`)
	teacher.do("stopPoll", fields{"activity": teacher.sees("poll", "Θέμα")["id"]})
	l.allRead(" has ended. ", `"ναι": 0, "όχι": `, "k3k")

	teacher.do("startTimer", fields{"text": "Άσκηση", "seconds": 300})
	l.allRead("in 5 minutes", ".", "k3k")

	l.allSend("/captions on", "Captions appear in your chat", " while an agent transcribes this room.")
	worker.RunJob().Transcribe("Σοφία", "καλημέρα")
	l.allRead("Σοφία: καλημέρα", "", "asn")
	l.allSend("/captions off", "Captions are off for you.", "")

	teacher.do("openBreakouts", fields{"groups": []fields{{"name": "Ομάδα", "assignments": l.ids}}, "seconds": 600})
	l.allRead("You are now in the breakout room ", `"Ομάδα". It closes in 10 minutes.`)
	teacher.do("broadcast", fields{"text": "τέλος"})
	l.allRead("Σοφία to all rooms: τέλος", "")
	teacher.do("closeBreakouts", nil)
	l.allRead("You are back in the main room.", "")
	teacher.do("record", fields{"on": false})
	l.allRead("The recording has ended.", "", "asn", "k3k")

	for _, p := range l.pupils {
		l.expectNoEnglish(p.Dialect, l.readAll(p)...)
	}
	for data := teacher.socket.await("notice", ""); data != nil; data = teacher.socket.take("notice", "") {
		var n struct{ Value bridge.Notice } // the page formats it with the same catalogue
		must(t, json.Unmarshal(data, &n))
		l.expectNoEnglish("the meeting view", l.language.Format(n.Value))
	}
	if texts := l.readAll(l.english); strings.Contains(strings.Join(texts, ""), "⟦") {
		t.Errorf("the English client has received %q", texts)
	}
}
