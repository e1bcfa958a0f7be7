package capture

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// demuxers maps file extensions to FFmpeg's demuxers, so that it does not guess the format from the content.
var demuxers = map[string]string{extWebM: "matroska", extMP4: "mov"}

// maxPixels bounds the memory of a decoder. It admits a 5K screen.
const maxPixels = "16777216"

func seconds(d time.Duration) string { return strconv.FormatFloat(d.Seconds(), 'f', 6, 64) }

// checkLabels tests whether FFmpeg has the drawtext filter and a font.
func (c *composer) checkLabels(ctx context.Context) {
	if c.opts.Layout == Single || len(c.pieces) == 0 {
		return
	}
	_, err := c.runFFmpeg(ctx, []string{"-filter_complex", "color=s=32x32,drawtext=text=x", "-frames:v", "1", "-f", "null", "-"})
	if c.labels = err == nil; !c.labels {
		c.warnings.add("names were left out: FFmpeg has no drawtext filter or no font")
	}
}

// runScene runs FFmpeg with a scene's inputs and filter graph. The graph has only numbers and generated file names.
func (c *composer) runScene(ctx context.Context, s piece, output []string) (warnings, error) {
	background, placeholder := "0x111111", "0x2b2f36"
	if c.opts.Light {
		background, placeholder = "0xffffff", "0xd9dce1"
	}
	args := []string{"-copyts"}
	var graph, labels strings.Builder
	fmt.Fprintf(&graph, "color=c=%s:s=%dx%d:r=%d,format=yuv420p", background, c.opts.Width, c.opts.Height, c.opts.FrameRate)
	inputs := 0
	for i, t := range s.tiles {
		b := t.box
		if t.video.file == "" {
			fmt.Fprintf(&graph, ",drawbox=x=%d:y=%d:w=%d:h=%d:c=%s:t=fill", b.x, b.y, b.w, b.h, placeholder)
		} else {
			// Decoding starts at the preceding key frame, and overlay repeats the latest frame. So a static screen
			// and a gap need no special case. Half a frame is subtracted to select the nearest one.
			b = b.fit(t.video.aspect)
			offset := s.from - t.video.start
			args = append(args, "-threads", "1", "-an", "-reinit_filter", "0", "-max_pixels", maxPixels)
			if offset > 0 {
				args = append(args, "-noaccurate_seek", "-seek_timestamp", "1", "-ss", seconds(offset))
			}
			args = append(args, inputArgs(demuxers[filepath.Ext(t.video.file)], filepath.Join(s.part.relative, t.video.file))...)
			fmt.Fprintf(&graph, "[b%d];[%[1]d:v]setpts=PTS-(%s)/TB,scale=%d:%d:flags=bilinear,format=yuv420p[v%[1]d];[b%[1]d][v%[1]d]overlay=%[5]d:%d",
				inputs, seconds(offset+time.Second/time.Duration(2*c.opts.FrameRate)), b.w, b.h, b.x, b.y)
			inputs++
		}
		label, err := c.labelFilter(i, t, b)
		if err != nil {
			return nil, err
		}
		labels.WriteString(label)
	}
	return c.runFFmpeg(ctx, append(append(args, "-filter_complex", graph.String()+labels.String()+",setsar=1"), output...))
}

// labelFilter writes a tile's name to a file, and returns the filter that draws the file's text within b.
func (c *composer) labelFilter(number int, t tile, b box) (string, error) {
	size := max(10, min(b.h/9, c.opts.Height/36))
	place := fmt.Sprintf("x=%d:y=%d:fontcolor=white:box=1:boxcolor=black@0.55:boxborderw=%d", b.x+size/2, b.y+b.h-size*3/2, size/4)
	if t.video.file == "" {
		color := "white"
		if c.opts.Light {
			color = "black"
		}
		size = max(10, min(b.h/8, c.opts.Height/18))
		place = fmt.Sprintf("x=%d-text_w/2:y=%d:fontcolor=%s", b.x+b.w/2, b.y+(b.h-size)/2, color)
	}
	text := labelText(t.name, b.w*3/2/size-1) // a character is about two thirds of the font size wide
	if !c.labels || text == "" {
		return "", nil
	}
	name := fmt.Sprintf("label-%d.txt", number)
	filter := fmt.Sprintf(",drawtext=textfile=%s:expansion=none:fontsize=%d:%s", name, size, place)
	return filter, os.WriteFile(filepath.Join(c.work, name), []byte(text), 0o600)
}

// labelText returns a name as one line of at most n printable characters.
func labelText(name string, n int) string {
	runes := []rune(strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " "))
	if len(runes) > n {
		runes = append(runes[:max(n-1, 0)], '…')
	}
	return string(runes)
}
