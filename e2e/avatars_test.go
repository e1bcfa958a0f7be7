package e2e

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"dragoman/config"
	asn "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	spreed "dragoman/dialects/spreed/client"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestAvatarsCrossDialects checks that a Spreed client and an asn client get each other's uploaded pictures.
func TestAvatarsCrossDialects(t *testing.T) {
	t.Parallel()
	const ofSam, ofAnn = "GIF89a of Sam", "GIF89a of Ann"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	n := node.Start(t, node.Options{})
	sam, err := spreed.Dial(ctx, spreed.Config{URL: "ws://" + n.Ports().HTTP + "/spreed/ws", Name: "Sam"})
	must(err)
	defer sam.Close()
	must(sam.SetPicture(ctx, "data:image/gif;base64,"+base64.StdEncoding.EncodeToString([]byte(ofSam))))
	must(sam.Join(ctx, "pictures", ""))
	ann, err := asn.Join(ctx, asn.Config{URL: "ws://" + n.Ports().HTTP + "/asn/ws"}, asn.Ticket{Conference: "pictures", Name: "Ann"})
	must(err)
	defer ann.Kill()
	session, err := ann.Session(ctx)
	must(err)

	var list rose.GetPartyListResult
	must(ann.Call(ctx, rose.OpGetPartyList, &rose.GetPartyListArgument{SessionToken: session}, &list))
	if list.Parties[0].ImageID == nil {
		t.Fatal("Sam has no image ID")
	}
	var got rose.GetImageResult
	for got.Image == nil { // a busy machine can exceed the server's timeout for loading the picture
		must(ann.Call(ctx, rose.OpGetImage, &rose.GetImageArgument{SessionToken: session, ImageID: *list.Parties[0].ImageID}, &got))
	}
	if string(got.Image.ImageData) != ofSam {
		t.Errorf("Ann got %q", got.Image.ImageData)
	}

	tom, err := spreed.Dial(ctx, spreed.Config{URL: "ws://" + n.Ports().HTTP + "/spreed/ws", Name: "Tom"})
	must(err)
	defer tom.Close()
	must(tom.SetPicture(ctx, "https://tracker.example/tom.png"))
	must(tom.Join(ctx, "pictures", ""))
	for len(list.Parties) < 3 {
		must(ann.Call(ctx, rose.OpGetPartyList, &rose.GetPartyListArgument{SessionToken: session}, &list))
	}
	if list.Parties[2].ImageID != nil {
		t.Error("a URL that a client has chosen is an avatar in another dialect")
	}

	image := &rose.ConferenceImage{ContentType: "image/gif", ImageData: []byte(ofAnn)}
	must(ann.Call(ctx, rose.OpConfigurePublishing, &rose.ConfigurePublishingArgument{SessionToken: session, Image: image}, new(rose.ConfigurePublishingResult)))
	url := ""
	for url == "" {
		users, err := sam.Users(ctx)
		must(err)
		for _, u := range users {
			var status struct{ DisplayName, BuddyPicture string }
			if json.Unmarshal(u.Status, &status) == nil && status.DisplayName == "Ann" {
				url = status.BuddyPicture
			}
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	must(err)
	resp, err := http.DefaultClient.Do(req)
	must(err)
	defer resp.Body.Close()
	if data, err := io.ReadAll(resp.Body); err != nil || string(data) != ofAnn {
		t.Errorf("Sam got %q from %s: %v", data, url, err)
	}
}

// TestSpreedPageLoadsOnlyTheSitesPictures checks that the URL in another client's status cannot make a browser contact its host.
func TestSpreedPageLoadsOnlyTheSitesPictures(t *testing.T) {
	t.Parallel()
	assets := t.TempDir()
	if err := os.CopyFS(assets, fstest.MapFS{
		"static/js/main.js": {}, "html/main.html": {Data: []byte(`<%define "mainPage"%>page<%end%>`)},
	}); err != nil {
		t.Fatal(err)
	}
	for want, others := range map[string][]config.Dialect{
		"":                         {{Name: "k3k", Enabled: true}, {Name: "asn", Enabled: true}},
		" https://avatars.example": {{Name: "k3k", Enabled: true, Settings: map[string]any{"avatar_prefix": "https://avatars.example/avatar/"}}},
		" http://asn.example":      {{Name: "asn", Enabled: true, Hosts: []string{"asn.example"}}},
	} {
		n := node.Start(t, node.Options{Config: func(c *config.Config) {
			c.Dialects = append(others, config.Dialect{Name: "spreed", Enabled: true, Settings: map[string]any{"assets": assets}})
		}})
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.Ports().HTTP+"/spreed/team", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = "meet.example"
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get("Content-Security-Policy"); !strings.Contains(got, "img-src 'self' data: blob:"+want+";") {
			t.Errorf("want only%s as another source of images in %q", want, got)
		}
	}
}
