package recorder

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// Dialect is the dialect of the service's hidden participants.
const Dialect = "recorder"

// roomTimeout bounds a command to a room, which may be on another node.
const roomTimeout = 5 * time.Second

// Start implements recording.Service.
func (s *Service) Start(ctx context.Context, req recording.Request) (recording.Recording, error) {
	req, err := s.normalize(ctx, req)
	if err == nil {
		err = s.checkResources(req)
	}
	if err != nil {
		return recording.Recording{}, err
	}
	at, err := bridge.ReadRoom(ctx, s.cfg.Rooms, req.Room, Dialect)
	if err != nil {
		return recording.Recording{}, err
	}
	owners, err := findSubject(req, at)
	if err != nil {
		return recording.Recording{}, err
	}
	now := time.Now().UTC()
	j := s.newJob(recording.Entry{
		Recording: recording.Recording{
			Request: req, ID: bridge.NewUUID(), Node: s.cfg.Node, RoomCreated: at.Room.Created, State: recording.Starting, Created: now, Updated: now,
		},
		Holder: s.holder, Lease: lease, Volume: s.volumeFor(req), NodeName: s.cfg.NodeName, External: req.S3 != nil, Owners: owners,
	})
	j.entry.Parent, j.entry.NoWebhooks = at.Room.Parent, !at.Room.HasWebhooks()
	j.entry.Title, j.entry.Unlisted = s.describeRoom(ctx, at.Room)
	if err := s.addJob(j); err != nil {
		return recording.Recording{}, err
	}
	session, err := j.begin(ctx)
	if err != nil {
		s.cfg.StartBudget.Add(j.client, -1)
		close(j.refused)
		s.removeJob(j)
		return recording.Recording{}, err
	}
	started := j.current().Recording
	go j.run(session)
	return started, nil
}

// checkResources refuses a new recording for which the node lacks something at present.
func (s *Service) checkResources(req recording.Request) error {
	switch {
	case s.cfg.Draining():
		return errDraining
	case s.needsDisk(req) && !s.hasSpaceFor(0):
		return s.refuseForSpace()
	}
	return nil
}

// volumeFor returns the Volume of an entry that this node captures.
func (s *Service) volumeFor(req recording.Request) string {
	if !req.HasFile() {
		return ""
	}
	return s.dir.volume
}

// isAnnouncedIn reports whether a room shows its participants all that a request produces.
func isAnnouncedIn(room bridge.Info, req recording.Request) bool {
	return (!req.HasFile() || room.IsRecorded()) && (!req.IsStream() || room.IsStreamed())
}

// describeRoom returns a recording's Title and Unlisted. A room that cannot be read counts as unlisted.
func (s *Service) describeRoom(ctx context.Context, room bridge.Info) (title string, unlisted bool) {
	var err error
	if room.Parent != "" {
		room, err = s.cfg.Rooms.Lookup(ctx, room.Parent)
	}
	return room.Title, room.Unlisted || err != nil
}

// joinRoom joins the room of a recording, and declares the participants that it can capture.
func (s *Service) joinRoom(ctx context.Context, e recording.Entry) (*bridge.Session, error) {
	req := bridge.JoinRequest{Room: e.Room, Kind: bridge.Recorder, Dialect: Dialect, Name: "Recorder", Grant: bridge.Grant{Role: bridge.Moderator}}
	req.Shows = bridge.ShowsEncrypted // only for Session.ListEncrypted; the room refuses to subscribe a recorder to them
	req.Attrs = map[string]string{}
	if len(e.Owners) > 0 {
		req.Attrs[bridge.AttrSubjects] = string(bridge.NewSubjects(e.Owners...))
	}
	if e.IsStream() {
		req.Attrs[bridge.AttrStream], req.Attrs[bridge.AttrOutputs] = bridge.StreamOnly, formatOutputs(e.Outputs)
	}
	if e.IsStream() && e.WithFile {
		req.Attrs[bridge.AttrStream] = bridge.StreamWithFile
	}
	return s.cfg.Rooms.Join(ctx, req)
}

func leave(ctx context.Context, session *bridge.Session) { leaveFor(ctx, session, bridge.ByWish) }

// leaveFor leaves a room. With ByWish, the last recorder ends the room's recording; with ByMove, the room awaits a successor.
func leaveFor(ctx context.Context, session *bridge.Session, why bridge.Reason) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = session.Leave(ctx, why) // an unreachable room removes the member by itself
}

