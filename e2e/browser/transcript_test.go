//go:build long && !race

package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"dragoman/e2e/node"
)

const tappedMeeting = "../replays/testdata/real-clients.jsonl"

// openTranscriptPage writes files to a directory, runs a command with --html there, and opens its page.
func openTranscriptPage(t *testing.T, files map[string]string, args ...string) *guest {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	command := exec.CommandContext(t.Context(), node.Binary(t), append(args, "--html", "page.html")...)
	command.Dir, command.Env = dir, append(os.Environ(), "LIVEKIT_API_KEY=devkey", "LIVEKIT_API_SECRET=secret")
	if out, _ := command.CombinedOutput(); !bytes.Contains(out, []byte("wrote page.html")) { // a replay that differs exits with 1
		t.Fatalf("%q wrote no page:\n%s", args, out)
	}
	g := &guest{T: t, Tab: chromium.tab(t, "reader"), name: "reader", dialect: "transcript"}
	t.Cleanup(func() {
		if t.Failed() {
			g.save("end")
		}
		for _, text := range g.Thrown() {
			t.Errorf("the page has an error: %s", text)
		}
	})
	g.resize(screens["wide"])
	check(t, g.Open(t.Context(), "file://"+filepath.Join(dir, "page.html")))
	return g
}

func readTappedMeeting(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(tappedMeeting)
	check(t, err)
	return string(text)
}

func TestTranscriptPage(t *testing.T) {
	g := openTranscriptPage(t, map[string]string{"team.jsonl": readTappedMeeting(t)}, "transcript", "show", "team.jsonl")
	g.waitFor(`[...document.querySelectorAll("#lanes b")].map((b) => b.textContent).join() === "Server,Anna,Ben,Carla,David"`)
	at := eval[[]float64](g, `((r) => [r.x + 300, r.y + 10])(document.querySelectorAll(".row")[1].getBoundingClientRect())`)
	check(t, g.MoveMouse(t.Context(), at[0], at[1], true))
	g.shows("#step", `"type": "join"`)
	g.pressesKeys(kb.ArrowDown)
	g.waitFor(`location.hash === "#L15" && document.getElementById(diagram.getAttribute("aria-activedescendant")).innerText.includes("unpublish")`)
	g.pressesKeys(kb.End)
	g.shows("#step", "Line 203")

	g.types("line", "189")
	g.shows("#step", `"target": {"$ref":"id9"} Carla`)
	g.checkAccessibility("transcript")
	g.types("client", "2")
	g.waitFor(`lanes.children.length === 2 && [...document.querySelectorAll(".label")].every((l) => l.innerText.startsWith("Ben"))`)
	g.types("search", "noecho")
	g.shows("#count", "3 of 202")
	g.run(`location.hash = "#L14"`) // a routine step of another client
	g.shows("[aria-selected=true]", "Anna received result")
}

func TestTranscriptPageKeepsText(t *testing.T) {
	text, _ := json.Marshal(`</script><!--<script><img src=x>\u003c` + "\u2028\u202e\x1b")
	file := fmt.Sprintf(`{"transcript":1,"dialect":"meeting","title":%[1]s}
{"who":%[1]s,"do":"dial","dialect":"lobby"}
{"who":%[1]s,"dir":">","note":%[1]s,"msg":{"type":"say","text":%[1]s,"n":12345678901234567890}}`, text)
	g := openTranscriptPage(t, map[string]string{"a.jsonl": file}, "transcript", "show", "a.jsonl")
	g.types("line", "3")
	g.shows("#step pre", `"</script><!--<script><img src=x>\\u003c\u2028\u202e\u001b"`)
	g.shows("#step pre", "12345678901234567890")
	g.shows("#about", `</script><!--<script><img src=x>\u003c\u2028\u202e\x1b`)
	g.waitFor(`!document.querySelector("img") && !/[\u2028\u202e]/.test(document.body.innerText)`)
	g.waitFor(`fetch("data:,").then(() => false, () => true)`) // the policy allows no request at all
}

