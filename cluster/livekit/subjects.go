package livekit

import (
	"encoding/json"
	"slices"
	"strings"

	"dragoman/bridge"
)

// attrSubjects is a token attribute. A Dragoman then appends a line to the room's metadata: this name, and a JSON array
// of the only identities that its recordings can capture, unless they can capture all.
const attrSubjects = "bridge.subjects"

// splitMetadata separates the lines of attrStream and attrSubjects from the LiveKit room's own metadata.
func (r *roster) splitMetadata() (own, subjects string, stream bridge.StreamID) {
	all, mark := r.conn.Metadata(), "\n"+attrSubjects
	if i := strings.LastIndex(all, mark); i >= 0 && isDragoman(r.conn) {
		own, stream = cutStream(all[:i])
		return own, all[i+len(mark):], stream
	}
	return all, "", 0
}

// isRemoteGuarded reports bridge.Info.IsGuarded of a Dragoman's room.
func (r *roster) isRemoteGuarded() bool {
	own, _, _ := r.splitMetadata()
	return own == streamGuarded
}

// readSubjects returns the local participants whose puppets the LiveKit room's recordings can capture.
func (r *roster) readSubjects() bridge.Subjects {
	_, list, _ := r.splitMetadata()
	var identities []string
	if json.Unmarshal([]byte(list), &identities) != nil {
		return ""
	}
	var ids []bridge.ParticipantID
	for _, identity := range identities {
		if id, ok := puppetOf(r.cluster, identity); ok {
			ids = append(ids, id)
		}
	}
	return bridge.NewSubjects(ids...)
}

// isRecorded reports whether the peering sends to a LiveKit room that is being recorded.
func (p *peering) isRecorded() bool {
	return p.roster != nil && p.access.Recording && p.server.Export != exportNone
}

// findSubjects returns the participants that the recordings of all LiveKit rooms can capture.
func (r *room) findSubjects() bridge.Subjects {
	var ids []bridge.ParticipantID
	for _, p := range r.peerings {
		if !p.isRecorded() {
			continue
		}
		if p.access.Subjects == "" && len(p.access.Absent) == 0 {
			return ""
		}
		for id := range r.people {
			if p.access.Subjects.Includes(id) && !slices.Contains(p.access.Absent, id) {
				ids = append(ids, id)
			}
		}
	}
	return bridge.NewSubjects(ids...)
}

// mirrorSubjects declares the result of findSubjects to the room. It returns false if the next pass must retry that.
func (r *room) mirrorSubjects() bool {
	subjects := r.findSubjects()
	if subjects == r.subjects {
		return true
	}
	if isRetryable(r.tryCommand(bridge.SetAttrs{Attrs: map[string]string{bridge.AttrSubjects: string(subjects)}})) {
		return false
	}
	r.subjects = subjects
	return true
}
