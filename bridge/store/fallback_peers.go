package store

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
)

// Peer is another node of the cluster.
type Peer struct {
	ID      bridge.NodeID
	Address string // for FallbackConfig.Stopped
}

// peerRequest is the request between nodes.
type peerRequest struct {
	recordKey
	Value []byte `json:"value,omitempty"` // for kindRevoke
}

// sharedRecord is an element of the response to kindShare.
type sharedRecord struct {
	recordKey
	Value json.RawMessage `json:"value,omitempty"`
}

// Respond responds to another node's request.
func (f *Fallback) Respond(request []byte) ([]byte, error) {
	var q peerRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	if q.Kind == kindRevoke {
		f.addRevocation(q.ID, q.Value)
	}
	r, err := f.findLocal(q.recordKey)
	if err != nil {
		return nil, err
	}
	return json.Marshal(r)
}

// requestPeers returns the responses of the nodes that respond in time.
func (f *Fallback) requestPeers(ctx context.Context, q peerRequest) map[Peer]copiedRecord {
	request, _ := json.Marshal(q)                                               // strings and bytes
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), peerTimeout) // the database may have used up the deadline
	defer cancel()
	responses := map[Peer]copiedRecord{}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, p := range f.cfg.Peers() {
		requests.Go(func() {
			var r copiedRecord
			if data, err := f.cfg.Request(ctx, p.ID, request); err != nil || json.Unmarshal(data, &r) != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			responses[p] = r
		})
	}
	requests.Wait()
	return responses
}

// findInCluster returns the best response of all nodes, and whether enough of them have responded.
func (f *Fallback) findInCluster(ctx context.Context, key recordKey) (best copiedRecord, confirmed bool) {
	best, err := f.findLocal(key)
	responses := f.requestPeers(ctx, peerRequest{recordKey: key})
	return bestOf(best, responses), err == nil && f.isMajority(ctx, responses)
}

func bestOf(best copiedRecord, responses map[Peer]copiedRecord) copiedRecord {
	for _, r := range responses {
		if r.supersedes(best) {
			best = r
		}
	}
	return best
}

// isMajority reports whether this node and the responding ones outnumber the others that may be running. Those include
// the nodes that have disappeared since the last copy.
func (f *Fallback) isMajority(ctx context.Context, responses map[Peer]copiedRecord) bool {
	f.mu.Lock()
	former := f.copied.peers
	f.mu.Unlock()
	silent := map[Peer]bool{}
	for _, p := range slices.Concat(former, f.cfg.Peers()) {
		if _, responded := responses[p]; !responded {
			silent[p] = true
		}
	}
	for p := range silent {
		if len(silent) > len(responses) && f.cfg.Stopped(context.WithoutCancel(ctx), p) {
			delete(silent, p)
		}
	}
	return len(silent) <= len(responses)
}

// addRevocation adds a revocation that the database has stored to this node's copy.
func (f *Fallback) addRevocation(hash string, value []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.written) < maxCopiedTickets { // Refresh empties it, unless this node has lost the database
		f.written[hash] = timedValue{slices.Clone(value), time.Now()}
	}
}

// shareRoom returns the copied records of a room.
func (c *accessCopy) shareRoom(room bridge.RoomID) (all []sharedRecord, err error) {
	for key, r := range c.records {
		if r.room != room {
			continue
		}
		shared := sharedRecord{recordKey: key}
		if r.value != nil {
			if shared.Value, err = json.Marshal(r.value); err != nil {
				return nil, err
			}
		}
		all = append(all, shared)
	}
	return all, nil
}

// copyFromPeers copies the records of the rooms that have come to this node during an outage, so that they outlast the
// nodes that had the rooms before. It requires f.refreshing.
func (f *Fallback) copyFromPeers(ctx context.Context) {
	next := f.copied
	next.records = map[recordKey]ownedRecord{}
	for _, room := range f.copied.withoutCopied(f.cfg.Rooms()) {
		if ctx.Err() != nil {
			return
		}
		r := bestOf(copiedRecord{}, f.requestPeers(ctx, peerRequest{recordKey: recordKey{kindShare, string(room)}}))
		var all []sharedRecord
		if json.Unmarshal(r.Value, &all) != nil { // no node has a copy
			continue
		}
		for _, shared := range all {
			record := ownedRecord{room: room}
			if shared.Value != nil {
				record.value = shared.Value
			}
			next.records[shared.recordKey] = record
		}
	}
	if len(next.records) > 0 {
		maps.Copy(next.records, f.copied.records)
		f.installCopy(next, time.Time{})
	}
}
