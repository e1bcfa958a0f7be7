package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

var identities = []string{"a", "b", "c"}

// step is one call of an SDK or, if Do starts with a capital letter, of RoomService.
type step struct {
	Do    string
	Who   string // the calling client, or the subject of a RoomService call
	Track string // OWNER-SOURCE-NUMBER
	To    string // another client; may be empty
	Text  string
	On    bool

	Single, Manual, Hidden bool // options of a join

	Hurry  bool   // the next step follows immediately
	Cut    string // the client whose WebSocket is cut during the call; may be empty
	Silent bool   // the network drops messages before either end notices the cut
}

func (s step) String() string {
	text := fmt.Sprintln(s.Who, s.Do, s.Track, s.To, s.Text, s.On)
	if s.Do == "join" {
		text = fmt.Sprintf("%s join single=%t manual=%t hidden=%t", s.Who, s.Single, s.Manual, s.Hidden)
	}
	if s.Cut != "" {
		text += fmt.Sprintf(" (cut %s, silent=%t)", s.Cut, s.Silent)
	}
	return strings.Join(strings.Fields(text), " ")
}

func ownerOf(track string) string { return track[:1] }

func sourceOf(track string) string { return strings.Split(track, "-")[1] }

// sources lists the kinds of track. "sound" is audio without a source.
var sources = []string{"microphone", "camera", "microphone", "camera", "screen_share", "screen_share_audio", "sound"}

// sequence is a list of steps, with as much of the resulting state as is needed to choose valid ones.
type sequence struct {
	federated, browser bool
	steps              []step

	random   *rand.Rand
	hidden   string // a client that joins hidden; may be empty
	present  []string
	tracks   []string
	lacks    map[string]string // by client: the permission that it lacks
	manual   map[string]bool   // by client: it does not subscribe automatically
	upstream map[string]bool   // by client: a LiveKit server may count it as a publisher
}

// generate returns the sequence of a seed.
func generate(seed uint64, federated, browser bool) *sequence {
	q := &sequence{federated: federated, browser: browser, random: rand.New(rand.NewPCG(seed, 0))}
	q.lacks, q.manual, q.upstream = map[string]string{}, map[string]bool{}, map[string]bool{}
	if !federated && q.oneIn(6) {
		q.hidden = "b"
	}
	for _, s := range []step{{Do: "join", Who: "a"}, {Do: "publish", Who: "a"}, {Do: "join", Who: "c"}, {Do: "publish", Who: "c"}} {
		q.add(s)
	}
	calls := strings.Fields(`join join leave publish publish publish unpublish unpublish republish mute mute subscribe subscribe subscribe
		enable allow name metadata attribute data RemoveParticipant MutePublishedTrack UpdateSubscriptions UpdatePermission
		UpdatePermission UpdateParticipant UpdateRoomMetadata SendData`)
	for len(q.steps) < 20 {
		s := step{Do: q.pick(calls), Who: q.pick(identities), On: q.oneIn(2), Text: fmt.Sprint("text", len(q.steps))}
		if s.Do == "republish" {
			q.republish(s.Who)
		} else {
			q.add(s)
		}
	}
	return q
}

func (q *sequence) oneIn(n int) bool { return q.random.IntN(n) == 0 }

func (q *sequence) pick(from []string) string {
	if len(from) == 0 {
		return ""
	}
	return from[q.random.IntN(len(from))]
}

// tracksOf returns a client's own tracks, or else all others.
func (q *sequence) tracksOf(who string, own bool) []string {
	return slices.DeleteFunc(slices.Clone(q.tracks), func(t string) bool { return (ownerOf(t) == who) != own })
}

func without(all []string, omit ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(omit, s) })
}

func (q *sequence) republish(who string) {
	if q.add(step{Do: "unpublish", Who: who}) {
		last := &q.steps[len(q.steps)-1]
		last.Hurry = true
		q.add(step{Do: "publish", Who: who, Track: last.Track})
	}
}

// add completes a step and appends it, if it is possible now.
func (q *sequence) add(s step) bool {
	if s.Do != "join" && !slices.Contains(q.present, s.Who) || !q.complete(&s) {
		return false
	}
	if q.oneIn(5) {
		s.Cut, s.Silent = q.pick(q.present), q.oneIn(2)
	} else if q.browser && s.Track != "" && q.oneIn(2) { // few seeds have to cover sync_state
		s.Cut, s.Silent = s.Who, true
	}
	breaksCall := s.Cut == s.Who && q.needsWebSocket(s)
	if breaksCall || slices.ContainsFunc(differences, func(d difference) bool { return d.noCut != nil && d.noCut(q, s) }) {
		s.Cut = ""
	}
	q.steps = append(q.steps, s)
	return true
}

// needsWebSocket reports whether a client's call may fail during its cut, with any server. After a resume, livekit-client
// sends its pending data only if the server has had an earlier packet.
func (q *sequence) needsWebSocket(s step) bool {
	isFirstData := q.browser && s.Do == "data" && !q.hasSentData(s.Who)
	return s.Do == "join" || s.Do == "publish" || isFirstData
}

// hasSentData reports whether a client has sent data since its last join.
func (q *sequence) hasSentData(who string) bool {
	for _, s := range slices.Backward(q.steps) {
		if s.Who == who && (s.Do == "data" || s.Do == "join") {
			return s.Do == "data"
		}
	}
	return false
}

func (q *sequence) complete(s *step) bool {
	switch s.Do {
	case "join":
		s.Single, s.Manual, s.Hidden = q.oneIn(2), q.oneIn(4), s.Who == q.hidden
		q.remove(s.Who)
		q.present, q.manual[s.Who] = append(q.present, s.Who), s.Manual
	case "leave", "RemoveParticipant":
		if len(q.present) < 2 {
			return false
		}
		q.remove(s.Who)
	case "publish":
		source := q.pick(sources)
		if s.Track != "" {
			source = sourceOf(s.Track)
		}
		if s.Track = fmt.Sprintf("%s-%s-%d", s.Who, source, len(q.steps)); s.Who == q.hidden || q.isForbidden(s.Track) {
			return false
		}
		q.tracks, q.upstream[s.Who] = append(q.tracks, s.Track), true
	case "unpublish", "mute", "MutePublishedTrack":
		if s.Track = q.pick(q.tracksOf(s.Who, true)); s.Do == "unpublish" {
			q.tracks = without(q.tracks, s.Track)
		}
		return s.Track != ""
	case "subscribe", "enable", "UpdateSubscriptions":
		s.Track = q.pick(q.tracksOf(s.Who, false))
		return s.Track != ""
	case "allow":
		s.To = q.pick(without(identities, s.Who))
		return !q.federated // such tracks do not cross
	case "data":
		if q.upstream[s.Who] = true; s.On {
			s.To = q.pick(without(q.present, s.Who, q.hidden))
		}
	case "UpdatePermission":
		s.Text, s.Hidden = q.pick([]string{"publish", "sources", "subscribe", "data", "metadata"}), s.Who == q.hidden
		if q.lacks[s.Who] != "" {
			s.Text = ""
		}
		q.lacks[s.Who], q.upstream[s.Who] = s.Text, true
		q.tracks = slices.DeleteFunc(q.tracks, q.isForbidden)
	}
	return true
}

func (q *sequence) isForbidden(track string) bool {
	lacks := q.lacks[ownerOf(track)]
	return lacks == "publish" || lacks == "sources" && sourceOf(track) != "microphone"
}

func (q *sequence) remove(who string) {
	q.present, q.tracks = without(q.present, who), q.tracksOf(who, false)
	delete(q.lacks, who)
	delete(q.upstream, who)
}
