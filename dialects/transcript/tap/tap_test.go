package tap

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
)

// rig is a hub whose clients the test simulates. All clients have the same address.
type rig struct {
	*Hub
	t        *testing.T
	observer dialects.Observer
	next     dialects.ConnID
}

// inRig runs a test in a synctest bubble, where a leaked goroutine fails it.
func inRig(t *testing.T, dialect string, change func(*Config), test func(t *testing.T, r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir(), FileSize: 1 << 20, TotalSize: 1 << 20, Taps: 2, Live: true, Buffer: 1 << 20, Log: slog.New(slog.DiscardHandler)}
		if change != nil {
			change(&cfg)
		}
		h := New(cfg)
		defer h.Close()
		test(t, &rig{Hub: h, t: t, observer: h.Observer(dialect)})
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) dial(path string) dialects.ConnObserver {
	r.next++
	req := httptest.NewRequest(http.MethodGet, path, nil)
	return r.observer.Connected(&dialects.Conn{ID: r.next, Request: req, Remote: dialects.Remote(req)})
}

func (r *rig) post(path, body, answer string) {
	r.observer.Handler(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		io.WriteString(w, answer)
	})).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path, strings.NewReader(body)))
}

func sendText(c dialects.ConnObserver, text string) {
	c.Frame(dialects.In, dialects.Frame{Data: []byte(text)})
}

func joinRoom(c dialects.ConnObserver, room bridge.RoomID) *bridge.Session {
	s := &bridge.Session{}
	s.At.Room.ID = room
	c.Joining(room)
	c.Session(s, true)
	return s
}

// text returns the content of the only file, which must be a valid transcript.
func (r *rig) text() string {
	r.t.Helper()
	synctest.Wait()
	all, err := r.Transcripts()
	if err != nil || len(all.Files) != 1 {
		r.t.Fatalf("%+v, %v", all, err)
	}
	f, err := r.Open(all.Files[0].Name)
	r.must(err)
	defer f.Close()
	data, err := io.ReadAll(f)
	r.must(err)
	_, err = transcript.Read(bytes.NewReader(data))
	r.must(err)
	return string(data)
}

// checkWords checks that text contains the words of present in order, and none of absent.
func checkWords(t *testing.T, text, present, absent string) {
	t.Helper()
	rest, ok := text, false
	for w := range strings.FieldsSeq(present) {
		if _, rest, ok = strings.Cut(rest, w); !ok {
			t.Fatalf("%s is missing or out of order in\n%s", w, text)
		}
	}
	for w := range strings.FieldsSeq(absent) {
		if strings.Contains(text, w) {
			t.Errorf("%s is in\n%s", w, text)
		}
	}
}

func TestRoomHasItsOwnClientsOnly(t *testing.T) {
	inRig(t, "k3k", nil, func(t *testing.T, r *rig) {
		const token, ours, theirs = "token-0000-0000-0000-0000", "ticket-1111-1111-1111-1111", "ticket-2222-2222-2222-2222"
		early := r.dial("/early")
		joinRoom(early, "team")
		r.must(r.Record(admin.Selection{Room: "team"}, true))
		r.post("/login", "", `{"token":"`+token+`"}`)
		r.post("/start", `{"token":"`+token+`"}`, `{"ticket":"`+ours+`"}`)
		r.post("/foreign", "", `{"ticket":"`+theirs+`"}`)
		a, b := r.dial("/ws?ticket="+ours), r.dial("/foreign?ticket="+theirs)
		sendText(a, `"greeting"`)
		sendText(b, `"foreign"`)
		seat := joinRoom(a, "team")
		joinRoom(b, "other")
		sendText(b, `{"foreign":"team"}`)
		r.post("/later", `{"token":"`+token+`"}`, "")
		sendText(early, `"midway"`)
		a.Session(seat, false)
		joinRoom(a, "other")
		sendText(a, `"foreign"`)
		r.must(r.Record(admin.Selection{Room: "team"}, false))
		sendText(early, `"foreign"`)
		checkWords(t, r.text(), `/login /start /ws greeting /later earlier /early midway "close"`, "foreign "+token+" "+ours)
	})
}

