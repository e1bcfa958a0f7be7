package asn_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
	"dragoman/e2e/dialecttest"
)

const testPicture = "GIF89a picture"

func gif(data string) *rose.ConferenceImage {
	return &rose.ConferenceImage{ContentType: "image/gif", ImageData: []byte(data)}
}

// get requests a URL of the node without a login.
func (w *world) get(url string) (status int, contentType, body string) {
	w.T.Helper()
	req, err := http.NewRequestWithContext(w.T.Context(), http.MethodGet, url, nil)
	if err != nil {
		w.T.Fatal(err)
	}
	resp, err := dialecttest.HTTPClient(w.Local).Do(req)
	if err != nil {
		w.T.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		w.T.Fatal(err)
	}
	return resp.StatusCode, resp.Header.Get("Content-Type"), string(data)
}

func TestImageReachesOtherDialects(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann, a := w.connect(), joinArgument("Ann")
		a.Token, a.Image = new(w.token("alice")), gif(testPicture)
		ann.call(rose.OpJoinConference, a, &ann.me)
		avatar := func() string { return w.Join(bridge.JoinRequest{Room: "c-1"}).At.Participants[0].Attrs["avatar"] }
		first := avatar()
		if status, kind, body := w.get(first); status != http.StatusOK || kind != "image/gif" || body != testPicture {
			t.Errorf("GET %s: %d %s %q", first, status, kind, body)
		}
		change := &rose.ConfigurePublishingArgument{SessionToken: ann.me.SessionToken, Image: gif("GIF89a other")}
		ann.call(rose.OpConfigurePublishing, change, new(rose.ConfigurePublishingResult))
		if _, _, body := w.get(avatar()); body != "GIF89a other" {
			t.Errorf("after a change: got %q", body)
		}
		m, made := meetingWith(), new(rose.ScheduleMeetingResult)
		m.Image = gif(testPicture)
		w.call(t, "alice", "asnScheduleMeeting", m, made)
		for name, url := range map[string]string{"replaced": first, "meeting's": "http://dragoman.test/avatars/" + *made.Meeting.ImageID} {
			if status, _, _ := w.get(url); status != http.StatusNotFound {
				t.Errorf("the %s image: got status %d, want 404", name, status)
			}
		}
	})
}

// imageOf joins a participant of another dialect with an avatar, and returns what the client gets as its image.
func (m *testClient) imageOf(w *world, dialect, avatar string, knownHash *string) (r rose.GetImageResult) {
	m.t.Helper()
	g := w.Join(bridge.JoinRequest{Room: "c-1", Dialect: dialect, Attrs: map[string]string{"avatar": avatar}})
	id := m.party(g.At.Self.ID.String()).ImageID
	if id == nil {
		m.t.Fatalf("the participant with the avatar %s has no image ID", avatar)
		return r
	}
	m.call(rose.OpGetImage, &rose.GetImageArgument{SessionToken: m.me.SessionToken, ImageID: *id, KnownHash: knownHash}, &r)
	return r
}

func TestUploadedAvatars(t *testing.T) {
	uploads := func(w *world) {
		w.Env.Avatars = map[string]dialects.AvatarSource{"other": func(ctx context.Context, _ bridge.ParticipantID, url string) ([]byte, error) {
			if url == "slow" {
				<-ctx.Done()
			}
			return []byte(map[string]string{"gif": testPicture, "svg": "<svg/>", "large": testPicture + strings.Repeat(" ", rose.MaxImage)}[url]), ctx.Err()
		}}
	}
	inBubble(t, uploads, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		r := ann.imageOf(w, "other", "gif", nil)
		if r.ImageResult != rose.ImageAttached || r.Image.ContentType != "image/gif" || string(r.Image.ImageData) != testPicture {
			t.Fatalf("got %+v", r)
		}
		if again := ann.imageOf(w, "other", "gif", r.ImageHash); again.ImageResult != rose.ImageHashNotChanged || again.Image != nil {
			t.Errorf("with the known hash: got %+v", again)
		}
		for _, url := range []string{"svg", "large", "slow"} {
			if r := ann.imageOf(w, "other", url, nil); r.ImageResult != rose.ImageDefault {
				t.Errorf("%s: got result %d, want the default image", url, r.ImageResult)
			}
		}
		id := ann.party(w.Join(bridge.JoinRequest{Room: "c-1", Attrs: map[string]string{"avatar": "gif"}}).At.Self.ID.String()).ImageID
		w.call(t, "alice", "asnGetImage", &rose.GetImageArgument{SessionToken: ann.me.SessionToken, ImageID: *id}, &r)
		if r.ImageResult != rose.ImageAttached {
			t.Errorf("over HTTP: got result %d", r.ImageResult)
		}
	})
}

// TestAvatarService checks that only the operator's service is contacted, and only for k3k users.
func TestAvatarService(t *testing.T) {
	known, moved := strings.Repeat("a", 32), strings.Repeat("b", 32)
	var requests atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1); path.Base(r.URL.Path) == moved {
			http.Redirect(w, r, known, http.StatusFound)
			return
		}
		_, _ = io.WriteString(w, testPicture)
	}))
	defer service.Close()
	prefix := service.URL + "/avatar/"
	w := newWorld(t)
	w.configure(func(c *asn.Config) { c.AvatarPrefix = prefix })
	defer closeWorld(t, w.open())
	ann := w.joinClient("Ann", new(w.token("alice")))
	defer ann.ws.Close()
	for _, c := range []struct {
		dialect, url string
		want         rose.ImageResult
		requests     int32 // in total
	}{
		{"spreed", prefix + known, rose.ImageDefault, 0},
		{"k3k", service.URL + "/other/" + known, rose.ImageDefault, 0},
		{"k3k", prefix + "../" + known, rose.ImageDefault, 0},
		{"k3k", prefix + known, rose.ImageAttached, 1},
		{"k3k", prefix + known, rose.ImageAttached, 1},
		{"k3k", prefix + moved, rose.ImageDefault, 2},
		{"k3k", prefix + moved, rose.ImageDefault, 2},
	} {
		if r := ann.imageOf(w, c.dialect, c.url, nil); r.ImageResult != c.want || requests.Load() != c.requests {
			t.Errorf("%s %s: got result %d after %d requests, want %d after %d", c.dialect, c.url, r.ImageResult, requests.Load(), c.want, c.requests)
		}
	}
}