// findSubject checks that a request's subject can be recorded. Unless that is the whole room, it returns the
// participants that the recording ends with.
func findSubject(req recording.Request, at bridge.Snapshot) (owners []bridge.ParticipantID, err error) {
	switch req.Scope {
	case recording.Room:
		return nil, nil
	case recording.Participant:
		if !slices.ContainsFunc(at.Participants, func(p bridge.Participant) bool { return p.ID == req.Participant }) {
			return nil, bridge.Errorf(bridge.NotFound, "there is no such participant").WithReason("refusal.noParticipant")
		}
		return []bridge.ParticipantID{req.Participant}, nil
	}
	for track, id := range map[bridge.Track]bridge.PublicationID{bridge.Audio: req.Audio, bridge.Video: req.Video} {
		if id.IsZero() {
			continue
		}
		owner, err := findTrackOwner(at, id, track)
		if err != nil {
			return nil, err
		}
		owners = append(owners, owner)
	}
	if len(owners) == 0 {
		return nil, bridge.Errorf(bridge.BadRequest, "the request names no track")
	}
	return owners, nil
}

func findTrackOwner(at bridge.Snapshot, id bridge.PublicationID, track bridge.Track) (owner bridge.ParticipantID, err error) {
	i := slices.IndexFunc(at.Publications, func(p bridge.Publication) bool { return p.ID == id && p.State(track) != bridge.Absent })
	if i < 0 {
		return owner, bridge.Errorf(bridge.NotFound, "there is no such track")
	}
	pub := at.Publications[i]
	isRecordableOwner := func(p bridge.Participant) bool {
		return p.ID == pub.Owner && (pub.Audience == nil || pub.IsPrivateCall(p.Shows))
	}
	if id.Encrypted() || !slices.ContainsFunc(at.Participants, isRecordableOwner) {
		return owner, bridge.Errorf(bridge.Forbidden, "the track is encrypted, restricted to certain subscribers or hidden, and cannot be recorded")
	}
	return pub.Owner, nil
}

// begin stores a new job's entry, and then announces the recording in its room.
func (j *job) begin(ctx context.Context) (*bridge.Session, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	target := j.entry.S3
	j.entry.S3, j.target = nil, target
	if err := j.create(ctx, target); err != nil {
		return nil, err
	}
	session, err := j.announce(ctx, target)
	if err != nil {
		_ = j.service.cfg.Store.Remove(j.service.storeCtx, j.id) // otherwise a sweeper reports it as failed
		if j.cleanUp(j.entry); j.stream != nil {
			j.service.deleteSecrets(j.id)
		}
		return nil, err
	}
	j.stored.Store(true)
	j.service.notify(j.entry)
	return session, nil
}

// create stores the entry under a path that no other recording has.
func (j *job) create(ctx context.Context, target *recording.S3) (err error) {
	for _, isTaken := range []bool{false, true} {
		if j.hasFile {
			err = j.nameFile(target, isTaken)
		}
		if err == nil && j.stream != nil {
			err = j.nameOutputs(ctx, isTaken)
		}
		if err == nil {
			err = j.service.cfg.Store.Create(ctx, j.entry)
		}
		if bridge.CodeOf(err) != bridge.Exists {
			return err
		}
		err = nil
	}
	return errRunning
}

func (j *job) nameFile(target *recording.S3, isTaken bool) (err error) {
	s, e := j.service, &j.entry
	if e.Path = intendedPath(e.Recording); !isTaken && target == nil && s.bucket == nil {
		if isTaken, err = s.dir.exists(e.Path); err != nil {
			return newPathError(err)
		}
	}
	if isTaken {
		e.Path = withID(e.Path, e.ID)
	}
	e.Location = s.locate(target, e.Path)
	return nil
}

// nameOutputs names a new stream's segments, and removes the secrets from its entry. Without a file, the entry reserves the
// playlist's location.
func (j *job) nameOutputs(ctx context.Context, isTaken bool) (err error) {
	e := &j.entry
	if e.Outputs, err = j.service.nameSegments(ctx, e.Recording, j.stream.listOutputs(), isTaken); err != nil {
		return err
	}
	j.stream.load(*e)
	j.stream.copyTo(e)
	j.reportedOutputs = e.Outputs
	for _, o := range e.Outputs {
		if o.Kind == recording.Segments && !j.hasFile {
			e.Location = o.PlaylistLocation
		}
	}
	return nil
}

func (j *job) announce(ctx context.Context, target *recording.S3) (*bridge.Session, error) {
	if target != nil {
		if err := j.service.storeCredentials(ctx, j.id, *target); err != nil {
			return nil, err
		}
	}
	if j.stream != nil {
		if err := j.stream.updateSecrets(ctx); err != nil {
			return nil, err
		}
	}
	session, err := j.service.joinRoom(ctx, j.entry)
	if err != nil {
		return nil, err
	}
	err = j.resetStaleConsent(ctx, session)
	if err == nil {
		err = session.Do(ctx, bridge.Record{On: true})
	}
	if err != nil {
		leave(ctx, session)
		return nil, err
	}
	return session, nil
}
