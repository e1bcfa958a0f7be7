package capture

import (
	"context"
	"fmt"
	"image"
	"image/color"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/media/ffmpeg"
	"dragoman/media/scene"
	"dragoman/media/scene/label"
)

// demuxers maps file extensions to FFmpeg's demuxers, so that it does not guess the format from the content.
var demuxers = map[string]string{extWebM: "matroska", extMP4: "mov"}

// smallTile is the width below which a camera gets the faster scaler, which would be blocky when it enlarges.
const smallTile = 480

// outputTags ends each graph. Recent versions of FFmpeg would tag each piece with the colour space of its inputs.
const outputTags = ",setsar=1,setparams=range=tv:colorspace=bt470bg:color_primaries=unknown:color_trc=unknown"

func seconds(d time.Duration) string { return strconv.FormatFloat(d.Seconds(), 'f', 6, 64) }

// graph builds the inputs and the filter graph of a piece. The graph has only numbers.
type graph struct {
	filters strings.Builder
	args    []string
	inputs  int
	worker  int
	rate    int // at the end of the filters
}

// runPiece runs FFmpeg with a piece's inputs and filter graph. Each box is drawn separately and copied to the frame once,
// because the filter overlay copies all of the frame that it draws on.
func (c *composer) runPiece(ctx context.Context, p piece, output []string) (warnings, error) {
	g := &graph{args: []string{"-copyts"}, worker: p.worker}
	var labels warnings
	cells := map[box][]string{} // the outputs of the shots
	for i, s := range p.shots {
		complete, err := c.addShot(g, p, s)
		if err != nil {
			return nil, err
		}
		if !complete {
			labels.add("some names are incomplete, because the server has no font for their script")
		}
		name := fmt.Sprintf("[s%d]", i)
		g.filters.WriteString(name + ";")
		cells[s.Box] = append(cells[s.Box], name)
	}
	stack, layout := "[canvas];[canvas]", "0_0"
	for i, b := range p.listBoxes() {
		fmt.Fprintf(&g.filters, "%sconcat=n=%d,settb=1/%d,setpts=N[c%d];", strings.Join(cells[b], ""), len(cells[b]), p.rate, i)
		stack += fmt.Sprintf("[c%d]", i)
		layout += fmt.Sprintf("|%d_%d", b.X, b.Y)
	}
	background, _ := c.look().Colors()
	g.addColor(background, box{W: c.opts.Width, H: c.opts.Height}, p.rate)
	if len(cells) > 0 {
		fmt.Fprintf(&g.filters, "%sxstack=inputs=%d:layout=%s", stack, 1+len(cells), layout)
	}
	found, err := c.runFFmpeg(ctx, slices.Concat(g.args, []string{"-filter_complex", g.filters.String() + outputTags}, output))
	return append(found, labels...), err
}

func (c *composer) look() scene.Look {
	return scene.Look{Width: c.opts.Width, Height: c.opts.Height, Light: c.opts.Light}
}

// addShot adds a chain with exactly the frames of a shot, in the size of its box. It returns the result of addLabel.
func (c *composer) addShot(g *graph, p piece, s shot) (complete bool, err error) {
	background, placeholder := c.look().Colors()
	s.Box.X, s.Box.Y = 0, 0
	if s.Video.file == "" {
		g.addColor(placeholder, s.Box, p.tileRate(s.tile))
	} else {
		g.addColor(background, s.Box, p.tileRate(s.tile))
		s.Box = s.Box.Fit(s.Video.aspect)
		g.addVideo(p, s)
	}
	complete, err = c.addLabel(g, s.tile)
	g.setRate(p.rate)
	fmt.Fprintf(&g.filters, ",trim=end_frame=%d", s.end-s.first)
	return complete, err
}

// addColor starts a chain.
func (g *graph) addColor(c color.RGBA, b box, rate int) {
	g.rate = rate
	fmt.Fprintf(&g.filters, "color=c=0x%02x%02x%02x:s=%dx%d:r=%d,format=yuv420p", c.R, c.G, c.B, b.W, b.H, rate)
}

func (g *graph) setRate(rate int) {
	if rate != g.rate {
		g.rate = rate
		fmt.Fprintf(&g.filters, ",fps=%d", rate)
	}
}

