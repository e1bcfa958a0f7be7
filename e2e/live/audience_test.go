//go:build long && !race

package live

import (
	"context"
	"image"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// person has a camera of one color, and a microphone that beeps at one frequency.
type person struct {
	name, color string
	hertz       int
}

var (
	ann, ben, cem = person{"Ann", "red", 800}, person{"Ben", "green", 1300}, person{"Cem", "blue", 1800}
	dora, eve     = person{"Dora", "yellow", 2300}, person{"Eve", "purple", 2800}
	fay           = person{"Fay", "teal", 3300}
	everyone      = []person{ann, ben, cem, dora, eve, fay}
)

// clips implements synth.RealMedia.
type clips struct{ audio, video capturetest.Clip }

func (c clips) Audio(at time.Duration) []byte        { return c.audio.At(at) }
func (c clips) Video(_ int, at time.Duration) []byte { return c.video.At(at) }

// do runs a step of a client.
func (s *site) do(step func(context.Context) error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), testkit.Timeout)
	defer cancel()
	s.check(step(ctx))
}

// join connects a client, and publishes its camera and microphone.
func (p *process) join(dialect string, who person) driver.Driver {
	s := p.site
	s.Helper()
	d, _ := driver.Lookup(dialect)
	media := clips{capturetest.Audio(s, float64(who.hertz)), capturetest.Video(s, "VP8", who.color, 160, 90)}
	client := d.New(driver.Options{
		Addr: p.Ports.HTTP, Path: "/" + dialect, Name: who.name,
		Media: synth.Config{Real: media, FewCodecs: true, FPS: int(time.Second / capturetest.VideoInterval)},
	})
	s.Cleanup(sync.OnceFunc(client.Close))
	s.do(func(ctx context.Context) error { return client.Join(ctx, room, bridge.NoRole) })
	s.do(func(ctx context.Context) error { return client.Publish(ctx, bridge.Camera) })
	return client
}

// findSeen returns the names of those who have a tile in any frame of a file.
func (s *site) findSeen(file string) string {
	const width, height = 64, 36
	pixels := capturetest.FFmpeg(s, "-i", file, "-an", "-fps_mode", "passthrough", "-enc_time_base", "1/1000000", "-s", "64x36", "-pix_fmt", "rgba", "-f", "rawvideo", "-")
	seen := map[string]bool{}
	for frame := range slices.Chunk(pixels, 4*width*height) {
		img, areas := &image.RGBA{Pix: frame, Stride: 4 * width, Rect: image.Rect(0, 0, width, height)}, map[string]int{}
		for i := range width * height {
			areas[capturetest.ColorAt(img, i%width, i/width)]++
		}
		largest := width * height / 16
		for _, p := range everyone {
			largest = max(largest, areas[p.color])
		}
		for color, area := range areas { // the pattern in the center of each tile has a little of every color
			seen[color] = seen[color] || area > largest/2
		}
	}
	return listNames(func(p person) bool { return seen[p.color] })
}

func (s *site) findHeard(file string) string {
	return listNames(func(p person) bool { return len(capturetest.Beeps(s, file, p.hertz, 0, time.Hour)) > 0 })
}

func listNames(includes func(person) bool) string {
	var names []string
	for _, p := range everyone {
		if includes(p) {
			names = append(names, p.name)
		}
	}
	return strings.Join(names, " ")
}

// sample plays a URL for longer than the period of the beeps, and returns who is seen and heard.
func (s *site) sample(url string) (seen, heard string) {
	ctx, cancel := context.WithTimeout(s.Context(), 20*time.Second)
	defer cancel()
	file := filepath.Join(s.TempDir(), "sample.flv")
	if exec.CommandContext(ctx, "ffmpeg", "-nostdin", "-analyzeduration", "1500000", "-i", url, "-t", "3.5", "-c", "copy", file).Run() != nil {
		return "no stream", "no stream"
	}
	return s.findSeen(file), s.findHeard(file)
}

// awaitAudience waits until a stream shows exactly some participants, and has exactly their voices.
func (s *site) awaitAudience(url, names string) {
	s.Helper()
	begin := time.Now()
	s.await(names+" in the stream", func() bool {
		if slices.ContainsFunc(s.nodes, func(p *process) bool { return strings.Contains(p.Log.String(), `"stream failed"`) }) {
			s.Fatal("the stream has failed")
		}
		seen, heard := s.sample(url)
		s.Logf("after %v: seen %q, heard %q", time.Since(begin).Round(time.Second), seen, heard)
		return seen == names && heard == names
	})
}
