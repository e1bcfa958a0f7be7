package live

import (
	"bytes"
	"image"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/source"
	"dragoman/media/scene"
)

// A canvas that draws only the changes must equal a new one, for any size of the picture and of the images.
func TestReusedCanvasEqualsNewOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random, names := rand.New(rand.NewPCG(1, 2)), newLabeler(slog.Default())
		go names.run(t.Context())
		for _, size := range []image.Point{{320, 180}, {160, 160}, {1000, 160}, {162, 600}} {
			group := &fakeGroup{videos: map[bridge.PublicationID]*fakeVideo{}}
			d := newDirector(Config{Layout: scene.Grid, Encoding: ffmpeg.Encoding{Width: size.X, Height: size.Y}}, group)
			look := scene.Look{Width: size.X, Height: size.Y}
			reused := newCanvas(look)
			for step := range 150 {
				changeRandomly(random, &d, group)
				d.update(time.Now())
				newCanvas(look).compose(d.tiles, group, names) // requests the names
				synctest.Wait()
				fresh := newCanvas(look)
				fresh.compose(d.tiles, group, names)
				if reused.compose(d.tiles, group, names); !bytes.Equal(reused.pixels, fresh.pixels) {
					t.Fatalf("size %v, step %d: the canvases differ", size, step)
				}
			}
		}
	})
}

func changeRandomly(random *rand.Rand, d *director, group *fakeGroup) {
	if len(d.members) == 0 || random.IntN(8) == 0 {
		kind := []bridge.Source{bridge.Camera, bridge.Camera, bridge.Screen}[random.IntN(3)]
		d.setSource(scene.Source{Publication: bridge.NewPublicationID(), Participant: bridge.NewParticipantID(), Kind: kind, Name: "Ann", Video: bridge.Live})
	}
	m := d.members[random.IntN(len(d.members))]
	switch src := m.Source; random.IntN(12) {
	case 0:
		d.removeSource(src.Publication)
	case 1:
		src.Name = []string{"", "Ben", "A name that is too long for any of the tiles"}[random.IntN(3)]
		d.setSource(src)
	case 2:
		d.setLayout([]scene.Layout{scene.Grid, scene.Speaker, scene.SingleSpeaker}[random.IntN(3)])
	case 3:
		d.stage.SetSpeaker(src.Participant)
		d.isStale = true
	default:
		group.with(src.Publication, func(v *fakeVideo) {
			size := []image.Point{{max(m.box.X, 2), max(m.box.Y, 2)}, {2, 2}, {64, 36}, {2, 400}, {400, 2}}[random.IntN(5)]
			img := wrapI420(bytes.Repeat([]byte{byte(random.Int())}, size.X*size.Y*3/2), size.X, size.Y)
			v.image = source.Image{YCbCr: img.YCbCr, Serial: random.Uint64(), Decoded: time.Now()}
		})
	}
}

func TestScaleKeepsAGradient(t *testing.T) {
	src := wrapI420(make([]byte, 64*36*3/2), 64, 36)
	for i := range src.Y {
		src.Y[i] = byte(2*(i%64) + 3*(i/64))
	}
	for _, size := range []image.Point{{256, 144}, {32, 18}} {
		dst := wrapI420(make([]byte, size.X*size.Y*3/2), size.X, size.Y)
		dst.drawImage(src, dst.Rect, dst.Rect)
		for i, got := range dst.Y {
			x, y := (float64(i%size.X)+0.5)*64/float64(size.X)-0.5, (float64(i/size.X)+0.5)*36/float64(size.Y)-0.5
			if want := 2*min(max(x, 0), 63) + 3*min(max(y, 0), 35); float64(got) < want-1 || float64(got) > want+1 {
				t.Fatalf("%v: pixel %d is %d, want %.1f", size, i, got, want)
			}
		}
	}
}
