package mcu

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	// retryInterval follows a refusal or the loss of the room, and failureInterval a failure of FFmpeg.
	retryInterval   = 5 * time.Second
	failureInterval = time.Minute
)

// picture is a room picture with its viewers, whether or not it is running.
type picture struct {
	pictureKey
	service *Service
	log     *slog.Logger
	stop    context.CancelFunc
	changed chan struct{} // the viewers or the outputs have changed; capacity 1

	// The service's lock guards these.
	viewers  []*viewer // the oldest first
	err      error     // why it is not running
	admitted time.Time
}

func (p *picture) signal() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// run composes the picture whenever the node admits it, until ctx ends. refusal is the result of the first admission.
func (p *picture) run(ctx context.Context, refusal error) {
	s := p.service
	for reported := ""; ; {
		wait, err := retryInterval, refusal
		if err == nil {
			reported, err = "", p.compose(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errFFmpeg) {
			s.failed.Add(1)
			wait = failureInterval
		}
		if err.Error() != reported && !errors.Is(err, errRoomEnded) {
			reported = err.Error()
			p.log.Warn("cannot compose the room picture; its viewers get the switched video", "err", err)
		}
		if !bridge.Sleep(ctx, wait) {
			return
		}
		s.mu.Lock()
		refusal = s.admit(p)
		s.mu.Unlock()
	}
}

// withdraw takes the picture from all viewers.
func (p *picture) withdraw(reason error) {
	p.updateViewers(func(viewers []*viewer) {
		p.err = reason
		for _, v := range viewers {
			v.codecErr = nil
			v.offer(bridge.PublicationID{})
		}
	})
}

// updateViewers calls update with the lock held, and then wakes the viewers whose offer has changed.
func (p *picture) updateViewers(update func([]*viewer)) {
	var changed []*viewer
	p.service.mu.Lock()
	update(p.viewers)
	for _, v := range p.viewers {
		if v.hasNews {
			changed, v.hasNews = append(changed, v), false
		}
	}
	p.service.mu.Unlock()
	for _, v := range changed {
		v.Wake()
	}
}

// viewer implements bridge.PictureViewer.
type viewer struct {
	bridge.PictureRequest
	picture *picture

	// The service's lock guards these.
	offered      bridge.PublicationID
	codecErr     error // why the running picture lacks the viewer's codec
	hasNews      bool
	receives     bool // from an offer until the peer has dropped the picture
	maySubscribe bool // false outside the room
}

// setMaySubscribe needs the lock.
func (v *viewer) setMaySubscribe(may bool) {
	if v.maySubscribe && !may && v.receives {
		v.Revoke()
	}
	v.maySubscribe = may
}

// offer needs the lock.
func (v *viewer) offer(pub bridge.PublicationID) {
	if pub != v.offered {
		v.offered, v.hasNews, v.receives = pub, true, true
	}
}

// Sync implements bridge.PictureViewer.
func (v *viewer) Sync(send func(bridge.PublicationID)) {
	mu := &v.picture.service.mu
	mu.Lock()
	pub := v.offered
	mu.Unlock()
	send(pub)
	mu.Lock()
	defer mu.Unlock()
	if v.receives && pub.IsZero() && v.offered.IsZero() {
		v.receives = false
		v.picture.signal()
	}
}

// Err implements bridge.PictureViewer.
func (v *viewer) Err() error {
	v.picture.service.mu.Lock()
	defer v.picture.service.mu.Unlock()
	return cmp.Or(v.picture.err, v.codecErr)
}

// Close implements bridge.PictureViewer.
func (v *viewer) Close() {
	p, s := v.picture, v.picture.service
	s.mu.Lock()
	defer s.mu.Unlock()
	p.viewers = slices.DeleteFunc(p.viewers, func(o *viewer) bool { return o == v })
	p.signal()
	if len(p.viewers) == 0 && s.pictures[p.pictureKey] == p {
		delete(s.pictures, p.pictureKey)
		p.stop()
	}
}
