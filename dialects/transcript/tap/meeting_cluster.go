package tap

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
)

const (
	clockSamples = 16      // round trips per measurement; the fastest one counts
	pageSize     = 1 << 20 // bytes of entries per response
)

// Site describes the node for the transcripts of meetings. All fields are optional.
type Site struct {
	Cluster  Cluster
	Lookup   func(context.Context, bridge.RoomID) (bridge.Info, error)
	Prefixes map[string]string // the root path of each dialect
	AnyLogin bool              // the node accepts every login
	// IsScheduled reports whether a room belongs to a meeting in a calendar; may be nil.
	IsScheduled func(context.Context, bridge.RoomID) bool
}

// Cluster passes requests to Hub.Respond on other nodes.
type Cluster interface {
	OtherNodes() []bridge.NodeID
	Request(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error)
}

// SetSite must be called before the first tap starts.
func (h *Hub) SetSite(s Site) { h.site = s }

type nodeRequest struct {
	Do   string // "start", "read", "delete" or "clock"; "read" stops the log
	Room string
	From int // index of the first entry to read
}

type nodeResponse struct {
	Now     time.Duration // since Hub.epoch
	Entries []entry       `json:",omitempty"`
}

// Respond handles the request of another node's hub.
func (h *Hub) Respond(ctx context.Context, request []byte) ([]byte, error) {
	var q nodeRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	out := nodeResponse{Now: time.Since(h.epoch)}
	switch q.Do {
	case "start":
		if _, err := h.openLog(ctx, q.Room, false); err != nil {
			return nil, err
		}
	case "read":
		l := h.stopLog(q.Room)
		for i, size := max(q.From, 0), 0; l != nil && i < len(l.entries) && size < pageSize; i++ {
			out.Entries, size = append(out.Entries, l.entries[i]), size+l.entries[i].size()
		}
	case "delete":
		h.takeLog(q.Room)
	}
	return json.Marshal(out)
}

func (h *Hub) request(ctx context.Context, node bridge.NodeID, q nodeRequest) (out nodeResponse, err error) {
	data, err := json.Marshal(q)
	if err == nil {
		data, err = h.site.Cluster.Request(ctx, node, data)
	}
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	return out, err
}

// requestEach runs a function for all nodes concurrently. It returns the results, and a warning for each error.
func requestEach[T any](nodes []bridge.NodeID, f func(bridge.NodeID) (T, error)) (results map[bridge.NodeID]T, warnings []string) {
	values, errs := make([]T, len(nodes)), make([]error, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { values[i], errs[i] = f(node) })
	}
	all.Wait()
	results = map[bridge.NodeID]T{}
	for i, node := range nodes {
		if errs[i] == nil {
			results[node] = values[i]
			continue
		}
		warnings = append(warnings, fmt.Sprintf("the clients of node %s are not recorded: %s", node, bridge.MessageOf(errs[i])))
	}
	return results, warnings
}

// clockOffset relates the monotonic clocks of two nodes, so that their wall clocks do not matter.
type clockOffset struct {
	remote, local time.Duration // the same instant
	roundTrip     time.Duration // twice the maximum error
}

func (h *Hub) measureClock(ctx context.Context, node bridge.NodeID) (clockOffset, error) {
	best := clockOffset{roundTrip: math.MaxInt64}
	for range clockSamples {
		sent := time.Since(h.epoch)
		out, err := h.request(ctx, node, nodeRequest{Do: "clock"})
		if err != nil {
			return best, err
		}
		if trip := time.Since(h.epoch) - sent; trip < best.roundTrip {
			best = clockOffset{out.Now, sent + trip/2, trip}
		}
	}
	return best, nil
}

