package recorder

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	// overlap is how long a node captures after a handover, so that its successor has key frames when it stops.
	overlap = 2 * time.Second
	// settleTime is how long a successor assumes that its predecessor still captures.
	settleTime = overlap + 500*time.Millisecond
)

// canSplit reports whether a recording can have several parts. Joining them would transcode a Native track.
func canSplit(r recording.Request) bool { return r.Format != recording.Native }

// HandOver asks other nodes to continue this node's captures, and waits for their responses or the end of ctx. The
// remaining captures are offered again while the node drains.
func (s *Service) HandOver(ctx context.Context) {
	var all sync.WaitGroup
	for _, j := range s.listJobs() {
		all.Go(func() { j.handOver(ctx) })
	}
	all.Wait()
}

// handOver offers the capture to the other nodes. If one accepts, the job ends with errLost after the overlap.
func (j *job) handOver(ctx context.Context) {
	s := j.service
	nodes := s.otherNodes()
	j.controls.Lock()
	defer j.controls.Unlock()
	e := j.current()
	capturing := e.State == recording.Active && j.isCapturing()
	movable := capturing && j.stored.Load() && canSplit(e.Request)
	if len(nodes) == 0 || !movable || j.flush() != nil {
		return
	}
	j.stored.Store(false) // the loss of the lease must not shorten the overlap
	rand.Shuffle(len(nodes), func(a, b int) { nodes[a], nodes[b] = nodes[b], nodes[a] })
	offer := nodeRequest{ID: j.id, Op: opContinue, Epoch: e.Epoch}
	if e.IsStream() {
		offer.Op = opContinueStream
	}
	for _, node := range nodes {
		volume, err := s.cfg.Cluster.Request(ctx, node, offer.encode())
		if err != nil || len(volume) == 0 {
			continue
		}
		if j.hasFile && string(volume) != s.dir.volume {
			s.uncollected.Store(j.id, nil)
		}
		if j.suspended.Load() {
			s.notifyModerators(e.Room, e.RoomCreated, continuesNotice)
		}
		bridge.Sleep(j.ctx, overlap)
		j.cancel(errLost)
		return
	}
	j.stored.Store(true)
}

// acceptHandover serves opContinue, and returns this node's volume.
func (s *Service) acceptHandover(ctx context.Context, r nodeRequest) ([]byte, error) {
	e, err := s.getEntry(ctx, r.ID)
	if err != nil || e.Epoch != r.Epoch {
		return nil, cmp.Or(err, error(errEnded))
	}
	e.Lease = lease // the holder may renew it meanwhile
	return []byte(s.dir.volume), s.continueCapture(ctx, e)
}

// continueCapture takes a running recording from its holder, and captures the rest as a new part.
func (s *Service) continueCapture(ctx context.Context, seen recording.Entry) error {
	lacksOwners := seen.Scope != recording.Room && len(seen.Owners) == 0
	if !seen.State.Running() || !canSplit(seen.Request) || lacksOwners {
		return errEnded
	}
	if !s.canContinue(seen) {
		return bridge.Errorf(bridge.Unavailable, "the node cannot continue the recording")
	}
	next := seen
	next.Epoch++
	j := s.newJob(next)
	j.predecessor = seen.Node
	if err := s.addJob(j); err != nil {
		return err
	}
	session, err := j.replaceHolder(ctx, seen)
	if err != nil {
		close(j.refused)
		s.removeJob(j)
		return err
	}
	s.continued.Add(1)
	s.uncollected.Delete(j.id)
	s.log.Info("recording continued on this node", "recording", j.id, "room", seen.RoomName(), "previous_node", seen.NodeName)
	go j.run(session)
	return nil
}

// canContinue reports whether this node has all that a running recording needs.
func (s *Service) canContinue(e recording.Entry) bool {
	if s.cfg.Draining() || s.needsDisk(e.Request) && !s.hasSpaceFor(spaceMargin) || s.Stats().Active >= int64(s.cfg.MaxActive) {
		return false
	}
	return !e.IsStream() || s.checkStreaming() == nil
}

// awaitPredecessor waits until the previous holder has closed a stream's outputs: a destination accepts one connection for a key, and
// a playlist has one writer. A node that does not respond counts as dead.
func (j *job) awaitPredecessor(ctx context.Context) {
	s := j.service
	holds := func() bool {
		ctx, cancel := context.WithTimeout(ctx, holderTimeout)
		defer cancel()
		return slices.Contains(s.otherNodes(), j.predecessor) && s.isHeldBy(ctx, j.predecessor, j.id)
	}
	for end := time.Now().Add(overlap + 2*releaseTimeout); j.epoch > 0 && time.Now().Before(end) && holds(); {
		if !bridge.Sleep(ctx, batchInterval) {
			return
		}
	}
}

