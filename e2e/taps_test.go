//go:build !race || long

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript/transcripttest"
	"dragoman/media/synth"
)

// TestTaps records one room of each dialect inside the node and replays it. A client with the same address in
// another room must not be recorded.
func TestTaps(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Transcripts.Dir = dir }})
	for _, d := range driver.Dialects() {
		t.Run(d.Name, func(t *testing.T) {
			room := "tapped " + d.Name
			callAdmin(t, n, "POST", "transcripts", fmt.Sprintf(`{"room":%q,"on":true}`, room))
			joinSparse(t, n, d, "elsewhere "+d.Name, "Stranger")
			anna := joinSparse(t, n, d, room, "Anna")
			file := awaitFile(t, filepath.Join(dir, "*-"+d.Name+"-*"), "Anna") // Spreed clients send their name after joining
			callAdmin(t, n, "POST", "transcripts", fmt.Sprintf(`{"room":%q,"on":false}`, room))
			if d.Name == "nkmedia" { // its clients are participants once they have media
				if err := anna.Publish(t.Context(), bridge.Camera); err != nil {
					t.Fatal(err)
				}
			}
			watchable(t, n, room)
			data, _ := os.ReadFile(file)
			text := string(data)
			s, err := transcript.Load(file)
			if err != nil || !strings.Contains(text, "Anna") || strings.Contains(text, "Stranger") || strings.Contains(text, "elsewhere") || strings.Contains(text, "eyJhbGci") {
				t.Fatalf("%v\n%s", err, text)
			}
			transcripttest.SetTimeout(s)
			if r := tryWithMedia(t, s, n.URL()+"/"+d.Name); !r.Same() || len(r.Untried) > 0 {
				t.Errorf("%s\n%s", formatReport(t, d.Name, r), text)
			}
		})
	}
}

// TestRoundTripIsShown checks that the admin API reports the round-trip time of a participant who receives media.
func TestRoundTripIsShown(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	d := driver.Dialects()[0]
	anna, ben := joinSparse(t, n, d, "trip", "Anna"), joinSparse(t, n, d, "trip", "Ben")
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := anna.Publish(ctx, bridge.Camera); err != nil {
		t.Fatal(err)
	}
	if _, err := ben.Sees(ctx, "Anna", bridge.Camera); err != nil {
		t.Fatal(err)
	}
	var room admin.Room
	json.Unmarshal(callAdmin(t, n, "GET", "rooms/trip", ""), &room)
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		var traffic struct {
			Trips map[string]float64 `json:"round_trip_ms"`
		}
		json.Unmarshal(callAdmin(t, n, "GET", "traffic", ""), &traffic)
		for _, p := range room.Participants {
			if p.Name == "Ben" && traffic.Trips[p.ID] > 0 {
				return
			}
		}
	}
	t.Error("Ben has no round-trip time")
}

// awaitFile waits until exactly one file matches a pattern and contains a text.
func awaitFile(t *testing.T, pattern, text string) string {
	t.Helper()
	for tick, end := time.Tick(10*time.Millisecond), time.Now().Add(testkit.Timeout); time.Now().Before(end); <-tick {
		if files, _ := filepath.Glob(pattern); len(files) == 1 {
			if data, _ := os.ReadFile(files[0]); strings.Contains(string(data), text) {
				return files[0]
			}
		}
	}
	t.Fatalf("there is not exactly one %s with %q in it", pattern, text)
	return ""
}

// watchable checks that the live view finds the connection of the participant in a room.
func watchable(t *testing.T, n *node.Node, name string) {
	t.Helper()
	var room admin.Room
	if err := json.Unmarshal(callAdmin(t, n, "GET", "rooms/"+name, ""), &room); err != nil || len(room.Participants) != 1 {
		t.Fatalf("%+v, %v", room, err)
	}
	resp, err := http.Get(n.Admin() + "/api/v1/participants/" + room.Participants[0].ID + "/wire")
	if err != nil {
		t.Fatal(err)
	}
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		t.Errorf("the live view answers %s", resp.Status)
	}
}

func joinSparse(t *testing.T, n *node.Node, d driver.Dialect, room, name string) driver.Driver {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	addr, path := n.Place(d.Name)
	c := d.New(driver.Options{Addr: addr, Path: path, Name: name, Media: synth.Config{Sparse: true}})
	t.Cleanup(func() { c.Close() })
	if err := c.Join(ctx, room, bridge.NoRole); err != nil {
		t.Fatal(err)
	}
	return c
}

func callAdmin(t *testing.T, n *node.Node, method, path, body string) []byte {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), method, n.Admin()+"/api/v1/"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %v, %s", method, path, err, data)
	}
	return data
}
