//go:build long && !race

package mix

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func runFilter(t *testing.T, input []byte, command string) []byte {
	t.Helper()
	args := strings.Fields(command)
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return out
}

func parseSamples(raw []byte) []int16 {
	pcm := make([]int16, len(raw)/2)
	_, _ = binary.Decode(raw, binary.LittleEndian, pcm)
	return pcm
}

// speak returns a minute of speech at 16 kHz.
func speak(t *testing.T, voice string) []int16 {
	t.Helper()
	text, err := os.ReadFile("testdata/speech.txt")
	if err != nil {
		t.Fatal(err)
	}
	pcm := parseSamples(runFilter(t, runFilter(t, text, "espeak-ng --stdout -v "+voice), "ffmpeg -v error -i - -ar 16000 -f s16le -"))
	if len(pcm) < 60*wideRate {
		t.Fatalf("%s speaks for only %d s", voice, len(pcm)/wideRate)
	}
	return pcm[:60*wideRate]
}

func TestG722EqualsFFmpeg(t *testing.T) {
	pcm, random := speak(t, "en"), rand.New(rand.NewPCG(1, 1))
	for i := range 4 * wideRate { // a sweep at full scale
		pcm = append(pcm, int16(math.MaxInt16*math.Sin(math.Pi*float64(i)*float64(i)/(8*wideRate))))
	}
	for range wideRate {
		pcm = append(pcm, int16(random.Uint32()))
	}
	raw, _ := binary.Append(nil, binary.LittleEndian, pcm)
	encoded := runFilter(t, raw, "ffmpeg -v error -f s16le -ar 16000 -i - -f g722 -")
	if !bytes.Equal(NewG722Coder().Encode(nil, pcm), encoded) {
		t.Error("the encoder differs from FFmpeg's")
	}
	for range wideRate {
		encoded = append(encoded, byte(random.Uint32()))
	}
	if !slices.Equal(NewG722Coder().Decode(nil, encoded), parseSamples(runFilter(t, encoded, "ffmpeg -v error -f g722 -i - -f s16le -"))) {
		t.Error("the decoder differs from FFmpeg's")
	}
}

func TestThousandKeysUnderLoss(t *testing.T) {
	for _, codec := range []Codec{PCMU, PCMA, G722} {
		expectKeys(t, codec, 32, 0.05)
	}
}

func TestNoKeysInTenMinutesOfSpeech(t *testing.T) {
	for _, voice := range []string{"en", "en-us+f1", "en+f2 -p 99", "en-us+f3", "en+f4 -p 99", "en+f5 -p 99", "de+m3", "fr+f2", "es+m7 -p 80", "it+f3 -s 120"} {
		pcm := speak(t, voice)
		s := func(at float64) float64 { return float64(pcm[int(at*wideRate+0.5)%len(pcm)]) / -math.MinInt16 }
		for _, loss := range []float64{0, 0.05} {
			if keys := detectKeys(t, PCMA, s, 60, loss) + detectKeys(t, G722, s, 60, loss); keys != "" {
				t.Errorf("%s with loss %v: keys %q", voice, loss, keys)
			}
		}
	}
}