// TestLargeTranscriptPage logs the time to open a page, and checks that the document does not grow with the transcript.
func TestLargeTranscriptPage(t *testing.T) {
	const clients = 50
	lines := strings.Split(strings.TrimSpace(readTappedMeeting(t)), "\n")
	for _, steps := range []int{20_000, 250_000} {
		var b strings.Builder
		b.WriteString(lines[0] + "\n")
		for i := range steps {
			line, round := lines[1+i%(len(lines)-1)], i/(len(lines)-1)
			for n, name := range []string{"Anna", "Ben", "Carla", "David"} {
				line = strings.Replace(line, `"who":"`+name, fmt.Sprint(`"who":"User `, (4*round+n)%clients+1), 1)
			}
			b.WriteString(line + "\n")
		}
		g := openTranscriptPage(t, map[string]string{"a.jsonl": b.String()}, "transcript", "show", "a.jsonl")
		drawn := eval[float64](g, `new Promise((done) => requestAnimationFrame(() => setTimeout(() => done(performance.now()))))`)
		t.Logf("%d steps of %d clients: drawn after %.0f ms", steps, clients, drawn)
		g.types("line", fmt.Sprint(steps+1))
		g.shows("#step", fmt.Sprint("Line ", steps+1))
		g.waitFor(fmt.Sprintf(`lanes.children.length === %d && document.querySelectorAll("*").length < 1500`, clients+1))
		g.savePicture(fmt.Sprint("transcript-", steps))
	}
}

// replayWithWaitingRoom opens the report of a meeting that was recorded without a waiting room, and of further files.
func replayWithWaitingRoom(t *testing.T, files map[string]string) *guest {
	t.Helper()
	n := node.Start(t, node.Options{})
	files["team.jsonl"] = strings.Replace(readTappedMeeting(t), `"waiting_room":false`, `"waiting_room":true`, 1)
	return openTranscriptPage(t, files, "replay", ".", "--target", n.URL(), "--create-room", "--url", n.Admin())
}

func TestReplayPage(t *testing.T) {
	const header = `{"transcript":1,"dialect":"ahoy"}` + "\n"
	const dial = `{"who":"a","do":"dial","path":"/ahoy/","subprotocols":["conference-protocol"]}` + "\n"
	g := replayWithWaitingRoom(t, map[string]string{"a.jsonl": header + dial, "typo.jsonl": header + dial + `{"who":"b","do":"close"}`})
	g.waitFor(`[...document.querySelectorAll("#suite .badge")].map((b) => b.textContent).join() === "differs,not played,matches"`)
	g.shows(".row.first[aria-selected=true]", "first difference")
	g.shows(".expected mark", `"waitingRoom": false`)
	g.shows(".arrived mark.changed", `"waitingRoom": true`)
	g.shows(".row.untried", "untried")
	g.checkAccessibility("replay")
	g.presses("#findings details:not([open]) summary", "follow")
	g.presses("#findings a", "Ben")
	g.shows("#step", "probably follows")
	g.checkAccessibility("replay-follows")
	g.presses("#suite a", "typo.jsonl")
	g.shows(".error", `unknown client "b"`)
	g.shows("[aria-selected=true]", "b disconnected")
	g.checkAccessibility("replay-invalid")
}

// TestScreenshotsOfReplay takes the screenshot of docs/transcripts.md.
func TestScreenshotsOfReplay(t *testing.T) {
	g := replayWithWaitingRoom(t, map[string]string{})
	g.shows(".arrived mark.changed", "waitingRoom")
	if picture := g.takeScreenshot(760); *updateScreenshots {
		writeScreenshots(t, map[string][]byte{"replay-report.png": reduceColours(t, picture)})
	}
}

// reduceColours keeps the most frequent colours of a PNG image, which roughly halves an image of text.
func reduceColours(t *testing.T, picture []byte) []byte {
	t.Helper()
	const colours = 256
	full, err := png.Decode(bytes.NewReader(picture))
	check(t, err)
	counts, bounds := map[color.Color]int{}, full.Bounds()
	for i := range bounds.Dx() * bounds.Dy() {
		counts[full.At(i%bounds.Dx(), i/bounds.Dx())]++
	}
	palette := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return counts[b] - counts[a] })
	reduced := image.NewPaletted(bounds, palette[:min(colours, len(palette))])
	draw.Draw(reduced, bounds, full, bounds.Min, draw.Src)
	var b bytes.Buffer
	check(t, (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&b, reduced))
	return b.Bytes()
}
