package bridge

// This file serves the nodes of release 0.6.0 in a mixed cluster. It expires with that release.

// isObsoleteDoc reports whether a document is 0.6.0's copy of a part of MeetingDecisions. An edge of 0.6.0 would keep
// microphones disabled for an outdated copy.
func isObsoleteDoc(d Doc) bool {
	return d.Key == "k3k/force_mute" || d.Key == "k3k/poll" || d.Key == "k3k/timer"
}
