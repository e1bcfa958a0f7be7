package sdp

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
)

// holds checks the invariants for any input, and returns the normalized SDP.
func holds(t *testing.T, text string) (Normalized, bool) {
	t.Helper()
	if _, err := NormalizeAnswer(text, ourOffer); err != nil && bridge.CodeOf(err) != bridge.BadRequest {
		t.Fatalf("NormalizeAnswer: got %v, want BadRequest", err)
	}
	Candidate(text)
	if _, err := Describe(text); err != nil && bridge.CodeOf(err) != bridge.BadRequest {
		t.Fatalf("Describe: got %v, want BadRequest", err)
	}
	n, err := Normalize(text)
	if err != nil {
		if e, ok := errors.AsType[*bridge.Error](err); !ok || e.Code != bridge.BadRequest || e.Msg == "" {
			t.Fatalf("Normalize: got %v, want BadRequest with a message", err)
		}
		return n, false
	}
	if len(n.Text) > MaxSize || len(n.Dropped) > 32 {
		t.Fatalf("%d bytes, %d dropped", len(n.Text), len(n.Dropped))
	}
	again, err := Normalize(n.Text)
	if err != nil {
		t.Fatalf("the normalized SDP cannot be normalized again: %v\n%s", err, n.Text)
	}
	if again.Text != n.Text {
		t.Fatalf("not idempotent: %s", difference(n.Text, again.Text))
	}
	s, err := Describe(n.Text)
	if err != nil {
		t.Fatal(err)
	}
	mids := map[string]bool{}
	for i, m := range s.Media {
		if m.MID == "" || mids[m.MID] || slices.Contains(s.Bundle, m.MID) == m.Rejected {
			t.Fatalf("m-line %d is %+v, bundled are %q", i, m, s.Bundle)
		}
		mids[m.MID] = true
	}
	lowered, err := Describe(n.ToClientForm(n.Text))
	offer, err2 := Describe(text)
	if err != nil || err2 != nil || len(lowered.Media) != len(offer.Media) {
		t.Fatalf("the client's %d m-lines are answered by %d (%v, %v)\n%s\nof\n%s", len(offer.Media), len(lowered.Media), err, err2, n.Text, text)
	}
	return n, true
}

func FuzzNormalize(f *testing.F) {
	for _, folder := range []string{"offers", "answers"} {
		for _, text := range samples(f, folder) {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) { holds(t, text) })
}

// Random mixtures of the samples' lines are either rejected or normalized to SDP that Pion accepts.
func TestNormalizeMixtures(t *testing.T) {
	var texts, lines []string
	for _, folder := range []string{"offers", "answers"} {
		for _, text := range samples(t, folder) {
			text = unwrap(text)
			texts = append(texts, text)
			lines = append(lines, strings.Split(text, "\n")...)
		}
	}
	slices.Sort(texts) // make failures reproducible despite map order
	slices.Sort(lines)
	random := rand.New(rand.NewPCG(1, 2))
	lifted := 0
	for range 2000 {
		text := mixture(random, texts, lines)
		n, ok := holds(t, text)
		if !ok {
			continue
		}
		if lifted++; lifted%10 == 0 {
			taken(t, text, n)
		}
	}
	if lifted < 1000 {
		t.Errorf("only %d of 2000 inputs could be normalized, too few for a meaningful test", lifted)
	}
}

// mixture changes a sample here and there.
func mixture(random *rand.Rand, texts, lines []string) string {
	all := strings.Split(texts[random.IntN(len(texts))], "\n")
	for range 1 + random.IntN(6) {
		i, j := random.IntN(len(all)), random.IntN(len(all))
		switch random.IntN(6) {
		case 0:
			all = slices.Delete(all, i, i+1)
		case 1:
			all[i], all[j] = all[j], all[i]
		case 2:
			all = slices.Insert(all, i, lines[random.IntN(len(lines))])
		case 3:
			all = slices.Insert(all, i, all[j])
		case 4:
			words := strings.Split(all[i], " ")
			words[random.IntN(len(words))] = []string{"", "0", "1", "x", "255", "97"}[random.IntN(6)]
			all[i] = strings.Join(words, " ")
		case 5: // a whole stretch twice
			all = slices.Insert(all, j, slices.Clone(all[min(i, j):max(i, j)])...)
		}
		if len(all) == 0 {
			break
		}
	}
	return strings.Join(all, "\n")
}

// taken checks that Pion accepts and answers the normalized SDP.
func taken(t *testing.T, text string, n Normalized) {
	t.Helper()
	s, err := Describe(n.Text)
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Bundle) == 0 {
		return // nothing is left to connect
	}
	pc := peer(t)
	if err := pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: n.Text}); err != nil {
		t.Fatalf("Pion refuses: %v\n%s\nof\n%s", err, n.Text, text)
	}
	answer, err := pc.CreateAnswer(nil)
	if err != nil {
		t.Fatalf("Pion does not answer: %v\n%s\nof\n%s", err, n.Text, text)
	}
	offered, err := Describe(text)
	if err != nil {
		t.Fatal(err)
	}
	lowered, err := Describe(n.ToClientForm(answer.SDP))
	if err != nil || len(lowered.Media) != len(offered.Media) {
		t.Fatalf("%d m-lines are answered by %d (%v)\n%s\nof\n%s", len(offered.Media), len(lowered.Media), err, answer.SDP, text)
	}
	for i, m := range lowered.Media {
		if m.Kind != offered.Media[i].Kind || m.Proto != offered.Media[i].Proto || m.MID != offered.Media[i].MID {
			t.Fatalf("m-line %d is answered by %+v", i, m)
		}
	}
}