func TestSecretsAndOddFrames(t *testing.T) {
	inRig(t, "k3k", nil, func(t *testing.T, r *rig) {
		r.must(r.Record(admin.Selection{Dialect: "k3k"}, true))
		r.post("/v1/invite/verify", `{"invite_code":"planted-1"}`, "")
		r.post("/v1/rooms/r/invites/planted-2222", "", "")
		r.post("/large", `{"x":"planted`+strings.Repeat(" ", maxBody)+`"}`, "")
		c := r.dial("/ws?token=planted-3&token=planted-4")
		for _, text := range []string{`{"PIN":90210}`, `{"PIN":"planted-5"`, `{"password":"${pa"}`, `{"password":"****"}`, `{"$any":1}`, `null`, ``, "\xffplanted-6", `"last"`} {
			sendText(c, text)
		}
		checkWords(t, r.text(), "/large binary last", "planted 90210 ****")
	})
}

func TestLiveKitIsReadable(t *testing.T) {
	inRig(t, "livekit", nil, func(t *testing.T, r *rig) {
		r.must(r.Record(admin.Selection{Dialect: "livekit"}, true))
		data, err := proto.Marshal(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: "planted-1"}})
		r.must(err)
		r.dial("/rtc?access_token=planted-2&join_request=planted-3").Frame(dialects.Out, dialects.Frame{Binary: true, Data: data})
		checkWords(t, r.text(), "/rtc refreshToken", "planted")
	})
}

