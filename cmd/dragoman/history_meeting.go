package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge/history"
)

var causeDescriptions = map[history.Cause]string{
	history.CauseUplink:     "uplink (the network from the participant)",
	history.CauseDownlink:   "downlink (the network to the participant)",
	history.CauseBlockedUDP: "blocked UDP (a firewall)",
	history.CauseRelay:      "relay (the network between servers)",
	history.CauseNode:       "node (its load or its network)",

	history.CauseNotHeard:       "was not heard",
	history.CauseNotHearing:     "did not hear others",
	history.CauseNoAudio:        "no audio in either direction",
	history.CauseNeverConnected: "media did not connect",
}

func formatClock(t time.Time) string { return t.Local().Format(time.TimeOnly) }

func writeHistoryMeeting(t *table, m history.Meeting) {
	until := m.Until.Local().Format(time.DateTime)
	if m.Running {
		until = "now"
	}
	t.row(fmt.Sprintf("Meeting in %s from %s until %s", cmp.Or(m.RoomTitle, string(m.Room)), m.Started.Local().Format(time.DateTime+" MST"), until))
	if m.Truncated {
		t.row(fmt.Sprintf("This is only a part of the meeting, with at most %d sessions.", history.MaxRecords))
	}
	t.row()
	t.row("NAME", "USER", "JOINED", "UNTIL", "END", "RECONNECTS", "LIKELY CAUSE")
	for _, p := range m.Participants {
		cause := cmp.Or(causeDescriptions[p.Cause], string(p.Cause))
		if seconds := p.Impaired[p.Cause]; seconds > 0 {
			cause += " for " + (time.Duration(seconds) * time.Second).String()
		}
		t.row(listNames(p.Records), cmp.Or(string(p.User), "-"), formatClock(p.Joined), formatClock(p.Until),
			cmp.Or(string(p.End), "running"), fmt.Sprint(p.Reconnects), cause)
	}
	for _, p := range m.Participants {
		for _, r := range p.Records {
			t.row()
			t.row(fmt.Sprintf("%s: dialect %s, node %s, transport %s, client %s",
				cmp.Or(r.Name, "-"), r.Dialect, cmp.Or(string(r.Node), "-"), r.Transport, cmp.Or(r.Client, "unknown")))
			writeHistoryTimeline(t, r)
		}
	}
}

// listNames returns the distinct names in the sessions of one participant.
func listNames(records []history.Record) string {
	var names []string
	for _, r := range records {
		if name := shortenCell(r.Name); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// writeHistoryTimeline writes one row for each run of samples with the same cause.
func writeHistoryTimeline(t *table, r history.Record) {
	samples := r.Series.Samples
	if len(samples) > 0 {
		t.row("  FROM", "KBIT/S UP/DOWN", "LOSS UP/DOWN/RELAY", "RTT", "PAUSED VIDEO", "LOAD", "CAUSE")
	}
	for from, to := 0, 0; from < len(samples); from = to {
		for to < len(samples) && samples[to].Cause == samples[from].Cause {
			to++
		}
		s, roundTrip := mergeSamples(samples[from:to]), "-"
		if s.RoundTrip > 0 {
			roundTrip = fmt.Sprintf("%d ms", s.RoundTrip)
		}
		t.row("  "+formatClock(r.Joined.Add(time.Duration(from*r.Series.Step)*time.Second)), fmt.Sprintf("%d/%d", s.UpKbps, s.DownKbps),
			fmt.Sprintf("%d/%d/%d %%", s.UpLoss, s.DownLoss, s.RelayLoss), roundTrip, fmt.Sprint(s.PausedVideo), fmt.Sprintf("%d %%", s.Load),
			cmp.Or(string(samples[from].Cause), "-"))
	}
	t.row("  "+formatClock(r.Until), cmp.Or(string(r.End), "running"))
}

// mergeSamples returns the mean bitrates, and the worst of the other values.
func mergeSamples(samples []history.Sample) (m history.Sample) {
	for _, s := range samples {
		m.UpKbps, m.DownKbps = m.UpKbps+s.UpKbps, m.DownKbps+s.DownKbps
		m.UpLoss, m.DownLoss, m.RelayLoss = max(m.UpLoss, s.UpLoss), max(m.DownLoss, s.DownLoss), max(m.RelayLoss, s.RelayLoss)
		m.RoundTrip, m.PausedVideo, m.Load = max(m.RoundTrip, s.RoundTrip), max(m.PausedVideo, s.PausedVideo), max(m.Load, s.Load)
	}
	m.UpKbps, m.DownKbps = m.UpKbps/uint32(len(samples)), m.DownKbps/uint32(len(samples))
	return m
}
