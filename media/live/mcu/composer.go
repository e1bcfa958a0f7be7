package mcu

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/live"
	"dragoman/media/scene"
)

const (
	// dialect names the hidden participant of a picture.
	dialect     = "picture"
	roomTimeout = 10 * time.Second
	// layerInterval is how often the encoders follow the layers that the viewers' lines need.
	layerInterval = 100 * time.Millisecond
	// restrictedHold is how long no viewer is added after a restricted video has left the picture. A new viewer starts at the
	// cached key frame, which may be 2 s old.
	restrictedHold = 2500 * time.Millisecond
	// startHold is how long the viewers of a new picture keep their switched video at most, while its tiles lack images.
	startHold = 1500 * time.Millisecond
)

var (
	errFFmpeg    = errors.New("FFmpeg keeps failing")
	errRoomEnded = errors.New("the room has ended")
)

// composer runs a picture: it follows the room, selects the content, and offers the outputs to the viewers.
type composer struct {
	*picture
	roomState
	session       *bridge.Session
	live          *live.Picture
	subscriptions frames.Subscriptions
	shown         map[bridge.PublicationID]shownSource
	outputs       map[string]*output      // by codec
	failures      map[string]codecFailure // by codec
	heldUntil     time.Time               // see restrictedHold; zero: not held
	startsUntil   time.Time               // see startHold; zero: the picture has started
}

// codecFailure suspends the output of a codec whose encoder keeps failing.
type codecFailure struct {
	err   error
	until time.Time
}

type shownSource struct {
	scene.Source
	isRestricted bool
}

// compose runs the picture until it fails or ctx ends. It returns the reason.
func (p *picture) compose(ctx context.Context) (err error) {
	cfg := &p.service.cfg
	c := &composer{picture: p, outputs: map[string]*output{}, failures: map[string]codecFailure{}}
	defer c.close(ctx)
	defer func() { p.withdraw(err) }()
	if err := c.joinRoom(ctx); err != nil {
		return fmt.Errorf("cannot join the room: %w", err)
	}
	c.live, err = live.Start(live.Config{
		Media: cfg.Media, Room: p.room, Layout: scene.Layout(p.layout), Interactive: true,
		StartProcess: cfg.StartProcess, Overloaded: cfg.Overloaded, Log: p.log,
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return c.loop(ctx)
}

func (c *composer) joinRoom(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, roomTimeout)
	defer cancel()
	req := bridge.ServiceRequest(c.room, dialect)
	req.Shows = 0 // encrypted video cannot be decoded
	if c.session, err = c.service.cfg.Rooms.Join(ctx, req); err != nil {
		return err
	}
	c.roomState = roomState{members: map[bridge.ParticipantID]bridge.Participant{}, pubs: slices.Clone(c.session.At.Publications)}
	for _, p := range c.session.At.Participants {
		c.members[p.ID] = p
	}
	return nil
}

func (c *composer) close(ctx context.Context) {
	if c.live != nil {
		_ = c.live.Close() // only its renditions can fail
	}
	for _, o := range c.outputs {
		o.close()
	}
	c.subscriptions.Wait()
	if c.session != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = c.session.Leave(ctx, bridge.ByWish) // the session ends in any case
	}
}

func (c *composer) loop(ctx context.Context) error {
	layers := time.NewTicker(layerInterval)
	defer layers.Stop()
	c.startsUntil = time.Now().Add(startHold)
	err := c.update(ctx)
	c.live.SetSpeaker(c.session.At.Room.Speaker)
	for err == nil {
		select {
		case <-layers.C:
			c.tick(time.Now())
			continue
		case <-c.session.Ready():
		case <-c.changed:
		case <-c.live.LayersChanged():
		case <-c.subscriptions.Sent():
		case <-ctx.Done():
			return ctx.Err()
		}
		err = c.update(ctx)
	}
	return err
}

// tick starts and stops layers, and ends the holds and the suspensions.
func (c *composer) tick(now time.Time) {
	for _, o := range c.outputs {
		o.syncLayers()
	}
	for codec, f := range c.failures {
		if now.After(f.until) {
			delete(c.failures, codec)
			c.signal()
		}
	}
	if !c.heldUntil.IsZero() && now.After(c.heldUntil) {
		c.heldUntil = time.Time{}
		c.signal()
	}
	if !c.startsUntil.IsZero() && (now.After(c.startsUntil) || c.live.HasAllImages()) {
		c.startsUntil = time.Time{}
		c.signal()
	}
}

// update applies the room's events and the changes of the viewers.
func (c *composer) update(ctx context.Context) error {
	speaker, err := c.readEvents(ctx)
	if err != nil {
		return err
	}
	c.suspendFailedCodecs()
	var selected content
	var codecs map[string]bool
	c.updateViewers(func(viewers []*viewer) {
		selected = c.selectContent(viewers)
		codecs, err = c.selectCodecs(viewers, selected.eligible)
	})
	if err != nil {
		return err
	}
	c.show(selected.pubs)
	if !speaker.IsZero() {
		c.live.SetSpeaker(speaker)
	}
	if err := c.syncOutputs(codecs); err != nil {
		return err
	}
	c.updateViewers(func([]*viewer) {
		for _, v := range selected.eligible {
			if o := c.outputs[v.Codec]; o != nil && o.isReady.Load() && c.heldUntil.IsZero() && c.startsUntil.IsZero() {
				v.offer(o.id)
			}
		}
	})
	c.requestLayers(ctx, selected.pubs)
	return nil
}

