//go:build long && !race

package cluster

import "testing"

// TestPreviousReleaseEarlyObjection objects through the node that does not run the room, and hands the room over.
func TestPreviousReleaseEarlyObjection(t *testing.T) {
	t.Parallel()
	forEachOwner(t, func(r *moderatedRoom, owner, other *node, chairs []*k3kClient) {
		const objects = `"consents_recording":false`
		chairs[1].act("chat", "send_message", map[string]any{"scope": "global", "content": "/Consent nein."})
		chairs[1].await("message_sent", "will leave you out")
		chairs[0].await("update", objects)
		r.handOver(owner)
		r.join(other, employee, "join_success").await("join_success", objects)
	})
}