// overlayInput adds an input file, filters it and draws it at a position.
func (g *graph) overlayInput(demuxer, name, filters string, x, y int) {
	g.args = slices.Concat(g.args, []string{"-threads", "1"}, inputArgs(demuxer, name))
	fmt.Fprintf(&g.filters, "[b%d];[%[1]d:v]%s[v%[1]d];[b%[1]d][v%[1]d]overlay=%[3]d:%d", g.inputs, filters, x, y)
	g.inputs++
}

// addVideo draws a tile's video. Decoding starts at the preceding key frame, and overlay repeats the latest frame. So a
// static screen and a gap need no special case. Half a frame is subtracted to select the nearest one. The first frame
// also covers the time before it.
func (g *graph) addVideo(p piece, t shot) {
	offset := p.from + p.duration(t.first) - t.Video.start
	g.args = append(g.args, p.seekArgs(t)...)
	filters, scaler := fmt.Sprintf("setpts='st(0,PTS-(%s)/TB);if(N,ld(0),min(ld(0),0))',", seconds(offset+time.Second/time.Duration(2*g.rate))), "lanczos"
	if skip := t.Video.complete - t.Video.start - frameDistance; skip > audioFrame {
		filters = "trim=start=" + seconds(skip) + "," + filters
	}
	if !t.Screen {
		// Only the first frame of each time slot is scaled. Before the piece, few frames are needed, in case the camera
		// stalls. A screen keeps all frames, because any of them may stay for minutes.
		slots := 1000
		if g.rate <= reducedRate {
			slots = g.rate
		}
		filters += fmt.Sprintf("select='st(0,if(lt(t,-0.5),4,%d));not(eq(ceil(t*ld(0)),ceil(prev_t*ld(0))))',", slots)
		if scaler = "bilinear"; t.Box.W < smallTile {
			scaler = "area"
		}
		t.Box = t.Box.WithGap()
	}
	filters += fmt.Sprintf("scale=%d:%d:flags=%s:out_range=tv:out_color_matrix=bt601,format=yuva420p", t.Box.W, t.Box.H, scaler)
	g.overlayInput(demuxers[filepath.Ext(t.Video.file)], filepath.Join(p.part.relative, t.Video.file), filters, t.Box.X, t.Box.Y)
}

// seekArgs returns the options of an input whose video is decoded from the key frame before a shot.
func (p *piece) seekArgs(t shot) []string {
	offset := p.part.findSeekOffset(t.Video, p.from+p.duration(t.first)-t.Video.start)
	args := []string{"-an", "-reinit_filter", "0", "-max_pixels", ffmpeg.MaxPixels}
	if offset > 0 {
		args = append(args, "-noaccurate_seek", "-seek_timestamp", "1", "-ss", seconds(offset))
	}
	return args
}

// addLabel draws a tile's name, and reports whether the fonts have all of its characters.
func (c *composer) addLabel(g *graph, t tile) (complete bool, err error) {
	caption := scene.Caption{Box: t.Box, HasVideo: t.HasVideo(), Screen: t.Screen}
	img, complete, err := c.drawName(t.Name, c.look().StyleLabel(caption))
	if img == nil {
		return complete, err
	}
	at := c.look().PlaceLabel(caption, img.Rect.Size())
	name := fmt.Sprintf("label-%d-%d.rgba", g.worker, g.inputs)
	g.args = append(g.args, "-pixel_format", "rgba", "-video_size", fmt.Sprintf("%dx%d", img.Rect.Dx(), img.Rect.Dy()))
	g.overlayInput("rawvideo", name, "format=yuva420p", at.X, at.Y)
	return complete, os.WriteFile(filepath.Join(c.work, name), img.Pix, 0o600)
}

// drawName is label.Painter.Draw. It scans the fonts for the first name.
func (c *composer) drawName(name string, style label.Style) (img *image.NRGBA, complete bool, err error) {
	if name == "" {
		return nil, true, nil
	}
	c.painting.Lock()
	defer c.painting.Unlock()
	if c.painter == nil {
		if c.painter, err = label.NewPainter(label.SystemDirs()); err != nil {
			return nil, false, err
		}
	}
	img, complete = c.painter.Draw(name, style)
	return img, complete, nil
}