func TestLimitsStopARecording(t *testing.T) {
	for key, change := range map[string]func(*Config){
		"transcripts.file_size":  func(c *Config) { c.FileSize = 4000 },
		"transcripts.total_size": func(c *Config) { c.TotalSize = 4000 },
		"transcripts.buffer":     func(c *Config) { c.Buffer = 4000 },
	} {
		inRig(t, "ahoy", change, func(t *testing.T, r *rig) {
			of := admin.Selection{Dialect: "ahoy"}
			r.must(r.Record(of, true))
			c := r.dial("/")
			sendText(c, `"first"`)
			sendText(c, `"`+strings.Repeat("long ", 1000)+`"`)
			sendText(c, `"after"`)
			checkWords(t, r.text(), "first", "long after")
			all, _ := r.Transcripts()
			checkWords(t, all.Recordings[0].Stopped, key, "")
			r.must(r.Record(of, true))
			if got := r.Stats(); got != (Stats{Running: 1, Stopped: 1}) {
				t.Errorf("%s: %+v", key, got)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	inRig(t, "ahoy", func(c *Config) { c.Dir, c.Live = "", false }, func(t *testing.T, r *rig) {
		checkWords(t, fmt.Sprint(r.Watch(t.Context(), joinRoom(r.dial("/"), "a").At.Self.ID.String(), io.Discard)), "transcripts.live", "")
		checkWords(t, fmt.Sprint(r.Record(admin.Selection{Room: "a"}, true)), "transcripts.dir", "")
	})
	inRig(t, "ahoy", nil, func(t *testing.T, r *rig) {
		for _, room := range []string{"../a", "../a", "b"} {
			r.must(r.Record(admin.Selection{Room: room}, true))
		}
		checkWords(t, fmt.Sprint(r.Record(admin.Selection{Room: "c"}, true), r.Stats()), "transcripts.taps {2 1 0}", "")
		checkWords(t, fmt.Sprint(r.Record(admin.Selection{Dialect: "x"}, true)), "enabled: ahoy", "")
		checkWords(t, fmt.Sprint(r.Record(admin.Selection{}, true)), "dialect room", "")
		r.must(os.WriteFile(filepath.Join(r.cfg.Dir, "identity.key"), nil, 0o600))
		joinRoom(r.dial("/"), "../a")
		r.text()
		all, _ := r.Transcripts()
		name := all.Files[0].Name
		for _, other := range []string{"identity.key", "../" + filepath.Base(r.cfg.Dir) + "/" + name} {
			if _, err := r.Open(other); bridge.CodeOf(err) != bridge.NotFound || r.Remove(other) == nil {
				t.Errorf("%s: %v", other, err)
			}
		}
		checkWords(t, fmt.Sprint(r.Remove(name)), "stop", "")
		r.must(r.Record(admin.Selection{Room: "../a"}, false))
		r.must(r.Remove(name))
	})
}

func TestWatch(t *testing.T) {
	inRig(t, "ahoy", func(c *Config) { c.History = 200 }, func(t *testing.T, r *rig) {
		c := r.dial("/")
		id := joinRoom(c, "team").At.Self.ID.String()
		sendText(c, `"forgotten"`)
		sendText(c, `"remembered"`)
		var whole, cancelled bytes.Buffer
		ctx, cancel := context.WithCancel(t.Context())
		go r.Watch(t.Context(), id, &whole)
		go r.Watch(ctx, id, &cancelled)
		synctest.Wait()
		cancel()
		synctest.Wait()
		sendText(c, `"live"`)
		sendText(r.dial("/"), `"foreign"`)
		c.Closed(dialects.Ending{ByServer: true, Code: 1008})
		synctest.Wait()
		checkWords(t, whole.String(), "earlier remembered live 1008", "forgotten foreign")
		checkWords(t, cancelled.String(), "remembered", "live")
		if err := r.Watch(t.Context(), id, io.Discard); bridge.CodeOf(err) != bridge.NotFound || r.Stats().Running != 0 || len(r.participants) != 0 {
			t.Errorf("after the connection closed: %v, %+v", err, r.Stats())
		}
	})
}

func TestStuckViewerDoesNotBlockClients(t *testing.T) {
	inRig(t, "ahoy", func(c *Config) { c.Buffer = 4000 }, func(t *testing.T, r *rig) {
		c := r.dial("/")
		from, to := io.Pipe()
		go r.Watch(t.Context(), joinRoom(c, "team").At.Self.ID.String(), to)
		synctest.Wait()
		for range 100 {
			sendText(c, "1")
		}
		checkWords(t, (*r.running.Load())[0].failure(), "transcripts.buffer", "")
		from.Close()
	})
}

func TestOneAttemptIsOneFailure(t *testing.T) {
	inRig(t, "ahoy", nil, func(t *testing.T, r *rig) {
		c := r.dial("/")
		c.JoinFailed(bridge.JoinRequest{Room: "board"}, bridge.Errorf(bridge.Forbidden, "banned"))
		c.Closed(dialects.Ending{Failure: "cut off"})
		ann, ben := netip.MustParseAddr("192.0.2.7"), netip.MustParseAddr("192.0.2.8")
		r.Failed("asn", ann, "first", "board", LoginRefused)
		r.Failed("asn", ann, "second", "board", LoginRefused)
		r.Failed("asn", ben, "", "board", "other address")
		r.Failed("k3k", ann, "", "board", "other dialect")
		r.Failed("asn", ann, "", "hall", "other room")
		r.Failed("asn", ann, "", "", "401")
		got := ""
		for _, f := range r.Failures() {
			got += f.Name + "/" + f.Reason + ";"
		}
		if want := "second/401 (log-in refused);/other room;/other dialect;/other address;first/log-in refused;/join refused: banned;"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestFailuresAreBounded(t *testing.T) {
	inRig(t, "ahoy", nil, func(t *testing.T, r *rig) {
		for i := range 2 * keptFailures {
			r.dial("/").Closed(dialects.Ending{Failure: fmt.Sprint(i)})
		}
		if all := r.Failures(); len(all) != keptFailures || all[0].Reason != "99" {
			t.Errorf("%+v", all)
		}
	})
}