// suspendFailedCodecs records the failures of the outputs, which syncOutputs then closes.
func (c *composer) suspendFailedCodecs() {
	for codec, o := range c.outputs {
		err := o.failure.Load()
		if err == nil {
			continue
		}
		c.failures[codec] = codecFailure{fmt.Errorf("%w: %w", errFFmpeg, *err), time.Now().Add(failureInterval)}
		if len(c.outputs) > 1 { // otherwise the picture ends, and logs the reason
			c.log.Warn("cannot encode the room picture; the viewers with this codec get the switched video", "codec", codec, "err", *err)
		}
	}
}

// selectCodecs returns the working codecs of the eligible viewers, which are in the order of viewers, and takes the picture
// from all other viewers. It fails if no eligible viewer's codec works. The lock is held.
func (c *composer) selectCodecs(viewers, eligible []*viewer) (codecs map[string]bool, err error) {
	codecs = map[string]bool{}
	for _, v := range viewers {
		v.setMaySubscribe(c.members[v.Viewer].Can.Has(bridge.Subscribing))
		v.codecErr = c.failures[v.Codec].err
		isEligible := len(eligible) > 0 && eligible[0] == v
		if isEligible {
			eligible, err = eligible[1:], v.codecErr
		}
		if isEligible && v.codecErr == nil {
			codecs[v.Codec] = true
		} else {
			v.offer(bridge.PublicationID{})
		}
	}
	if len(codecs) == 0 {
		return nil, err
	}
	return codecs, nil
}

// readEvents returns the participant who was the last to start talking, if there is one.
func (c *composer) readEvents(ctx context.Context) (speaker bridge.ParticipantID, err error) {
	events, err := c.session.Drain(ctx)
	for _, event := range events {
		switch e := event.(type) {
		case bridge.Joined:
			c.members[e.P.ID] = e.P
		case bridge.Changed:
			c.members[e.P.ID] = e.P
		case bridge.Left:
			delete(c.members, e.P.ID)
		case bridge.Published:
			c.pubs = bridge.WithPublication(c.pubs, e.Pub)
		case bridge.PublicationChanged:
			c.pubs = bridge.WithPublication(c.pubs, e.Pub)
		case bridge.Unpublished:
			c.pubs = bridge.WithoutPublication(c.pubs, e.Pub.ID)
		case bridge.Talking:
			if e.On {
				speaker = e.ID
			}
		case bridge.Ended:
			return speaker, errRoomEnded
		}
	}
	return speaker, err
}

// show makes the publications the picture's sources.
func (c *composer) show(pubs []bridge.Publication) {
	previous := c.shown
	c.shown = make(map[bridge.PublicationID]shownSource, len(pubs))
	for _, pub := range pubs {
		owner := c.members[pub.Owner]
		src := scene.Source{Publication: pub.ID, Participant: pub.Owner, Name: owner.Name, Kind: pub.Source, Video: pub.Video}
		c.shown[pub.ID] = shownSource{src, pub.IsRestricted(owner)}
	}
	for id, was := range previous {
		if _, stays := c.shown[id]; stays {
			continue
		}
		if c.live.Remove(id); was.isRestricted {
			c.heldUntil = time.Now().Add(restrictedHold)
		}
	}
	for _, pub := range pubs {
		src := c.shown[pub.ID].Source
		if src == previous[pub.ID].Source {
			continue
		}
		if err := c.live.Set(src); err != nil {
			c.log.Warn("cannot show a publication in the room picture", "publication", pub.ID, "err", err)
		}
	}
}

// syncOutputs runs an output for each of the codecs, and no other.
func (c *composer) syncOutputs(codecs map[string]bool) error {
	maps.DeleteFunc(c.outputs, func(codec string, o *output) bool {
		if !codecs[codec] {
			o.close()
		}
		return !codecs[codec]
	})
	for codec := range codecs {
		if c.outputs[codec] != nil {
			continue
		}
		o, err := openOutput(c, codec)
		if err != nil {
			return err
		}
		c.outputs[codec] = o
	}
	return nil
}

// requestLayers subscribes to the videos that the picture decodes.
func (c *composer) requestLayers(ctx context.Context, pubs []bridge.Publication) {
	layers := map[bridge.PublicationID]string{}
	for _, pub := range pubs {
		rid, isDecoded := c.live.Layer(pub.ID)
		if n := len(pub.Layers); n == 0 {
			rid = ""
		} else if !slices.ContainsFunc(pub.Layers, func(l bridge.Layer) bool { return l.RID == rid }) {
			rid = pub.Layers[n-1].RID
		}
		if isDecoded {
			layers[pub.ID] = rid
		}
	}
	c.subscriptions.Update(ctx, c.session.Link, layers)
}
