//go:build long && !race

package browser

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"dragoman/e2e/browser/playback"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/measure"
)

var (
	netRows     = flag.String("net.rows", "", "regular expression for the ROW/SERVER meetings; empty: one of TestSlowLines, and all of BenchmarkPoorNetworks")
	netBinaries = flag.String("net.against", "", "absolute paths of the binaries to compare this build with, separated by spaces")
	netRounds   = flag.Int("net.rounds", 1, "how often each row runs")
	netSpreed   = flag.String("net.spreed", "", "absolute path of Spreed's own web client, to use instead of the lobby's")
	netTrace    = flag.String("net.trace", "", "directory for each meeting's SDP, node logs, and streams second by second")
)

// lineRow is a meeting of a sender, a bystander on a fast line, and a viewer on a poor line. Without wan, all three publish.
type lineRow struct {
	name, client string
	down, up     int  // the viewer's line in kbit/s; 0: unlimited
	loss         int  // percent of the viewer's UDP packets, in each direction
	narrows      bool // the line narrows during the meeting; in the end it widens, and the viewer stays
	pair         bool // there is no bystander
	small        bool // the cameras have playback.SmallCameraWidth
	recorded     bool
	screen       bool // the sender also shares a screen
	secondNode   bool // the viewer is on another node
	firefox      bool // is the viewer's browser
	wan          *wanRow
}

var lineRows = []lineRow{
	{name: "spreed-3000", client: "spreed", down: 3000},
	{name: "spreed-1000", client: "spreed", down: 1000},
	{name: "spreed-700", client: "spreed", down: 700, small: true},
	{name: "spreed-recorded", client: "spreed", down: 1000, pair: true, recorded: true},
	{name: "ahoy-700", client: "ahoy", down: 700},
	{name: "lobby-1000", client: "lobby", down: 1000},
	{name: "spreed-narrows", client: "spreed", down: 1000, narrows: true},
	{name: "spreed-screen", client: "spreed", down: 1500, screen: true},
	{name: "spreed-radio", client: "spreed", loss: 5},
	{name: "spreed-uplink", client: "spreed", up: 1000},
	{name: "spreed-two-nodes", client: "spreed", down: 1000, secondNode: true},
	{name: "ahoy-two-nodes", client: "ahoy", down: 700, secondNode: true},
	{name: "ahoy-downloads", client: "ahoy", down: 10_000, wan: twoDownloads},
	{name: "spreed-downloads", client: "spreed", down: 10_000, wan: twoDownloads},
	{name: "lobby-downloads", client: "lobby", down: 10_000, wan: twoDownloads},
	{name: "ahoy-glide", client: "ahoy", down: 20_000, wan: glidingDelay},
	{name: "spreed-glide", client: "spreed", down: 20_000, wan: glidingDelay},
	{name: "lobby-slides-800", client: "lobby", down: 800, wan: allSlides},
	{name: "lobby-slides-400", client: "lobby", down: 400, wan: someSlides},
	{name: "ahoy-siblings", client: "ahoy", down: 1000, wan: twoViewers},
	{name: "lobby-scroll", client: "lobby", down: 3000, wan: scrolling},
	{name: "lobby-scroll-firefox", client: "lobby", down: 3000, wan: scrolling, firefox: true},
	{name: "ahoy-pages", client: "ahoy", down: 6000, wan: webPages},
	{name: "ahoy-pages-firefox", client: "ahoy", down: 6000, wan: webPages, firefox: true},
	{name: "spreed-departure", client: "spreed", pair: true, wan: departure},
	{name: "k3k-speaker", client: "k3k", up: 600, pair: true, wan: speakerUplink},
	{name: "k3k-speaker-two-nodes", client: "k3k", up: 600, pair: true, secondNode: true, wan: speakerUplink},
}

// lineServer is a program under test. With the name directCalls it relays only signalling, as Spreed's own server does.
type lineServer struct{ name, program string }

const (
	thisBuild   = "this"
	directCalls = "direct"
)

