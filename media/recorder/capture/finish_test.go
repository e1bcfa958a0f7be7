package capture

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/media/frames"
)

func TestSpeakerChangeStartsOnlyTheChangedTiles(t *testing.T) {
	x, ids := meetingIndex(30, 48*time.Second)
	for turn := 1; turn <= 5; turn++ {
		x.Events = append(x.Events, Event{Millis: int64(8010 * turn), Type: EventSpeaker, Participant: ids[30-turn]})
	}
	for layout, want := range map[Layout]int{Grid: 16 + 5, Speaker: 6 + 2*5, SingleSpeaker: 1 + 5} {
		c := &composer{opts: ComposeOptions{Layout: layout}, clips: []clip{{part: &part{Index: x}, to: x.Duration}}}
		if c.planVideo(); len(c.pieces) != 1 || len(c.pieces[0].shots) != want {
			t.Fatalf("%s: %d pieces, the first with %d shots", layout, len(c.pieces), len(c.pieces[0].shots))
		}
		p, frames := c.pieces[0], map[box]int{}
		for _, s := range p.shots {
			frames[s.Box] += s.end - s.first
		}
		for b, n := range frames {
			if n != 48*p.rate {
				t.Errorf("%s: box %v has %d frames at %d fps", layout, b, n, p.rate)
			}
		}
	}
}

// No run of FFmpeg ends before all three have started.
func TestPiecesAreEncodedConcurrently(t *testing.T) {
	const barrier = `echo >> ../calls; until [ $(wc -l < ../calls) -ge 3 ]; do sleep 0.1; done; `
	dir := writePart(t, 0, 150)
	var finished atomic.Int32
	opts := ComposeOptions{Workers: 4, Finished: func(int) { finished.Add(1) }, FFmpeg: fakeFFmpeg(t, barrier+writeOutput)}
	if _, err := Compose(t.Context(), dir, filepath.Join(dir, "out.mp4"), opts); err != nil || finished.Load() != 2 {
		t.Errorf("%v; %d workers finished early", err, finished.Load())
	}
	opts.FFmpeg = fakeFFmpeg(t, `case "$*" in *partial-1) exit 255;; esac; exec sleep 1000`)
	if _, err := Compose(t.Context(), dir, filepath.Join(dir, "out.mp4"), opts); err == nil || !strings.Contains(err.Error(), "signal") {
		t.Errorf("after one worker has failed: %v", err)
	}
}

// writeLevels writes a capture of 70 s with one packet for each level, by its second.
func writeLevels(t *testing.T, levels map[time.Duration]uint8) string {
	s, err := newSession(&disk{dir: t.TempDir(), create: createFile, counts: &counters{}}, testEpoch, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.setSource(Source{Audio: live}, [2]*frames.Input{}, 0)
	a := s.sources[0].audio
	for at := range time.Duration(70) {
		if level, ok := levels[at]; ok {
			a.addPacket(frames.Packet{Codec: "opus", Rate: opusRate, At: at * time.Second, Arrived: at * time.Second, Level: level, Payload: []byte("\xf8 some noise")})
		}
	}
	if err := s.close(70 * time.Second); err != nil {
		t.Fatal(err)
	}
	return s.disk.dir
}

func TestLevelsAreStored(t *testing.T) {
	dir := writeLevels(t, map[time.Duration]uint8{1: 30, 3: unknownLevel, 4: silentLevel, 5: 60, 65: 20})
	x, _ := ReadIndex(dir)
	track := (&audioSources{dir: dir, index: x}).listTracks()[0]
	for at, want := range map[time.Duration]string{0: "0 false", 1: "30 true", 2: "127 true", 3: "0 false", 4: "0 false", 5: "60 true", 65: "20 true", 66: "0 false"} {
		if got := fmt.Sprint(track.Level(at * time.Second)); got != want {
			t.Errorf("second %d has the level %s, want %s", at, got, want)
		}
	}
}

func TestMixInChild(t *testing.T) {
	dir := writeLevels(t, map[time.Duration]uint8{1: 30, 65: 20})
	var mixes [2][]byte
	for i, program := range []string{"", OwnProgram()} {
		var reports []Progress
		err := Mix(t.Context(), MixOptions{Program: program, Progress: func(p Progress) error { reports = append(reports, p); return nil }}, dir)
		if err != nil || len(reports) != 4 || reports[3].Done < 0.8 || reports[3].Cost >= reports[0].Cost {
			t.Fatalf("%v, %+v", err, reports)
		}
		readAll(filepath.Join(dir, MixFile), func(_ time.Duration, packet []byte) { mixes[i] = append(mixes[i], packet...) })
		os.Remove(filepath.Join(dir, MixFile))
	}
	if len(mixes[0]) == 0 || !bytes.Equal(mixes[0], mixes[1]) {
		t.Errorf("the mixes of %d and %d bytes differ", len(mixes[0]), len(mixes[1]))
	}
	stop := func(p Progress) error { return map[bool]error{true: errors.New("stopped")}[p.Done > 0] }
	for want, opts := range map[string]MixOptions{
		"stopped": {Program: fakeFFmpeg(t, `while printf '\0\1\370'; do :; done`), Progress: stop},
		"no luck": {Program: fakeFFmpeg(t, "echo no luck >&2; exit 1")},
	} {
		err := Mix(t.Context(), opts, dir)
		if x, _ := ReadIndex(dir); err == nil || !strings.Contains(err.Error(), want) || x.HasMix {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestNoisyMixIsReplaced(t *testing.T) {
	const hybrid, celt = "\x78 old mix", "\xf8 old mix"
	for name, c := range map[string]struct {
		packet     string
		lacksFile  bool
		isReplaced bool
	}{"0.9.0": {hybrid, false, true}, "0.10.0": {celt, false, false}, "missing source": {hybrid, true, false}} {
		dir := writeLevels(t, map[time.Duration]uint8{1: 30})
		os.Remove(filepath.Join(dir, MixFile))
		f := mediaFile{out: (&disk{dir: dir, create: createFile, counts: &counters{}}).open(MixFile), hasAudio: true}
		f.muxer = newOggMuxer(f.out, 2, 0)
		f.writeAudio(audioPacket{at: time.Second, length: audioFrame, data: []byte(c.packet)})
		f.close()
		if c.lacksFile {
			appendEvent(dir, Event{Type: EventFile, Source: 2, File: "source-2-1.ogg", Audio: "opus"})
		}
		err := Mix(t.Context(), MixOptions{}, dir)
		file, _ := os.ReadFile(filepath.Join(dir, MixFile))
		if replaced := !bytes.Contains(file, []byte(c.packet)); err != nil || replaced != c.isReplaced || replaced && hasNoisyMix(dir) {
			t.Errorf("%s: replaced %t, error %v", name, replaced, err)
		}
	}
}

func TestChildHasIdlePriority(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux lowers the priority")
	}
	// The fields are the nice value and the policy; see proc_pid_stat(5).
	script := `for i in $(seq 300); do [ "$(cut -d' ' -f19,41 /proc/$$/stat)" = "19 5" ] && exit; sleep 0.1; done; exit 1`
	if err := mixInChild(t.Context(), fakeFFmpeg(t, script), "", nil); err != nil {
		t.Error(err)
	}
}
