package recorder

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/output"
)

// joinTimeout is how long JoinStream retries while the room's stream starts, ends or moves.
const joinTimeout = 8 * time.Second

// streamChange is a recording.Change in the form in which nodes send it.
type streamChange struct {
	Add                   []openOutput
	Remove, Pause, Resume []string
	RemoveURLs            []string
	Layout                recording.Layout
	Joins                 bool // see findDuplicate
}

var errNoStream = bridge.Errorf(bridge.BadRequest, "the recording is not a stream")

// JoinStream implements recording.Streamer. The store's unique key decides which of several concurrent calls starts the stream.
func (s *Service) JoinStream(ctx context.Context, req recording.Request) (recording.Recording, error) {
	if req.Key = recording.SharedStream; !req.IsStream() {
		return recording.Recording{}, bridge.Errorf(bridge.BadRequest, "the request has no output")
	}
	for end := time.Now().Add(joinTimeout); ; {
		r, isTransient, err := s.joinOrStart(ctx, req)
		if !isTransient {
			return r, err
		}
		if time.Now().After(end) || !bridge.Sleep(ctx, batchInterval) {
			return recording.Recording{}, errTimeout
		}
	}
}

func (s *Service) joinOrStart(ctx context.Context, req recording.Request) (r recording.Recording, isTransient bool, err error) {
	running, _, err := s.cfg.Store.List(ctx, recording.Filter{Room: req.Room, Key: req.Key})
	switch {
	case err != nil:
		return r, false, err
	case len(running) == 0:
		r, err = s.Start(ctx, req)
		return r, errors.Is(err, errRunning), err
	case req.WithFile && !running[0].WithFile:
		return r, false, bridge.Errorf(bridge.Exists, "the room's stream is already running without a file: start a separate recording")
	}
	r, err = s.changeStream(ctx, running[0].ID, streamChange{Add: revealOutputs(req.Outputs), Joins: true})
	code := bridge.CodeOf(err) // NotFound: the start has failed
	return r, code == bridge.Closed || code == bridge.NotFound || err != nil && bridge.MessageOf(err) == errMoved.Msg, err
}

// ChangeStream implements recording.Streamer.
func (s *Service) ChangeStream(ctx context.Context, id bridge.UUID, c recording.Change) (recording.Recording, error) {
	change := streamChange{Add: revealOutputs(c.Add), Remove: c.Remove, Pause: c.Pause, Resume: c.Resume, Layout: c.Layout}
	for _, url := range c.RemoveURLs {
		change.RemoveURLs = append(change.RemoveURLs, string(url))
	}
	return s.changeStream(ctx, id, change)
}

func (s *Service) changeStream(ctx context.Context, id bridge.UUID, c streamChange) (recording.Recording, error) {
	local := func(j *job) (recording.Recording, error) { return j.changeStream(ctx, c) }
	return s.reachHolder(ctx, id, local, func(e recording.Entry) (r recording.Recording, err error) {
		switch {
		case !e.IsStream():
			return r, errNoStream
		case s.cfg.Cluster == nil || e.NodeName == s.cfg.NodeName:
			return s.changeLocal(ctx, id, c)
		}
		response, err := s.cfg.Cluster.Request(ctx, e.Node, nodeRequest{ID: id, Change: &c}.encode())
		if err == nil && json.Unmarshal(response, &r) != nil {
			err = errMoved
		}
		return r, err
	})
}

func (s *Service) changeLocal(ctx context.Context, id bridge.UUID, c streamChange) (recording.Recording, error) {
	if j := s.findJob(id); j != nil {
		return j.changeStream(ctx, c)
	}
	return recording.Recording{}, errMoved
}

func (j *job) changeStream(ctx context.Context, c streamChange) (recording.Recording, error) {
	return j.runControl(ctx, func() (recording.Recording, error) {
		if j.stream == nil {
			return recording.Recording{}, errNoStream
		}
		select {
		case <-j.stream.released:
		case <-j.closed:
			return j.current().Recording, errEnded
		case <-ctx.Done():
			return recording.Recording{}, errTimeout
		}
		if err := j.stream.change(ctx, c); err != nil {
			return recording.Recording{}, err
		}
		_ = j.save(j.stream.copyTo) // the stream has obeyed, and flush repeats it
		if !j.stream.req.WithFile && !slices.ContainsFunc(j.stream.listOutputs(), isOutputRunning) {
			return j.awaitEnd(ctx)
		}
		return j.current().Recording, nil
	})
}

// change validates a change, and then applies it. It needs job.controls.
func (st *stream) change(ctx context.Context, c streamChange) error {
	if err := st.checkLayout(c.Layout); err != nil {
		return err
	}
	remaining := st.listOutputs()
	removed, err := findRemoved(remaining, c)
	if err != nil {
		return err
	}
	wasIdle := !slices.ContainsFunc(remaining, isOutputRunning)
	for i, o := range remaining {
		if slices.Contains(removed, o.ID) {
			remaining[i] = endOutput(o, "")
		}
	}
	if err := checkPausable(remaining, slices.Concat(c.Pause, c.Resume)); err != nil {
		return err
	}
	added, err := st.prepareOutputs(ctx, remaining, c)
	if err == nil && wasIdle && len(added) > 0 {
		err = st.checkCapacity()
	}
	if err != nil {
		return err
	}
	closing, err := st.replaceFeeds(ctx, added, removed, c.Layout)
	if err != nil {
		return err
	}
	st.controlRTMP(c.Pause, (*output.RTMP).Pause)
	st.controlRTMP(c.Resume, (*output.RTMP).Resume)
	awaitFeeds(closing)
	return nil
}

