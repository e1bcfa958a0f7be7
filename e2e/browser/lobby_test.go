//go:build (smoke || long) && !race

package browser

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/e2e/testkit"
)

// features describes the lobby's client for one dialect.
type features struct {
	name      string // name of the guest that uses it
	shares    bool   // it can share a screen
	showsMute bool   // it shows who is muted
	kicks     bool   // it can kick in a room without a password
}

// dialects lists the legacy dialects. The lobby also supports LiveKit, but a sixth tab in each meeting is too much
// for two cores; see TestLobbyLiveKit.
var dialects = map[string]features{
	"ahoy":    {name: "Anna", shares: true, showsMute: true},
	"asn":     {name: "Greta", shares: true, showsMute: true},
	"k3k":     {name: "Kim", shares: true, showsMute: true, kicks: true},
	"nkmedia": {name: "Nick"},
	"spreed":  {name: "Sören", shares: true},
}

// features returns the features of the guest's dialect.
func (g *guest) features() features {
	if g.dialect == "livekit" {
		return features{shares: true, showsMute: true}
	}
	return dialects[g.dialect]
}

// talk makes every guest with chat send a message, and checks that the others receive it.
func talk(all []*guest) {
	talkers := slices.DeleteFunc(slices.Clone(all), func(g *guest) bool { return !g.chats() })
	for _, g := range talkers {
		g.run(`window.lobby.say("hello from ` + g.name + `")`)
	}
	for _, g := range talkers {
		for _, o := range talkers {
			if o != g {
				g.reads(o, "hello from "+o.name)
			}
		}
	}
}

// kickAndCheck makes a moderator kick a guest, and checks that the guest is notified and the others see it leave.
func kickAndCheck(moderator, out *guest, others ...*guest) {
	out.Helper()
	moderator.run(fmt.Sprintf(`window.lobby.kick((await window.lobby.stats()).participants.find((p) => p.name === %q).id)`, out.name))
	out.until("is notified of the kick", func(s stats) error {
		if s.State != "idle" || !strings.Contains(s.Problem, "removed") {
			return fmt.Errorf("state %q, problem %q", s.State, s.Problem)
		}
		return nil
	})
	moderator.waitForLeave(out)
	for _, o := range others {
		o.waitForLeave(out)
	}
}

// silenceTime is how long a muted participant must be silent. The fake microphone beeps once a second.
const silenceTime = 2 * time.Second

// checkAudioMute mutes and unmutes a guest's microphone. The others must hear the change, and see it if their
// dialect shows mutes.
func checkAudioMute(from *guest, others ...*guest) {
	from.Helper()
	from.run(`window.lobby.mute("audio", true)`)
	together(others, "hears no more of "+from.name, func(to *guest) func(s stats) error {
		var energy float64
		var since time.Time
		return func(s stats) error {
			p, err := s.find(from.name, false)
			if err != nil {
				return err
			}
			if since.IsZero() || p.AudioEnergy > energy+1e-4 {
				energy, since = p.AudioEnergy, time.Now()
			}
			if quiet := time.Since(since); quiet < silenceTime || p.Muted != to.features().showsMute {
				return fmt.Errorf("nothing heard for %s, shown as mute: %t", quiet, p.Muted)
			}
			return nil
		}
	})
	from.run(`window.lobby.mute("audio", false)`)
	together(others, "hears "+from.name+" again", func(*guest) func(s stats) error {
		energy := -1.0
		return func(s stats) error {
			p, err := s.find(from.name, false)
			if err != nil {
				return err
			}
			if energy < 0 {
				energy = p.AudioEnergy
			}
			if p.AudioEnergy < energy+1e-3 || p.Muted {
				return fmt.Errorf("energy %f after %f, shown as mute: %t", p.AudioEnergy, energy, p.Muted)
			}
			return nil
		}
	})
}

// checkVideoMute turns a guest's camera off and on. While it is off, the others must show no video or black, not a
// frozen frame.
func checkVideoMute(from *guest, others ...*guest) {
	from.Helper()
	for _, off := range []bool{true, false} {
		from.run(fmt.Sprintf(`window.lobby.mute("video", %t)`, off))
		together(others, fmt.Sprintf("sees that the camera of %s is off: %t", from.name, off), func(to *guest) func(s stats) error {
			return func(s stats) error {
				p, err := s.find(from.name, false)
				if err != nil {
					return err
				}
				light, err := to.brightness(from.name)
				if dark := !p.Seen || light < 32; err == nil && dark != off {
					err = fmt.Errorf("brightness %f, shown %t, connection %s", light, p.Seen, p.Connection)
				}
				return err
			}
		})
	}
}

// brightness returns the average brightness of a participant's video, from 0 to 255.
func (g *guest) brightness(name string) (float64, error) {
	ctx, cancel := context.WithTimeout(g.Context(), testkit.Timeout)
	defer cancel()
	return Eval[float64](ctx, g.Tab, fmt.Sprintf(`(() => {
		const tile = [...document.querySelectorAll(".tile")].find((t) => t.querySelector(".name").textContent === %q);
		const g = Object.assign(document.createElement("canvas"), { width: 16, height: 16 }).getContext("2d");
		g.drawImage(tile.querySelector("video"), 0, 0, 16, 16);
		const rgba = g.getImageData(0, 0, 16, 16).data;
		return rgba.reduce((sum, v, i) => i %% 4 === 3 ? sum : sum + v, 0) / (3 * 16 * 16);
	})()`, name))
}

// share shares a canvas as a guest's screen, waits until the others decode it alongside the camera, and stops. If
// the dialect cannot share, the button must be disabled.
func share(from *guest, others ...*guest) {
	from.Helper()
	if offered := eval[bool](from, `!document.getElementById("share").disabled`); offered != from.features().shares {
		from.Fatalf("%s (%s) is offered to share a screen: %t", from.name, from.dialect, offered)
	}
	if !from.features().shares {
		return
	}
	from.run(`(async () => {
		const c = document.createElement("canvas");
		c.width = 400; c.height = 160;
		const g = c.getContext("2d");
		let n = 0;
		window.drawing = setInterval(() => { g.fillStyle = "navy"; g.fillRect(0, 0, c.width, c.height); g.fillStyle = "white"; g.font = "80px sans-serif"; g.fillText(String(n++), 40, 120); }, 50);
		const screen = c.captureStream(15);
		screen.getVideoTracks()[0].contentHint = "detail"; // as a captured display is by itself
		await window.lobby.share(screen);
	})()`)
	together(others, "sees the screen of "+from.name, func(*guest) func(s stats) error {
		return func(s stats) error {
			p, err := s.find(from.name, true)
			if err == nil && (p.Frames < minFrames || p.Width < 400) {
				err = fmt.Errorf("%d frames, %dx%d, connection %s", p.Frames, p.Width, p.Height, p.Connection)
			}
			return err
		}
	})
	if pictures() {
		others[0].save("screen-of-" + from.name)
	}
	from.run(`(clearInterval(window.drawing), window.lobby.unshare())`)
	together(others, "sees the screen of "+from.name+" end", func(*guest) func(s stats) error {
		return func(s stats) error {
			if _, err := s.find(from.name, true); err == nil {
				return fmt.Errorf("the screen is still listed: %+v", s.Participants)
			}
			return nil
		}
	})
	meet(others, []*guest{from})
}