// maxRestoreTime is the time in which video must regain its quality when the slow line is gone.
const maxRestoreTime = 20 * time.Second

// TestSlowLines measures the media of a viewer on a poor line and of a bystander, beside direct calls. See README.md.
func TestSlowLines(t *testing.T) {
	selected := regexp.MustCompile("spreed-recorded/" + thisBuild)
	if *netRows != "" {
		selected = regexp.MustCompile(*netRows)
	}
	tables := map[string][]string{} // lines by their columns
	for _, row := range slices.Repeat(lineRows, *netRounds) {
		for _, server := range row.listServers(t) {
			if name := row.name + "/" + server.name; selected.MatchString(name) {
				t.Run(name, func(t *testing.T) {
					measure.Row(t, func(run *measure.Run) {
						columns, result := row.run(run, server)
						tables[columns] = append(tables[columns], name+run.Attempt.Suffix()+"\t"+result.String())
					})
				})
			}
		}
	}
	if len(tables) == 0 {
		t.Fatal("no row was measured")
	}
	for _, columns := range slices.Sorted(maps.Keys(tables)) {
		slices.Sort(tables[columns])
		table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintf(table, "row\t%s\n%s\n", columns, strings.Join(tables[columns], "\n"))
		table.Flush()
	}
}

func (r lineRow) cameraWidth() int {
	if r.small {
		return playback.SmallCameraWidth
	}
	return playback.CameraWidth
}

func (r lineRow) run(run *measure.Run, server lineServer) (columns string, result rowResult) {
	devices, err := playback.CreateDevices(run.T.TempDir(), r.cameraWidth())
	check(run.T, err)
	server.program = cmp.Or(run.Previous, server.program)
	m := startLineMeeting(run.T, r, server, devices)
	columns, result = m.measureRow()
	run.Control("the host has idle CPU time", m.hostBusy < 90)
	if server.name == thisBuild {
		result.checkLimits(run, r)
	}
	return columns, result
}

// rowResult is a lineResult or a wanResult.
type rowResult interface {
	fmt.Stringer
	checkLimits(*measure.Run, lineRow)
}

func (m *lineMeeting) measureRow() (columns string, result rowResult) {
	switch m.wan {
	case nil:
		return lineColumns, m.measure()
	case scrolling:
		return scrollColumns, m.measureScrolling()
	case speakerUplink:
		return speakerColumns, m.measureSpeaker()
	case departure:
		return departureColumns, m.measureDeparture()
	}
	return wanColumns, m.measureWAN()
}

func (r lineRow) listServers(t *testing.T) []lineServer {
	servers := []lineServer{{thisBuild, node.Binary(t)}}
	if r.client == "spreed" && !r.recorded && !r.secondNode && r.wan != departure {
		servers = append(servers, lineServer{directCalls, node.Binary(t)})
	}
	for program := range strings.FieldsSeq(*netBinaries) {
		servers = append(servers, lineServer{filepath.Base(program), program})
	}
	return servers
}

// lineResult holds the measurements of one meeting.
type lineResult struct {
	viewer, bystander playback.Result
	restored          time.Duration // 0: not measured
	busy              float64       // percent of the host's CPU time
}

const lineColumns = "viewer: " + playback.Columns + "\tbystander: " + playback.Columns + "\trestored s\thost busy %"

