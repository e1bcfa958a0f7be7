package recorder

import (
	"errors"
	"image"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/ffmpeg"
	"dragoman/media/live"
	"dragoman/media/scene"
)

var errPictureEnded = errors.New("the picture has ended")

// consumer receives the publications that a follower may pass on. A capture and a live picture are consumers. No method blocks.
type consumer interface {
	Set(scene.Source) error
	Remove(bridge.PublicationID)
	Fit(id bridge.PublicationID, tile image.Point) (rid string)
	SetSpeaker(bridge.ParticipantID)
	SetPaused(bool)
}

// listConsumers returns the picture first, because its frames cannot be recalled.
func (f *follower) listConsumers() (all []consumer) {
	if f.picture != nil {
		all = append(all, f.picture)
	}
	if f.capture != nil {
		all = append(all, f.capture)
	}
	return all
}

// showsVideo reports whether the picture decodes a publication's video.
func (f *follower) showsVideo(id bridge.PublicationID) bool {
	_, needed := f.picture.Layer(id)
	return needed
}

func layoutOf(r recording.Request) scene.Layout {
	if r.Scope != recording.Room {
		return scene.Single
	}
	return scene.Layout(r.Layout)
}

func pictureConfig(r recording.Request) live.Config {
	return live.Config{Room: r.Room, Layout: layoutOf(r), Light: r.Light, Encoding: ffmpeg.Encoding(r.Encoding), AudioOnly: r.AudioOnly, VideoOnly: r.VideoOnly}
}

// syncStream applies the changes of the stream. The picture runs only while an output needs it.
func (f *follower) syncStream() ending {
	layout, needsPicture, why := f.stream.review()
	if layout != f.req.Layout {
		if f.req.Layout = layout; f.picture != nil {
			_ = f.picture.SetLayout(layoutOf(f.req)) // the change was validated
		}
	}
	switch {
	case !needsPicture:
		_ = f.closePicture() // no output is left to report a failure to
	case f.picture == nil:
		return f.failPicture(f.openPicture())
	}
	return why
}

func (f *follower) openPicture() error {
	s, c := f.service, pictureConfig(f.req)
	c.Media, c.FFmpeg, c.StartProcess, c.Overloaded = s.cfg.Media, s.findFFmpeg(), s.cfg.StartProcess, s.cfg.IsOverloaded
	c.Sink, c.Log = f.stream.write, s.log.With("recording", f.id)
	picture, err := live.Start(c)
	if err != nil {
		return err
	}
	f.picture, f.pictureDone, f.layersChanged = picture, picture.Done(), picture.LayersChanged()
	f.updateSources()
	picture.SetSpeaker(f.room.Speaker)
	f.stream.setPicture(picture)
	return nil
}

func (f *follower) closePicture() error {
	if f.picture == nil {
		return nil
	}
	err := f.picture.Close()
	f.stream.setPicture(nil)
	f.picture, f.pictureDone, f.layersChanged = nil, nil, nil
	return err
}

// failPicture handles an error, which may be nil, of a picture that is not open. A stream's file continues.
func (f *follower) failPicture(err error) ending {
	if err == nil {
		return ending{}
	}
	if f.stream.failOutputs(err); f.req.WithFile {
		return ending{}
	}
	return ending{outcome: recording.Failed, reason: recording.ReasonPicture}
}

// awaitDisk runs work that may wait for the disk. The picture gets the room's events meanwhile, so that the disk cannot delay
// an objection.
func (f *follower) awaitDisk(work func()) {
	if f.picture == nil {
		work()
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for f.ending.outcome == "" {
		select {
		case <-done:
			return
		case <-f.session.Ready():
			f.ending = f.drain()
		}
	}
	_ = f.closePicture() // the stream has ended for another reason
	<-done
}