// startMeeting starts the logs of a room on this node and on others.
func (h *Hub) startMeeting(ctx context.Context, room string, others []bridge.NodeID) admin.TapResult {
	l, err := h.openLog(ctx, room, true)
	if err != nil {
		return admin.TapResult{Warnings: []string{"the meeting is not recorded as a whole: " + bridge.MessageOf(err)}}
	}
	clocks, warnings := requestEach(others, func(node bridge.NodeID) (clockOffset, error) {
		if _, err := h.request(ctx, node, nodeRequest{Do: "start", Room: room}); err != nil {
			return clockOffset{}, err
		}
		return h.measureClock(ctx, node)
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	if l.clocks == nil && h.meetings[room] == l {
		l.clocks = clocks
	}
	return admin.TapResult{Warnings: warnings}
}

// nodeLog is the log of a node, with the times of the node that merges it.
type nodeLog struct {
	entries []entry
	margin  time.Duration // bounds the error of the times
}

// fetchLog takes the log from another node. first is zero if its clock was not measured at the start.
func (h *Hub) fetchLog(ctx context.Context, node bridge.NodeID, room string, first clockOffset) (l nodeLog, _ error) {
	for more := true; more; {
		page, err := h.request(ctx, node, nodeRequest{Do: "read", Room: room, From: len(l.entries)})
		if err != nil {
			return l, err
		}
		l.entries, more = append(l.entries, page.Entries...), len(page.Entries) > 0
	}
	_, _ = h.request(ctx, node, nodeRequest{Do: "delete", Room: room}) // the log expires anyway
	last, err := h.measureClock(ctx, node)
	rate := 1.0
	if first != (clockOffset{}) && last.remote > first.remote { // clocks drift by up to 0.2 s in an hour
		rate = float64(last.local-first.local) / float64(last.remote-first.remote)
	}
	for i := range l.entries {
		l.entries[i].At = last.local + time.Duration(rate*float64(l.entries[i].At-last.remote))
	}
	l.margin = max(first.roundTrip, last.roundTrip)
	return l, err
}

// mergeLogs orders the entries of all nodes. A server's frames are delayed by the error of the clocks, so that they
// follow their causes on other nodes. Each node's own order stays.
func mergeLogs(logs []nodeLog) (all []entry) {
	byTime := func(a, b entry) int { return cmp.Compare(a.At, b.At) }
	var margin time.Duration
	for _, l := range logs {
		margin = max(margin, l.margin)
	}
	for node, l := range logs {
		slices.SortStableFunc(l.entries, byTime)
		next := time.Duration(math.MaxInt64)
		for i := range slices.Backward(l.entries) {
			e := &l.entries[i]
			if !e.isClientAction() {
				e.At = min(e.At+margin, next)
			}
			e.node, next = node, e.At
		}
		all = append(all, l.entries...)
	}
	slices.SortStableFunc(all, byTime)
	return all
}

func (e *entry) isClientAction() bool {
	if e.Media != nil {
		return !e.Out && slices.Contains([]mediaFact{message, hungUp, silent, arriving}, e.Media.Fact)
	}
	return !e.Out && e.Person == nil && e.Join == nil && e.Room == nil
}

// finishMeeting stops the logs of a room, and writes the transcript.
func (h *Hub) finishMeeting(ctx context.Context, q admin.TapRequest, others []bridge.NodeID) (admin.TapResult, error) {
	end := time.Since(h.epoch) // the nodes stop one after another
	own := cmp.Or(h.takeLog(q.Room), &meetingLog{})
	fetched, warnings := requestEach(others, func(node bridge.NodeID) (nodeLog, error) { return h.fetchLog(ctx, node, q.Room, own.clocks[node]) })
	logs := slices.AppendSeq([]nodeLog{{entries: slices.Clone(own.entries)}}, maps.Values(fetched))
	for i := range logs {
		logs[i].entries = slices.DeleteFunc(logs[i].entries, func(e entry) bool { return e.At > end })
	}
	entries, result := mergeLogs(logs), admin.TapResult{Warnings: warnings}
	if !isMixed(entries) && (!q.Meeting || !slices.ContainsFunc(entries, func(e entry) bool { return e.Frame != nil })) {
		return result, nil
	}
	script, notes, err := h.transcribe(q, entries, end)
	if err != nil {
		return result, err
	}
	result.Warnings = append(result.Warnings, notes...)
	result.Meeting, err = h.folder.save(q.Room, script)
	if errors.Is(err, errFileSize) {
		result.Warnings, err = append(result.Warnings, "the transcript ends early: "+err.Error()), nil
	}
	return result, err
}

// closeMeetings writes this node's part of the meetings whose taps it has started, and deletes the other logs.
func (h *Hub) closeMeetings() {
	h.mu.Lock()
	logs := maps.Clone(h.meetings)
	h.mu.Unlock()
	for room, l := range logs {
		if l.expiry != nil {
			h.takeLog(room)
		} else if _, err := h.finishMeeting(context.Background(), admin.TapRequest{Selection: l.tap.of}, nil); err != nil {
			h.cfg.Log.Warn("could not write the transcript of a meeting", "room", room, "err", err)
		}
	}
}

// save writes the transcript of a meeting, and returns the name of its file.
func (fd *folder) save(room string, script *transcript.Script) (string, error) {
	if err := fd.prepare(); err != nil {
		return "", err
	}
	f, err := fd.create(transcript.Meeting, room)
	if err != nil {
		return "", err
	}
	if err := errors.Join(script.Write(f), f.Close()); err != nil {
		return f.name, dirError(err)
	}
	return f.name, nil
}
