package sip

import (
	"context"

	"dragoman/bridge"
)

// publicStream is a caller's state in a room that is streamed to the public.
type publicStream struct {
	announced bridge.StreamID // zero: the caller knows of no stream
	heard     bridge.StreamID // its notice was played to the end
	queued    bool            // a notice has not been played to its end
	agrees    bool            // the caller has pressed 3 during the notice
}

// announceChanges plays the notices for the recordings and streams that have started or ended.
func (c *call) announceChanges(ctx context.Context) {
	if c.waiting {
		return
	}
	if c.room.IsRecorded() != c.recording {
		c.onRecording(ctx, c.room.IsRecorded())
	}
	switch id := c.room.StreamID(); id {
	case c.public.announced:
		c.confirmStream(ctx)
	case 0:
		c.public = publicStream{}
		c.play(promptStreamOff)
	default:
		c.public = publicStream{announced: id}
		c.interrupt()
		c.playStreamNotice()
	}
}

// playStreamNotice queues the notice that the room is public. A caller that does not hear its end is not streamed.
func (c *call) playStreamNotice() {
	name := promptStreamAsk
	if c.public.agrees || c.room.WillStream(c.self) {
		name = promptStream
	}
	err := c.peer.Play(bridge.Prompt{Name: name, Audio: c.server.prompts[name], Required: true})
	if c.public.queued = err == nil; err != nil {
		c.log.Warn("could not play the notice of the public stream; the caller is left out of it", "err", err)
	}
}

func (c *call) onStreamNoticePlayed(ctx context.Context) {
	if c.public.queued {
		c.public.queued, c.public.heard = false, c.public.announced
		c.confirmStream(ctx)
	}
}

// confirmStream reports to the room that the caller has heard the notice. After a failure, the next event repeats that.
func (c *call) confirmStream(ctx context.Context) {
	id := c.public.heard
	if id == 0 {
		return
	}
	if c.self.Stream.Notified != id {
		if c.session.Do(ctx, bridge.ConfirmStreamNotice{Stream: id}) != nil {
			return
		}
		c.self.Stream.Notified = id
	}
	if c.public.agrees {
		c.public.agrees = c.session.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForStream}) != nil
	}
}

// repeatStreamNotice confirms an answer.
func (c *call) repeatStreamNotice(answer bridge.SetConsent) {
	c.public.agrees = answer.Consent == bridge.ConsentYes && answer.Scope != bridge.ForRecordings
	if answer.Consent == bridge.ConsentNo {
		c.self.Consent = bridge.ConsentNo // the event follows later
	}
	c.playStreamNotice()
	c.public.agrees = c.public.agrees && c.public.heard == 0 // otherwise the room already has the answer
}
