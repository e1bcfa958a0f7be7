// Package scene decides how a meeting looks as one video: the visible tiles, their places, their names and the colours.
// Recordings and live pictures both use it.
package scene

import (
	"image"
	"image/color"

	"dragoman/bridge"
	"dragoman/media/scene/label"
)

// Source is a publication that a recording or a live picture includes.
type Source struct {
	Publication bridge.PublicationID
	Participant bridge.ParticipantID
	Name        string // the participant's display name
	Kind        bridge.Source
	// Audio and Video are included while they are Live. Audio that arrives while it is Muted is included too: the room
	// hears it, because the mute was only inferred from silence or a stall. ForceMuted excludes all media, and Absent
	// also releases the track.
	Audio, Video bridge.TrackState

	User         bridge.UserID // only for reports of losses
	Intermittent bool          // the audio may have no packets during silence, also from its start
	Encrypted    bool          // nothing is included, and a recording notes the live tracks as losses; it must not change
}

// Look is the appearance of a video.
type Look struct {
	Width, Height int
	Light         bool // a light background instead of a dark one
}

// Colors returns the colours of the background and of a placeholder.
func (l Look) Colors() (background, placeholder color.RGBA) {
	if l.Light {
		return color.RGBA{0xff, 0xff, 0xff, 0xff}, color.RGBA{0xd9, 0xdc, 0xe1, 0xff}
	}
	return color.RGBA{0x11, 0x11, 0x11, 0xff}, color.RGBA{0x2b, 0x2f, 0x36, 0xff}
}

// Caption describes the place of a name.
type Caption struct {
	Box              Box // of the video as it is drawn, or of the placeholder
	HasVideo, Screen bool
}

// StyleLabel returns the style of a name.
func (l Look) StyleLabel(c Caption) label.Style {
	style := label.Style{Size: max(10, min(c.Box.H/9, l.Height/36)), MaxWidth: c.Box.W, Text: color.NRGBA{R: 255, G: 255, B: 255, A: 255}}
	if c.HasVideo {
		style.Background.A = 140
	} else if style.Size = max(10, min(c.Box.H/8, l.Height/18)); l.Light {
		style.Text = color.NRGBA{A: 255}
	}
	return style
}

// PlaceLabel returns the even position of a drawn name.
func (l Look) PlaceLabel(c Caption, size image.Point) image.Point {
	b := c.Box
	x, y := b.X, b.Y+b.H-size.Y
	switch {
	case !c.HasVideo:
		x, y = b.X+(b.W-size.X)/2, b.Y+(b.H-size.Y)/2
	case c.Screen && b.W > l.Width/2 && y+2*size.Y <= l.Height: // below the screen, where it hides no text
		y += size.Y
	}
	return image.Pt(Even(x), Even(y))
}
