package livekit

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

const (
	topicGetBlob = Name + "/get-blob" // a blobMessage to the blob's owner
	topicBlob    = Name + "/blob"     // the owner's response

	maxBlobKey      = 256 // bytes
	maxBlobRequests = 64  // unanswered requests of one client
	blobTime        = 5 * time.Second
)

// blobs holds a client's data blobs, such as the schemas of its data tracks. Other sessions request them through the
// room, so they end with the session and are never broadcast.
type blobs struct {
	contents map[string][]byte // by blobKey
	size     int               // of keys and contents, in bytes
	pending  map[uint64]blobRequest
	lastID   uint64
}

// blobRequest is a request that waits for the blob's owner.
type blobRequest struct {
	*livekit.GetDataBlobRequest
	cancel func() // cancels the timeout
}

type blobMessage struct {
	ID       uint64
	ReplyTo  bridge.ParticipantID
	Key      string
	Contents []byte // in a response; empty if there is no such blob
}

// blobKey returns a key as text, or "" if it is invalid.
func blobKey(k *livekit.DataBlobKey) string {
	id := k.GetSchemaId()
	if k.GetKey() == nil || len(k.GetGeneric()) > maxBlobKey || !isValidSchema(id) {
		return ""
	}
	return fmt.Sprintf("%q%q%q%d", k.GetGeneric(), id.GetName(), id.GetEncoding().GetCustom(), id.GetEncoding().GetWellKnown())
}

func (h *connHandler) refuseBlob(id uint32, reason livekit.RequestResponse_Reason, message string) error {
	return h.refuse(&livekit.RequestResponse{RequestId: id, Reason: reason, Message: message})
}

func (ms *membership) onStoreBlob(_ context.Context, q *livekit.StoreDataBlobRequest) error {
	b, limit := &ms.blobs, int(ms.handler.server.cfg.MaxDataBlobBytes)
	id, key, contents := q.GetRequestId(), blobKey(q.GetBlob().GetKey()), q.GetBlob().GetContents()
	size := b.size + len(contents) - len(b.contents[key])
	if b.contents[key] == nil {
		size += len(key)
	}
	switch {
	case limit == 0:
		return ms.handler.refuseBlob(id, livekit.RequestResponse_NOT_ALLOWED, "data blobs are disabled (dialects.livekit.max_data_blob_bytes)")
	case !ms.maySendData():
		return ms.handler.refuseBlob(id, livekit.RequestResponse_NOT_ALLOWED, "you are not allowed to publish data")
	case key == "" || len(contents) == 0:
		return ms.handler.refuseBlob(id, livekit.RequestResponse_INVALID_REQUEST, "the data blob is empty, or its key is missing or too long")
	case size > limit:
		return ms.handler.refuseBlob(id, livekit.RequestResponse_LIMIT_EXCEEDED, fmt.Sprintf("the data blobs exceed %d bytes (dialects.livekit.max_data_blob_bytes)", limit))
	case b.contents == nil:
		b.contents = map[string][]byte{}
	}
	b.contents[key], b.size = contents, size
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_StoreDataBlobResponse{
		StoreDataBlobResponse: &livekit.StoreDataBlobResponse{RequestId: id, Key: q.GetBlob().GetKey()},
	}})
}

func (ms *membership) onGetBlob(ctx context.Context, q *livekit.GetDataBlobRequest) error {
	b, id, key, owner := &ms.blobs, q.GetRequestId(), blobKey(q.GetKey()), ms.byIdentity(q.GetParticipantIdentity())
	isClient := owner != nil && !owner.view().caller && api.IsValidIdentity(owner.view().identity)
	switch {
	case key == "":
		return ms.handler.refuseBlob(id, livekit.RequestResponse_INVALID_REQUEST, "the data blob's key is missing or too long")
	case owner == ms.me:
		return ms.handler.sendBlob(q, b.contents[key])
	case ms.isCompanion() || !isClient || !owner.view().can.Has(bridge.SendingData):
		return ms.handler.sendBlob(q, nil)
	case len(b.pending) >= maxBlobRequests:
		return ms.handler.refuseBlob(id, livekit.RequestResponse_LIMIT_EXCEEDED, fmt.Sprintf("%d requests for data blobs are unanswered", maxBlobRequests))
	case b.pending == nil:
		b.pending = map[uint64]blobRequest{}
	}
	b.lastID++
	m := blobMessage{ID: b.lastID, ReplyTo: ms.self.ID, Key: key}
	err := ms.session.Do(ctx, m.command(owner.view().id, topicGetBlob))
	if bridge.CodeOf(err) == bridge.Forbidden { // reading does not require the permission to send data
		err = bridge.RunCommands(ctx, ms.handler.server.env.Host, ms.session.Room(), Name, m.command(owner.view().id, topicGetBlob))
	}
	if err != nil {
		return ms.handler.refuseBlob(id, api.ReasonOf(err), bridge.MessageOf(err))
	}
	b.pending[m.ID] = blobRequest{q, ms.handler.conn.After(blobTime, func(context.Context) error {
		delete(b.pending, m.ID)
		return ms.handler.refuseBlob(id, livekit.RequestResponse_UNCLASSIFIED_ERROR, "the owner of the data blob is not reachable; try again")
	})}
	return nil
}

func (m blobMessage) command(to bridge.ParticipantID, topic string) bridge.Send {
	data, _ := json.Marshal(m) // encoding strings and ids cannot fail
	return bridge.Send{To: to, Topic: topic, Data: data}
}

func (ms *membership) onBlobMessage(ctx context.Context, e bridge.Data) error {
	var m blobMessage
	if json.Unmarshal(e.Data, &m) != nil || m.ReplyTo.IsZero() {
		return nil
	}
	if e.Topic == topicGetBlob {
		m.Contents = ms.blobs.contents[m.Key]
		_ = ms.session.Do(ctx, m.command(m.ReplyTo, topicBlob)) // on failure, the request times out
		return nil
	}
	q, ok := ms.blobs.pending[m.ID]
	if !ok {
		return nil
	}
	q.cancel()
	delete(ms.blobs.pending, m.ID)
	return ms.handler.sendBlob(q.GetDataBlobRequest, m.Contents)
}

func (h *connHandler) sendBlob(q *livekit.GetDataBlobRequest, contents []byte) error {
	if len(contents) == 0 {
		return h.refuseBlob(q.GetRequestId(), livekit.RequestResponse_NOT_FOUND, "unknown participant or data blob")
	}
	return h.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_GetDataBlobResponse{
		GetDataBlobResponse: &livekit.GetDataBlobResponse{RequestId: q.GetRequestId(), Blob: &livekit.DataBlob{Key: q.GetKey(), Contents: contents}},
	}})
}
