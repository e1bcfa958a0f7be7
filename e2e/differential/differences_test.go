package differential

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// difference is an intended difference from a LiveKit server, and the way in which the test allows for it.
type difference struct {
	row    string                             // of the wire reference's table
	noCut  func(q *sequence, s step) bool     // the step is played without its cut; may be nil
	ignore func(q *sequence, key string) bool // the fact is not compared; may be nil
}

var differences = []difference{
	{
		row: "a mute, a withdrawn track, or the undoing of a track preference is lost with the WebSocket | forgets it, or makes the client reconnect | applies it at the resume",
		noCut: func(q *sequence, s step) bool {
			withdraws := s.Do == "UpdatePermission" && (s.Text == "publish" || s.Text == "sources")
			restores := s.Do == "enable" && s.On || s.Do == "subscribe" && q.browser && s.On != q.manual[s.Who]
			wasMuted := slices.ContainsFunc(q.steps, func(o step) bool { return o.Do == "MutePublishedTrack" && o.Track == s.Track })
			return s.Cut == s.Who && (s.Do == "MutePublishedTrack" || s.Do == "mute" && wasMuted || withdraws || restores)
		},
	},
	{ // see line.inspectRequest
		row: "the Go SDK resumes | subscribes it to the tracks of which it has had a packet | keeps its subscriptions",
	},
	{
		row: "a client disables a track and later subscribes to it again | may have forgotten the setting | keeps the track disabled",
		ignore: func(q *sequence, key string) bool {
			disabled := false
			return slices.ContainsFunc(q.steps, func(s step) bool {
				same := key == "client "+s.Who+" receives "+s.Track
				disabled = disabled || same && s.Do == "enable" && !s.On
				return same && disabled && s.Do != "enable" && s.On
			})
		},
	},
	{
		row: "`num_publishers` | also counts former publishers and senders of data | counts participants that have a track",
		ignore: func(q *sequence, key string) bool {
			idle := slices.ContainsFunc(q.present, func(who string) bool { return q.upstream[who] && len(q.tracksOf(who, true)) == 0 })
			return idle && strings.HasSuffix(key, "counts publishers")
		},
	},
	{
		row: "a hidden participant | is in webhooks and in the other clients' `num_participants` | is counted and listed only by RoomService",
		ignore: func(q *sequence, key string) bool {
			counted := strings.HasPrefix(key, "client") && strings.HasSuffix(key, "counts participants")
			return q.hidden != "" && (counted || strings.HasPrefix(key, "webhook for "+q.hidden))
		},
	},
	{
		row: "a federated room | | [has its own](../../docs/federation.md#what-crosses) identities, sids, permissions and counts on each side",
		ignore: func(q *sequence, key string) bool {
			return q.federated && (strings.Contains(key, " counts ") || strings.HasSuffix(key, "far permission"))
		},
	},
}

func TestManualListsTheDifferences(t *testing.T) {
	manual, err := os.ReadFile("../../dialects/livekit/PROTOCOL.md")
	if err != nil {
		t.Fatal(err)
	}
	table := "|---|---|---|\n"
	for _, d := range differences {
		table += "| " + d.row + " |\n"
	}
	if !strings.Contains(string(manual), table+"\n") {
		t.Errorf("dialects/livekit/PROTOCOL.md lacks this table:\n%s", table)
	}
}
