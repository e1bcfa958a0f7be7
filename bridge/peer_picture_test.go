package bridge_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// manualPictures is a bridge.Pictures with one viewer, whose state the test sets.
type manualPictures struct {
	offered bridge.PublicationID
	err     error
}

func (p *manualPictures) Watch(bridge.PictureRequest) bridge.PictureViewer { return p }
func (p *manualPictures) Sync(send func(bridge.PublicationID))             { send(p.offered) }
func (p *manualPictures) Err() error                                       { return p.err }
func (*manualPictures) Close()                                             {}

// A viewer has the switched video while its picture starts. The publisher gets a notice only if the viewer stays with that video.
func TestUndecodableVideoBeforeThePicture(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(*manualPictures)
		wait       time.Duration
		isNotified bool
	}{
		"the picture arrives":    {func(p *manualPictures) { p.offered = bridge.NewPublicationID() }, time.Minute, false},
		"the picture fails":      {func(p *manualPictures) { p.err = bridge.Errorf(bridge.Unavailable, "failed") }, 0, true},
		"the viewer is left out": {func(*manualPictures) {}, time.Minute, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				room, pictures := bridgetest.NewRoom(t, bridge.Spec{}), &manualPictures{}
				room.SetPictures(pictures)
				publisher, viewer := room.Enter("Ann", bridge.Speaker), room.Enter("Ben", bridge.Speaker)
				camera := publisher.Shares(bridge.Camera)
				isNotified := func() bool {
					viewer.Unread()
					viewer.Unread() // for a report that the first call has repeated
					return slices.ContainsFunc(publisher.Unread(), func(e bridge.Event) bool {
						_, is := e.(bridge.Unplayable)
						return is
					})
				}
				viewer.Unread()
				peer, err := viewer.Connect(t.Context(), bridge.PeerOptions{SwitchVideo: true, Waits: true, VideoCodec: "H264"})
				if err != nil || peer.Send(camera, bridge.SendOptions{}) != nil || viewer.ShowPicture(peer, bridge.GridLayout) != nil {
					t.Fatal("cannot request the picture:", err)
				}
				room.Media.Peer(peer.ID()).Fire(bridge.PeerUndecodable{Pub: camera, Track: bridge.Video, Codec: "VP8"})
				if isNotified() {
					t.Fatal("the publisher got a notice while the picture was starting")
				}
				c.change(pictures)
				<-time.After(c.wait)
				if is := isNotified(); is != c.isNotified {
					t.Errorf("the publisher got a notice: %t", is)
				}
			})
		})
	}
}