// replaceHolder joins the room and takes the entry. The room must still be recorded: otherwise a moderator has
// stopped the recording, or the participants were notified of its end.
func (j *job) replaceHolder(ctx context.Context, seen recording.Entry) (*bridge.Session, error) {
	s := j.service
	ctx, cancel := context.WithTimeout(ctx, roomTimeout)
	defer cancel()
	session, err := s.joinRoom(ctx, seen)
	if err != nil {
		return nil, err
	}
	if room := session.At.Room; !isAnnouncedIn(room, seen.Request) || !isSameRoom(room, seen.RoomCreated) && !s.isRestartedRoom(ctx, seen) {
		leave(ctx, session)
		return nil, errEnded
	}
	// The entry comes first: a node that loses the race for it would stop the room's recording when it leaves.
	if err = j.takeEntry(ctx, seen, session.At.Room.Created); err == nil {
		err = j.joinRecorders(session, seen.Request)
	}
	if err == nil && j.stream != nil {
		err = j.inheritOutputs()
	}
	if err != nil {
		leave(ctx, session)
		return nil, err
	}
	j.stored.Store(true)
	return session, nil
}

// joinRecorders adds the session to the room's recorders, unless the recording was stopped meanwhile. It retries,
// because the predecessor has already lost the entry.
func (j *job) joinRecorders(session *bridge.Session, req recording.Request) error {
	ctx, cancel := context.WithTimeout(j.ctx, 2*roomTimeout)
	defer cancel()
	for {
		room, err := j.service.cfg.Rooms.Lookup(ctx, session.At.Room.ID)
		if err == nil && !isAnnouncedIn(room, req) {
			return errEnded
		}
		if err == nil {
			err = session.Do(ctx, bridge.Record{On: true})
		}
		if bridge.CodeOf(err) != bridge.Unavailable || !bridge.Sleep(ctx, batchInterval) {
			return err
		}
	}
}

// inheritOutputs reads the outputs after the entry was taken, because the predecessor may have changed them until then.
func (j *job) inheritOutputs() error {
	ctx, cancel := context.WithTimeout(j.ctx, 2*roomTimeout)
	defer cancel()
	j.stream.load(j.current())
	j.stream.signal()
	for {
		if err := j.stream.loadSecrets(ctx); err == nil || !bridge.Sleep(ctx, batchInterval) {
			return err
		}
	}
}

func (j *job) takeEntry(ctx context.Context, seen recording.Entry, roomCreated time.Time) (err error) {
	s := j.service
	s.discarding.Lock()
	defer s.discarding.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entry, err = s.cfg.Store.Change(ctx, j.id, func(e *recording.Entry) error {
		renewedByOther := e.Holder != s.holder && e.Lease > seen.Lease
		if e.Epoch != seen.Epoch || !e.State.Running() || renewedByOther {
			return errLost
		}
		e.RoomCreated, e.Outcome = roomCreated, ""
		if s.addSegmentVolume(e); j.hasFile {
			e.Remnants = withoutVolume(withRemnant(e.Remnants, recording.Remnant{Volume: e.Volume}), s.dir.volume)
		}
		e.Holder, e.Lease, e.Volume, e.Node, e.NodeName, e.Epoch = s.holder, lease, s.volumeFor(e.Request), s.cfg.Node, s.cfg.NodeName, j.epoch
		return nil
	})
	return err
}

func withoutVolume(all []recording.Remnant, volume string) []recording.Remnant {
	return slices.DeleteFunc(slices.Clone(all), func(r recording.Remnant) bool { return r.Volume == volume })
}

func withRemnant(all []recording.Remnant, r recording.Remnant) []recording.Remnant {
	return append(withoutVolume(all, r.Volume), r)
}

// assistCapture does the work for which the capture loop must not wait, until stop is called.
func (j *job) assistCapture() (stop func()) {
	earlier := j.current().Losses
	stopOffers := repeat(j.ctx, 2*time.Second, func(ctx context.Context) {
		j.storeLosses(ctx, earlier)
		if j.flush() == nil && (j.suspended.Load() || j.service.cfg.Draining()) {
			j.handOver(ctx)
		}
	})
	ctx, cancel := context.WithCancel(j.ctx)
	var collector sync.WaitGroup
	collector.Go(func() {
		if j.epoch == 0 || !bridge.Sleep(j.ctx, settleTime) {
			return
		}
		close(j.settled)
		j.claimFiles()
		// A drained node may never return, so its parts are copied now.
		for wait := time.Second; j.collectParts(ctx) != nil && bridge.Sleep(ctx, wait); {
			wait = min(2*wait, lease)
		}
	})
	return func() {
		cancel()
		stopOffers()
		collector.Wait()
	}
}