func (st *stream) checkLayout(layout recording.Layout) error {
	if layout != "" && st.req.Scope != recording.Room {
		return bridge.Errorf(bridge.BadRequest, "only the stream of a whole room has a layout")
	}
	return checkFields(recording.Request{Scope: recording.Room, Layout: layout})
}

var errNoOutput = bridge.Errorf(bridge.NotFound, "the stream has no such output")

// findRemoved returns the IDs of the outputs that a change removes. They may have ended already.
func findRemoved(outputs []recording.Output, c streamChange) (ids []string, err error) {
	for _, id := range c.Remove {
		if !slices.ContainsFunc(outputs, func(o recording.Output) bool { return o.ID == id }) {
			return nil, errNoOutput
		}
	}
	ids = slices.Clone(c.Remove)
	for _, url := range c.RemoveURLs {
		found := len(ids)
		for _, o := range outputs {
			if o.Kind == recording.RTMP && (o.Address == url || isSameDestination(o.URL, bridge.Secret(url))) {
				ids = append(ids, o.ID)
			}
		}
		if len(ids) == found {
			return nil, errNoOutput
		}
	}
	return ids, nil
}

func checkPausable(outputs []recording.Output, ids []string) error {
	for _, id := range ids {
		switch i := slices.IndexFunc(outputs, func(o recording.Output) bool { return o.ID == id }); {
		case i < 0:
			return errNoOutput
		case outputs[i].Kind != recording.RTMP:
			return bridge.Errorf(bridge.BadRequest, "only an RTMP output can be paused")
		case !outputs[i].State.Running():
			return bridge.Errorf(bridge.NotFound, "the output has already ended")
		}
	}
	return nil
}

// prepareOutputs returns the outputs that a change adds, with their final names.
func (st *stream) prepareOutputs(ctx context.Context, remaining []recording.Output, c streamChange) ([]recording.Output, error) {
	s := st.service
	added, err := s.selectNewOutputs(ctx, remaining, concealOutputs(c.Add), c.Joins)
	switch {
	case err != nil || len(added) == 0:
		return nil, err
	case s.needsDisk(recording.Request{Outputs: added}) && !s.hasSpaceFor(0):
		return nil, s.refuseForSpace()
	}
	return s.nameSegments(ctx, recording.Recording{Request: st.req, ID: st.job.id, Created: st.created}, added, false)
}

// replaceFeeds applies a valid change, and returns the results of closeFeed. New secrets are stored first, for a successor.
func (st *stream) replaceFeeds(ctx context.Context, added []recording.Output, removed []string, layout recording.Layout) (closing []closure, err error) {
	if len(selectSecrets(added)) > 0 { // other changes work without the store
		st.secrets.Lock()
		defer st.secrets.Unlock()
		if err := st.storeSecrets(ctx, slices.Concat(st.listOutputs(), added)); err != nil {
			return nil, err
		}
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.isClosed {
		return nil, errEnded
	}
	for _, id := range removed {
		closing = append(closing, st.closeFeed(st.findFeed(id), ""))
	}
	for _, o := range added {
		next := &feed{initial: o}
		if slices.ContainsFunc(st.feeds, func(f *feed) bool { return f.mayOccupy(o.URL) }) {
			next.generation = 1 // so that it retries its first connection
		}
		st.feeds = append(slices.DeleteFunc(st.feeds, func(f *feed) bool { return f.initial.ID == o.ID }), next)
		if len(st.feeds) > maxOutputs {
			oldest := slices.IndexFunc(st.feeds, func(f *feed) bool { return f.initial.Kind == recording.RTMP && !f.isOpen() })
			st.feeds = slices.Delete(st.feeds, oldest, oldest+1)
		}
	}
	if layout != "" {
		st.layout = layout
	}
	st.updateFeeds()
	st.signal()
	return closing, nil
}

// controlRTMP pauses or resumes outputs.
func (st *stream) controlRTMP(ids []string, control func(*output.RTMP)) {
	for _, id := range ids {
		if sink := st.awaitSink(id); sink != nil {
			control(sink)
		}
	}
}

// awaitSink returns the sink of an RTMP output, or nil after the output's end. A new output has none until the picture runs.
func (st *stream) awaitSink(id string) *output.RTMP {
	for {
		st.mu.Lock()
		f := st.findFeed(id)
		if f == nil || !f.isOpen() {
			st.mu.Unlock()
			return nil
		}
		sink, ok := f.sink.(*output.RTMP)
		if st.mu.Unlock(); ok || !bridge.Sleep(st.job.ctx, batchInterval) {
			return sink
		}
	}
}
