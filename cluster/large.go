package cluster

import (
	"context"
	"slices"
	"sync"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

const (
	// partBytes is the size of the parts of a message that exceeds link.MaxMessage.
	partBytes = 4 << 20
	// maxParts fits the state and the claims of a full room in which all participants have the largest attributes.
	maxParts = 2*bridge.DefaultMax*((bridge.MaxMetadata+bridge.MaxAttrs)>>10)/(partBytes>>10) + link.MaxMessage/partBytes
)

var partCodec = sync.OnceValue(link.NewCodec)

// sendLarge sends a message that may contain a room's participants, whose metadata can exceed link.MaxMessage. Such a
// message is sent as link.Tunneled parts, whose Number counts down to 0.
func sendLarge(s *link.Stream, e *link.Envelope) error {
	if attrBytes(e.Body) < link.MaxMessage/8 {
		return s.Send(e)
	}
	data, err := partCodec().Encode(e)
	if err != nil || len(data) <= link.MaxMessage {
		return s.Send(e)
	}
	parts := slices.Collect(slices.Chunk(data, partBytes))
	for i, part := range parts {
		if err := s.Send(&link.Envelope{Number: uint64(len(parts) - 1 - i), Body: link.Tunneled{Data: part}}); err != nil {
			return err
		}
	}
	return nil
}

// receiveLarge is the counterpart of sendLarge.
func receiveLarge(s *link.Stream) (*link.Envelope, error) {
	e, err := s.Recv()
	if err != nil {
		return e, err
	}
	return joinParts(s, e)
}

// joinParts returns the message of which e is the first part, or else e.
func joinParts(s *link.Stream, e *link.Envelope) (_ *link.Envelope, err error) {
	part, ok := e.Body.(link.Tunneled)
	if !ok {
		return e, nil
	}
	if e.Number >= maxParts {
		return nil, bridge.Errorf(bridge.TooMany, "cannot receive the room's state: it has more than %d parts", maxParts)
	}
	parts := [][]byte{part.Data}
	for range e.Number {
		if e, err = s.Recv(); err != nil {
			return nil, err
		}
		part, _ = e.Body.(link.Tunneled) // otherwise decoding fails
		parts = append(parts, part.Data)
	}
	return partCodec().Decode(slices.Concat(parts...))
}

// requestLarge is request for sendLarge, another node and a response without a body.
func (h *Host) requestLarge(ctx context.Context, node bridge.NodeID, body any) error {
	s, err := h.mesh.Open(ctx, node)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := sendLarge(s, &link.Envelope{Body: body}); err != nil {
		return err
	}
	response, err := s.Recv()
	if err != nil {
		return err
	}
	return response.Err
}

// attrBytes returns the size of the attributes of the participants that a message lists.
func attrBytes(body any) (n int) {
	switch b := body.(type) {
	case link.Attach:
		for _, c := range b.Claims {
			n += participantBytes(c.Member.Participant)
		}
		return n + stateBytes(b.Was)
	case link.Attached:
		return stateBytes(b.State)
	case link.Adopt:
		return stateBytes(&b.Was)
	case link.Seated:
		return snapshotBytes(b.At)
	case bridge.Entered:
		return snapshotBytes(b.At)
	}
	return 0
}

func stateBytes(s *bridge.State) (n int) {
	if s != nil {
		for _, m := range s.Members {
			n += participantBytes(m.Participant)
		}
	}
	return n
}

func snapshotBytes(s bridge.Snapshot) int {
	return participantBytes(s.Participants...) + participantBytes(s.Elsewhere...) + participantBytes(s.Knocking...) + participantBytes(s.Hidden...)
}

func participantBytes(all ...bridge.Participant) (n int) {
	for i := range all {
		for key, value := range all[i].Attrs {
			n += len(key) + len(value)
		}
	}
	return n
}
