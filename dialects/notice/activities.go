package notice

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// unableInterval limits the rate of a moderator's notices about the participants who cannot vote.
const unableInterval = 15 * time.Second

// secretVote is the sentence of a poll's notice which promises that a vote in the chat is secret.
const secretVote bridge.NoticeKind = "notice.poll.secret"

// QualifySecrecy replaces the promise of a secret vote, if the notice has one, for a client whose chat can bypass the server.
func (n Notice) QualifySecrecy(warning bridge.NoticeKind) Notice {
	if i := slices.IndexFunc(n.Value.Items, func(item bridge.Notice) bool { return item.Kind == secretVote }); i >= 0 && n.Topic == Activity {
		n.Value.Items = slices.Clone(n.Value.Items)
		n.Value.Items[i] = bridge.NewNotice(warning)
	}
	return n
}

// activityState is a Feed's view of the poll and the timer.
type activityState struct {
	activities     bridge.Activities
	unable         int // see bridge.PollStatus
	reportedUnable int
	delaysUnable   bool // a timer will call reportUnable
}

// loadActivities announces the changes that the user has missed.
func (f *Feed) loadActivities(at bridge.Snapshot) {
	f.delaysUnable = false
	for _, e := range f.activities.Diff(at.Activities) {
		if n := f.trackActivity(e); !n.IsZero() {
			f.after(0, func(ctx context.Context) error { return f.show(ctx, brief(Activity, n)) })
		}
	}
}

func (f *Feed) observeActivities(ctx context.Context, e bridge.Event) error {
	if status, ok := e.(bridge.PollStatus); ok {
		f.unable = status.Unable
		return f.reportUnable(ctx)
	}
	if n := f.trackActivity(e); !n.IsZero() {
		return f.show(ctx, brief(Activity, n))
	}
	return nil
}

// trackActivity applies an event of any type, and returns its notice, which may be zero.
func (f *Feed) trackActivity(e bridge.Event) bridge.Notice {
	was := f.activities
	if f.activities.Apply(e); f.self.Kind.Hidden() {
		return bridge.Notice{}
	}
	switch p, t := f.activities.Poll, f.activities.Timer; {
	case p.Continues(was.Poll) != p.IsRunning():
		f.unable, f.reportedUnable = 0, 0
		return f.describePoll(p)
	case t.Continues(was.Timer) == t.IsRunning():
		return bridge.Notice{}
	case t.Over || t.Ends.IsZero():
		return t.Notice()
	default:
		return bridge.JoinNotices(bridge.Sentences, t.Notice(), bridge.NewNotice("notice.timer.ends", "when", relativeTime(t.Ends)))
	}
}

func (f *Feed) describePoll(p *bridge.Poll) bridge.Notice {
	switch {
	case p.Over:
		return p.Notice()
	case !f.self.Shows.Has(bridge.ShowsPolls):
		return bridge.NewNotice("notice.poll.cannotVote", "topic", bridge.Quote(p.Topic))
	case f.self.IsRemote():
		return bridge.JoinNotices(bridge.Sentences, p.Notice(), bridge.NewNotice(bridge.NoticePublicVote))
	}
	return bridge.JoinNotices(bridge.Sentences, p.Notice(), bridge.NewNotice(secretVote), bridge.NewNotice("notice.poll.ends", "when", relativeTime(p.Ends)))
}

// reportUnable notifies a moderator if more participants cannot vote than it knows of.
func (f *Feed) reportUnable(ctx context.Context) error {
	if f.delaysUnable || f.unable <= f.reportedUnable || !f.self.Shows.Has(bridge.ShowsPolls) {
		return nil
	}
	f.reportedUnable, f.delaysUnable = f.unable, true
	f.after(unableInterval, func(ctx context.Context) error {
		f.delaysUnable = false
		return f.reportUnable(ctx)
	})
	return f.show(ctx, Notice{Topic: Turnout, Value: bridge.NewNotice("notice.poll.unable", "count", f.unable)})
}
