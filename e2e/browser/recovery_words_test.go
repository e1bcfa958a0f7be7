//go:build long && !race

package browser

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Word N is a tone that starts N*wordLength seconds after the Unix epoch. Its pitch encodes N modulo wordPitches.
const (
	wordLength  = 0.5
	wordPitches = 64
	wordRate    = 8000 // of the decoded recording, in Hz
	wordFrame   = 400  // samples that are analyzed together: a tenth of a word
	wordFrames  = 7    // a word of which fewer frames were recorded is lost
)

// recordedWords holds the Unix times at which a recording has frames of each word.
type recordedWords map[int][]float64

// linkFiles returns a directory with hard links to the files of a running capture, which its node deletes after mixing.
func linkFiles(t *testing.T, dir string) string {
	links := t.TempDir()
	files, err := os.ReadDir(dir)
	check(t, err)
	for _, f := range files {
		if f.Type().IsRegular() {
			check(t, os.Link(filepath.Join(dir, f.Name()), filepath.Join(links, f.Name())))
		}
	}
	return links
}

// readWords waits for the end of a capture, and decodes the files of one participant.
func readWords(t *testing.T, dir, name string) recordedWords {
	var index []byte
	for ctx, tick := timeoutContext(t), time.Tick(200*time.Millisecond); !strings.Contains(string(index), `"event":"end"`); <-tick {
		var err error
		index, err = os.ReadFile(filepath.Join(dir, "index.jsonl"))
		check(t, err, ctx.Err())
	}
	words, names, start := recordedWords{}, map[int]string{}, 0.0
	for line := range strings.Lines(string(index)) {
		var e struct {
			T                        float64
			Time                     time.Time
			Source                   int
			Event, Name, File, Audio string
		}
		check(t, json.Unmarshal([]byte(line), &e))
		switch {
		case e.Event == "start":
			start = unixSeconds(e.Time)
		case e.Event == "source":
			names[e.Source] = e.Name
		case e.Event == "file" && e.Audio != "" && names[e.Source] == name:
			words.add(decodeLinkedFile(t, filepath.Join(dir, e.File)), start+e.T/1000)
		}
	}
	return words
}

// decodeLinkedFile returns a file's audio. The index also lists the files that started after linkFiles, and so after the
// measurement; they yield no audio.
func decodeLinkedFile(t *testing.T, path string) []byte {
	if _, err := os.Stat(path); os.IsNotExist(err) {
		t.Logf("%s started after the measurement", filepath.Base(path))
		return nil
	}
	cmd := exec.Command("ffmpeg", "-v", "error", "-copyts", "-i", path, "-vn",
		"-af", "aresample=async=1:first_pts=0", "-ac", "1", "-ar", strconv.Itoa(wordRate), "-f", "s16le", "-")
	cmd.Stderr = t.Output()
	pcm, err := cmd.Output()
	check(t, err)
	return pcm
}

// add finds the words in audio that starts at a Unix time.
func (w recordedWords) add(pcm []byte, start float64) {
	for i := 0; i+wordFrame <= len(pcm)/2; i += wordFrame {
		if pitch, ok := findPitch(pcm[2*i:][:2*wordFrame]); ok {
			at := start + float64(i+wordFrame/2)/wordRate
			word := pitch + wordPitches*int(math.Round((at/wordLength-float64(pitch))/wordPitches))
			w[word] = append(w[word], at)
		}
	}
}

// findPitch returns the pitch that has at least half of a word's amplitude, by the Goertzel algorithm.
func findPitch(frame []byte) (int, bool) {
	for pitch := range wordPitches {
		factor, a, b := 2*math.Cos(2*math.Pi*float64(400+40*pitch)/wordRate), 0.0, 0.0
		for i := range wordFrame {
			a, b = float64(int16(binary.LittleEndian.Uint16(frame[2*i:])))/32768+factor*a-b, a
		}
		if amplitude := 2 * math.Sqrt(a*a+b*b-factor*a*b) / wordFrame; amplitude > 0.15 {
			return pitch, true
		}
	}
	return 0, false
}

// compare returns how many of the words that were spoken in a period are lost or moved, and the largest error in seconds.
func (w recordedWords) compare(spoken []int, from, to float64) (lost, moved int, worst float64) {
	for _, word := range spoken {
		said, frames := (float64(word)+0.5)*wordLength, w[word]
		if said < from || said > to {
			continue
		}
		if len(frames) < wordFrames {
			lost++
			continue
		}
		shift := math.Abs(frames[len(frames)/2] - said)
		if shift > maxWordShift {
			moved++
		}
		worst = max(worst, shift)
	}
	return lost, moved, worst
}

func unixSeconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