func (r lineResult) String() string {
	bystander := r.bystander.String()
	if r.bystander.Video == nil {
		bystander = "-\t-\t-\t-\t-"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%.0f", r.viewer, bystander, formatRestoreTime(r.restored), r.busy)
}

func formatRestoreTime(took time.Duration) string {
	switch {
	case took == 0:
		return "-"
	case took > maxRestoreTime:
		return fmt.Sprint("over ", maxRestoreTime.Seconds())
	}
	return fmt.Sprint(took.Seconds())
}

func (r lineResult) checkLimits(run *measure.Run, row lineRow) {
	checkPage := func(name string, played playback.Result, minWidth float64) {
		if row.loss == 0 { // otherwise the line itself loses more than the limit
			checkPlayedAudio(run, name, played)
		}
		for _, camera := range slices.DeleteFunc(slices.Clone(played.Video), isMovingScreen) {
			run.AtLeast(name+"'s fps", camera.FPS, playback.MinFPS)
			run.AtLeast(name+"'s video width", camera.FrameWidth, minWidth)
		}
	}
	checkPage("viewer", r.viewer, 0)
	if row.client == "spreed" && row.down > 0 {
		checkPage("bystander", r.bystander, float64(row.cameraWidth()))
	} else {
		checkPage("bystander", r.bystander, 0)
	}
	run.AtMost("seconds until the quality is restored", r.restored.Seconds(), maxRestoreTime.Seconds())
}

func checkPlayedAudio(run *measure.Run, name string, played playback.Result) {
	run.Under(name+"'s percent of concealed audio", played.Concealed, playback.MaxConcealed)
	run.Under(name+"'s playout delay in seconds", played.PlayoutDelay, playback.MaxDelay)
}

func isMovingScreen(s playback.Stream) bool { return s.FrameWidth > playback.CameraWidth && s.FPS >= 1 }

// measure holds the meeting.
func (m *lineMeeting) measure() (r lineResult) {
	m.join(m.sender)
	witness := m.bystander // its video is compared before and after the slow line; may be nil
	if !m.pair {
		m.join(m.bystander)
	}
	if m.narrows {
		witness = m.viewer
		m.join(m.viewer)
	}
	if m.screen {
		m.sender.run("window.lobby.share(playbackProbe.createScreen())")
	}
	var before playback.Result
	if witness != nil {
		m.observe(6 * time.Second)
		before = m.evaluate(witness, 2*time.Second)
	}
	m.degradeLine()
	if !m.narrows {
		m.join(m.viewer)
	}
	if m.recorded {
		m.callAdmin("recorder", "start", lineRoom)
	}
	m.observe(playback.AdaptTime)
	busy := m.measureHostLoad()
	m.observe(playback.MeasureTime)
	r.viewer, r.busy = m.evaluate(m.viewer, playback.MeasureTime), busy()
	m.saveSDP()
	if witness != nil {
		r.bystander = m.evaluate(m.bystander, playback.MeasureTime)
		m.removeSlowLine()
		r.restored = m.waitForQuality(witness, before)
	}
	return r
}

// waitForQuality returns the time until a page has its earlier video sizes, and most of its earlier bitrate, for two seconds.
func (m *lineMeeting) waitForQuality(p *linePage, before playback.Result) (took time.Duration) {
	sumWidths := func(r playback.Result) (sum float64) {
		for _, v := range r.Video {
			sum += v.FrameWidth * min(v.FPS, 1)
		}
		return sum
	}
	m.observe(2 * time.Second)
	for took = time.Second; took <= maxRestoreTime; took += time.Second {
		m.observe(time.Second)
		if now := m.evaluate(p, 2*time.Second); sumWidths(now) >= sumWidths(before) && now.Kbps >= 0.7*before.Kbps {
			break
		}
	}
	return took
}

// measureHostLoad returns a function that reports the percentage of the host's CPU time that was used since the call.
// That function also sets m.hostBusy.
func (m *lineMeeting) measureHostLoad() func() float64 {
	t := m.t
	read := func() (busy, idle float64) {
		text, err := os.ReadFile("/proc/stat")
		check(t, err)
		var user, nice, system, wait, irq, softIRQ, stolen float64
		_, err = fmt.Sscan(strings.TrimPrefix(string(text), "cpu"), &user, &nice, &system, &idle, &wait, &irq, &softIRQ, &stolen)
		check(t, err)
		return user + nice + system + irq + softIRQ + stolen, idle + wait
	}
	oldBusy, oldIdle := read()
	return func() float64 {
		busy, idle := read()
		m.hostBusy = 100 * (busy - oldBusy) / (busy - oldBusy + idle - oldIdle)
		return m.hostBusy
	}
}
