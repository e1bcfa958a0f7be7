package k3k

import (
	"encoding/json"
	"slices"
	"time"
	"unique"

	"dragoman/dialects"
)

// personKey holds all that the encoding of a person depends on; see bridge.Session.EncodeOnce.
type personKey struct {
	message, ownGroups string
	who                unique.Handle[participant]
	hand, left         int64
	camera, screen     mediaState
}

func (ms *membership) keyOf(message string, m *member) personKey {
	id := m.info().ID
	k := personKey{message: message, who: m.interned, hand: m.hand}
	k.camera, k.screen = ms.announced.Value(sessionKey{id, camera}), ms.announced.Value(sessionKey{id, screen})
	if m.info().Groups != "" {
		k.ownGroups = ms.me.info().Groups
	}
	return k
}

// sendPerson sends a message about a participant. Clients with the same view of the participant share its encoding.
func (ms *membership) sendPerson(message string, m *member, build func(*member) person) error {
	payload, err := ms.session.EncodeOnce(ms.keyOf(message, m), func() ([]byte, error) { return payloadOf(message, build(m)) })
	if err != nil {
		return err
	}
	return ms.handler.write(nsControl, time.Now(), payload)
}

// encodeJoinSuccess appends the shared encodings of the participants, which are the last field. In a large room, they
// are most of a join's work.
func (ms *membership) encodeJoinSuccess(j joinSuccess) (json.RawMessage, error) {
	const end = "]}"
	people := j.Participants
	j.Participants = []person{}
	payload, err := payloadOf("join_success", j)
	if err != nil {
		return nil, err
	}
	payload = payload[:len(payload)-len(end)]
	for i := range people {
		data, err := ms.session.EncodeOnce(people[i].key, func() ([]byte, error) { return dialects.EncodeJSON(&people[i]) })
		if err != nil {
			return nil, err
		}
		if i == 0 {
			payload = slices.Grow(payload, len(people)*len(data)*5/4)
		} else {
			payload = append(payload, ',')
		}
		payload = append(payload, data...)
	}
	return append(payload, end...), nil
}
