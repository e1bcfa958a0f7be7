package walk

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

var (
	sequenceSteps = flag.Int("walk.steps", 0, "play all sequences of mutes with this number of steps, instead of the gate's")
	onlySequence  = flag.String("walk.sequence", "", "play these steps instead of the sequences of mutes")
)

// muteClient is a client, and what the reference promises its user.
type muteClient struct {
	kind  kind
	steps string // besides commonSteps

	keepsButton bool // the button stays on during a mute, so the user needs a notice
	unsignalled bool // the server detects the button by its silence
	resumes     bool // it is heard as soon as a restriction ends
	manualCalls bool
}

const commonSteps = "mute force disable allow "

var muteClients = map[string]muteClient{
	"view":       {kind: view, steps: "microphone camera stop-camera reconnect move"},
	"OpenTalk1":  {kind: openTalk1, steps: "microphone camera stop-camera reconnect move"},
	"OpenTalk2":  {kind: openTalk2, steps: "microphone camera stop-camera reconnect move"},
	"LiveKit":    {kind: liveKit, steps: "microphone camera stop-camera reconnect move"},
	"asn":        {kind: asn, steps: "microphone camera stop-camera reconnect move"},
	"NkMEDIA":    {kind: nkMedia, steps: "microphone camera stop-camera move", keepsButton: true},
	"NcClient":   {kind: nkMedia, steps: "move", keepsButton: true},
	"telephone":  {kind: telephone, steps: "microphone move"},
	"WHIP":       {kind: whip, steps: "move", resumes: true},
	"Ahoy":       {kind: ahoy, steps: "microphone camera stop-camera stall new-call send move", keepsButton: true, unsignalled: true, resumes: true},
	"Spreed":     {kind: spreed, steps: "microphone camera stop-camera stall new-call reconnect move", keepsButton: true, unsignalled: true, resumes: true},
	"SpreedRoom": {kind: spreed, steps: "microphone send", keepsButton: true, unsignalled: true, resumes: true, manualCalls: true},
}

func (c muteClient) has(step string) bool { return slices.Contains(strings.Fields(c.steps), step) }

// muteCases are sequences that have failed, after the client's name.
var muteCases = map[string]string{
	"a mute of a muted page in a group":               "view microphone move mute reconnect",
	"a forced mute outlasts the rule":                 "OpenTalk1 force disable disable microphone",
	"Ahoy's mute outlasts disabled microphones":       "Ahoy mute disable disable",
	"Ahoy's user shares again":                        "Ahoy mute send send",
	"only the end of a silence arrives":               "Ahoy mute pause",
	"a microphone that is off needs no instruction":   "Ahoy microphone mute",
	"NkMEDIA repeats the state of its microphone":     "NkMEDIA mute camera",
	"Spreed is allowed to speak during a mute":        "Spreed mute disable allow",
	"Spreed is muted before its first call":           "SpreedRoom rejoin mute microphone microphone send",
	"Spreed shows no operator's action as its own":    "Spreed force",
	"Spreed calls again during a forced mute":         "SpreedRoom force send send",
	"Ahoy needs no instruction without a share":       "Ahoy mute send disable disable",
	"NkMEDIA repeats its state after a forced mute":   "NkMEDIA force force camera",
	"Spreed leaves a room with disabled microphones":  "Spreed disable move",
	"OpenTalk 1 needs no instruction":                 "OpenTalk1 mute",
	"OpenTalk 2 needs no instruction":                 "OpenTalk2 mute",
	"OpenTalk 1 unmutes during a forced mute":         "OpenTalk1 force microphone force",
	"an encoder's mute outlasts disabled microphones": "WHIP mute disable disable",
}

func TestMuteCases(t *testing.T) {
	for name, text := range muteCases {
		words := strings.Fields(text)
		t.Run(name, func(t *testing.T) { playSequences(t, muteClients[words[0]], [][]string{words[1:]}) })
	}
}

func TestMuteSequences(t *testing.T) {
	playWithEachClient(t, func(m muteModel) [][]string {
		switch {
		case *onlySequence != "":
			return [][]string{strings.Fields(*onlySequence)}
		case *sequenceSteps > 0:
			return listSequences(m, nil, *sequenceSteps)
		case testing.Short():
			return listSequences(m, nil, 1)
		}
		return listGateSequences(m)
	})
}

// listGateSequences returns all sequences of three steps that concern the microphone, and each other step after each
// decision. Moves and reconnections cost too much for more.
func listGateSequences(m muteModel) [][]string {
	hasOtherStep := func(steps []string) bool {
		return slices.ContainsFunc(steps, func(s string) bool { return !slices.Contains(strings.Fields(commonSteps+"microphone send"), s) })
	}
	pairs := slices.DeleteFunc(listSequences(m, nil, 2), func(steps []string) bool {
		return !hasOtherStep(steps) || !slices.Contains(strings.Fields(commonSteps+"stop-camera"), steps[0])
	})
	return append(slices.DeleteFunc(listSequences(m, nil, 3), hasOtherStep), pairs...)
}

func playWithEachClient(t *testing.T, list func(muteModel) [][]string) {
	for name, c := range muteClients {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := list(muteModel{muteClient: c})
			t.Logf("%d sequences", len(all))
			playSequences(t, c, all)
		})
	}
}

// listSequences returns the continuations of a sequence that has led to m. The shorter sequences are their prefixes.
func listSequences(m muteModel, start []string, length int) (all [][]string) {
	if len(start) == length {
		return [][]string{start}
	}
	for step := range strings.FieldsSeq(commonSteps + m.steps) {
		if m.offers(step) {
			all = append(all, listSequences(m.after(step), append(slices.Clip(start), step), length)...)
		}
	}
	return all
}

// playSequences shares a meeting among sequences, because each ends as it has started, and a new node costs far more.
func playSequences(t *testing.T, c muteClient, all [][]string) {
	const perMeeting, maxFailures = 200, 6
	const maxRejoins = 15 // each may add an attendance, and a larger room delays its responses in a burst
	for failures := 0; len(all) > 0 && failures < maxFailures; {
		var failure string
		synctest.Test(t, func(t *testing.T) {
			m := startMuteMeeting(t, c)
			defer m.stop()
			rejoins := 0
			for range min(len(all), perMeeting) {
				failure, all = m.playSequence(all[0]), all[1:]
				rejoins += strings.Count(strings.Join(m.taken, " "), "rejoin")
				if failure != "" || rejoins > maxRejoins {
					return
				}
			}
		})
		if failure != "" {
			failures++
			defer t.Error(failure) // synctest.Test stops a test that has failed
		}
	}
}
