package bridgetest

import (
	"sync/atomic"

	"dragoman/bridge"
)

// Pictures is a fake bridge.Pictures with one fixed publication for each layout.
type Pictures struct {
	Grid, Speaker bridge.PublicationID
	IsBusy        atomic.Bool // new viewers get no picture
}

// NewPictures installs fake pictures on nodes.
func NewPictures(nodes ...*bridge.Local) *Pictures {
	p := &Pictures{Grid: bridge.NewPublicationID(), Speaker: bridge.NewPublicationID()}
	for _, l := range nodes {
		l.SetPictures(p)
	}
	return p
}

// Watch implements bridge.Pictures.
func (p *Pictures) Watch(req bridge.PictureRequest) bridge.PictureViewer {
	switch {
	case p.IsBusy.Load():
		return pictureViewer{err: bridge.Errorf(bridge.Unavailable, "the node is too busy")}
	case req.Layout == bridge.SpeakerLayout:
		return pictureViewer{id: p.Speaker}
	}
	return pictureViewer{id: p.Grid}
}

type pictureViewer struct {
	id  bridge.PublicationID
	err error
}

func (v pictureViewer) Sync(send func(bridge.PublicationID)) { send(v.id) }
func (v pictureViewer) Err() error                           { return v.err }
func (pictureViewer) Close()                                 {}
