package capture

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"
)

// maxShots bounds the decoders, and so the memory, of one run of FFmpeg.
const maxShots = 28

// piece is consecutive scenes with the same boxes and frame rates, which one run of FFmpeg encodes.
type piece struct {
	from, to     time.Duration
	shots        []shot // in the order of their start
	part         *part
	rate, frames int
	screenRate   int    // 0: rate
	name         string // of the file; a hash of its content's description, so that a later attempt can reuse the file

	worker   int // that encodes it
	warnings warnings
}

// shot is the time for which a box shows one tile. Its video is decoded once, whatever happens in the other boxes.
type shot struct {
	tile
	first, end int // frames of the piece
}

// planPieces returns the pieces of all clips.
func (c *composer) planPieces() (pieces []piece) {
	var st *stage
	for i, clip := range c.clips {
		if i == 0 || c.clips[i-1].part != clip.part {
			st = newStage(clip.part.Index, &c.opts)
		}
		pieces = append(pieces, c.planClip(clip, st.planScenes(clip.from, clip.to))...)
	}
	for i, p := range pieces {
		description := fmt.Append(nil, p.part.Start.UnixNano(), p.part.Files, p.from, p.to, p.shots)
		description = fmt.Append(description, c.opts.Width, c.opts.Height, c.opts.Light, c.encoderArgs(p))
		pieces[i].name = fmt.Sprintf("piece-%.12x.%s", sha256.Sum256(description), c.opts.Format)
	}
	return pieces
}

// planClip aligns the scenes of a clip with the frames of the result, and joins them into pieces.
func (c *composer) planClip(clip clip, scenes []sceneSpan) (pieces []piece) {
	rate, shift := time.Duration(c.opts.FrameRate), clip.at-clip.from
	align := func(at time.Duration) time.Duration {
		frame := ((at+shift)*rate + time.Second - 1) / time.Second
		return (frame * time.Second / rate).Round(time.Microsecond) - shift
	}
	for _, s := range scenes {
		p := piece{from: align(s.from), to: align(s.to), part: clip.part, rate: c.opts.FrameRate}
		if p.from == p.to {
			continue
		}
		if c.adaptsRate {
			p.reduceRate(s.tiles)
		}
		p.frames = max(1, p.countFrames(p.to))
		for _, t := range s.tiles {
			p.shots = append(p.shots, shot{tile: t, end: p.frames})
		}
		if len(pieces) == 0 || !pieces[len(pieces)-1].extend(p) {
			pieces = append(pieces, p)
		}
	}
	return pieces
}

// countFrames returns the number of whole frames until a time, which is rounded to microseconds.
func (p *piece) countFrames(to time.Duration) int {
	return int((to - p.from + time.Microsecond) * time.Duration(p.rate) / time.Second)
}

// duration converts a number of frames.
func (p *piece) duration(frames int) time.Duration {
	return time.Duration(frames) * time.Second / time.Duration(p.rate)
}

// extend appends the following piece, which has one scene, and reports whether that was possible.
func (p *piece) extend(next piece) bool {
	frames := p.countFrames(next.to)
	isAlike := next.rate == p.rate && next.screenRate == p.screenRate && slices.Equal(p.listBoxes(), next.listBoxes())
	if !isAlike || next.to-p.from > maxScene || frames <= p.frames {
		return false
	}
	shots := slices.Clone(p.shots)
	for _, s := range next.shots {
		if i := slices.IndexFunc(shots, func(o shot) bool { return o.tile == s.tile && o.end == p.frames }); i >= 0 {
			shots[i].end = frames
		} else {
			shots = append(shots, shot{tile: s.tile, first: p.frames, end: frames})
		}
	}
	if len(shots) > maxShots {
		return false
	}
	p.to, p.frames, p.shots = next.to, frames, shots
	return true
}

func (p *piece) listBoxes() (boxes []box) {
	for _, s := range p.shots {
		if !slices.Contains(boxes, s.Box) {
			boxes = append(boxes, s.Box)
		}
	}
	return boxes
}
