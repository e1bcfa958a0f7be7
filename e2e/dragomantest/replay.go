package dragomantest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"dragoman/config/textfile"
	"dragoman/dialects/asn"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/media"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
)

const defaultReplayTimeout = 5 * time.Minute

// ReplayOptions configures [Node.Replay]. The zero value is usable.
type ReplayOptions struct {
	// Values sets variables and secrets of the transcript, like the flag --set of "dragoman replay".
	Values map[string]string
	// AcceptFile is the path of a file with intended differences, like --accept; may be empty.
	AcceptFile string
	// Strict also counts harmless extra frames as differences.
	Strict bool
	// Pace keeps all recorded pauses.
	Pace bool
	// FailFast stops at the first difference.
	FailFast bool
	// Timeout limits the replay, in addition to the meeting's polls and timers. The default is 5 minutes.
	Timeout time.Duration
}

// Replay replays a transcript file with real media. If the node differs from it, the test fails with the report of
// "dragoman replay". A meeting gets a temporary room, unless Values has a "room".
func (n *Node) Replay(t testing.TB, file string, o ReplayOptions) {
	t.Helper()
	p, err := n.preparePlay(file, o.Values, o.AcceptFile)
	if err != nil {
		t.Fatalf("cannot replay %s: %s", file, replaceControls(err.Error()))
	}
	p.options.Strict, p.options.Pace, p.options.FailFast = o.Strict, o.Pace, o.FailFast
	ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(o.Timeout, defaultReplayTimeout)+replay.ClockTime(p.script))
	defer cancel()
	played := media.Try(ctx, p.script, p.world, p.options)
	p.accepts.Mark(played)
	if played.Same() {
		return
	}
	var text strings.Builder
	_ = report.Text{}.Write(&text, report.Result{Name: file, Report: played}) // a Builder does not fail
	t.Fatal(replaceControls(text.String()))
}

// play is a transcript with everything that playing it on a node needs.
type play struct {
	script  *transcript.Script
	world   transcript.World
	options transcript.Options
	accepts *report.Accepts
}

func (n *Node) preparePlay(file string, values map[string]string, acceptFile string) (p play, err error) {
	if p.script, err = transcript.Load(file); err != nil {
		return p, err
	}
	if len(p.script.Steps) == 0 {
		return p, errors.New("the transcript has no steps")
	}
	if p.accepts, err = readAccepts(acceptFile); err != nil {
		return p, err
	}
	p.options = transcript.Options{Values: values, Admin: media.Admin(n.AdminURL(), ""), Accept: p.accepts.For(p.script)}
	if n.key.Key != "" {
		p.options.Sign = media.LiveKitSigner(n.key.Key, string(n.key.Secret))
	}
	if p.script.Dialect == string(ASN) {
		p.options.Framer = asn.Framer()
	}
	if address := n.node.Ports().Raw[string(ASN)]; address != "" {
		if p.options.TCP, err = transcript.Remote("tcp://" + address); err != nil {
			return p, err
		}
	}
	p.world, err = transcript.Remote(n.URL() + n.missingPrefix(p.script))
	return p, cmp.Or(err, p.script.Check(), replay.CheckNeeds(p.script, p.options))
}

// missingPrefix returns the dialect's prefix if the script was recorded at a listener that serves the dialect at its root.
func (n *Node) missingPrefix(s *transcript.Script) string {
	prefix, _ := n.prefixOf(Protocol(s.Dialect))
	if slices.ContainsFunc(s.Steps, func(step transcript.Step) bool { return strings.HasPrefix(step.Path+"/", prefix+"/") }) {
		return ""
	}
	return prefix
}

func readAccepts(file string) (*report.Accepts, error) {
	if file == "" {
		return report.NewAccepts(nil), nil
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	all, err := report.ReadAccepted(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return report.NewAccepts(all), nil
}

// replaceControls keeps the names and messages in a failure from controlling the terminal.
func replaceControls(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}
