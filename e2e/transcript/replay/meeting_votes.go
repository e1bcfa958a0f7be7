package replay

import (
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// A tap records requests in the order of their arrival. The server may have executed a vote and the concurrent stop of its
// poll in the other order, which the vote's reply shows.

// voteOrder sorts the steps of a meeting.
type voteOrder struct {
	steps []transcript.Step
	rules map[string]*quirks.Dialect // by client
}

// withVotesInOrder returns a meeting in which each vote is on that side of a poll's stop on which it was executed.
func withVotesInOrder(s *transcript.Script) *transcript.Script {
	o := voteOrder{steps: slices.Clone(s.Steps), rules: map[string]*quirks.Dialect{}}
	for _, step := range s.Steps {
		if step.Do == "dial" {
			o.rules[step.Who] = quirks.Of(step.Dialect)
		}
	}
	for i := range o.steps {
		if o.isVote(i) && !o.isRefused(o.findReply(i)) {
			o.placeBeforeStop(i)
		}
	}
	for i := len(o.steps) - 1; i >= 0; i-- {
		if o.isVote(i) && o.isRefused(o.findReply(i)) {
			o.placeAfterStop(i)
		}
	}
	return &transcript.Script{Header: s.Header, Steps: o.steps}
}

// placeBeforeStop delays a stop that has had no effect before a vote.
func (o *voteOrder) placeBeforeStop(vote int) {
	last := vote
	if reply := o.findReply(vote); reply >= 0 && o.steps[vote].Channel != "" { // no pong confirms a message on a data channel
		last++
		o.move(reply, last)
	}
	for i := vote - 1; i >= 0 && o.steps[vote].T-o.steps[i].T < raceTime && !showsResult(&o.steps[i]); i-- {
		if o.isStop(i) && !o.hasContinued(i, vote) {
			o.move(i, last)
			return
		}
	}
}

// placeAfterStop delays a vote whose refusal has followed a stop.
func (o *voteOrder) placeAfterStop(vote int) {
	reply := o.findReply(vote)
	for i := vote + 1; i < reply; i++ {
		if o.isStop(i) && o.steps[i].Who != o.steps[vote].Who {
			o.move(vote, i)
			return
		}
	}
}

// hasContinued reports whether the client of a request has had its response, or has sent more, up to another step.
func (o *voteOrder) hasContinued(request, last int) bool {
	who, steps := o.steps[request].Who, o.steps[request:last+1]
	acts := func(s transcript.Step) bool { return s.Who == who && s.Dir != "<" && !isMediaCheck(&s) }
	return findResponse(o.rules[who], steps) >= 0 || slices.ContainsFunc(steps[1:], acts)
}

func (o *voteOrder) move(from, to int) {
	step := o.steps[from]
	o.steps = slices.Delete(o.steps, from, from+1)
	o.steps = slices.Insert(o.steps, to, step)
}

func (o *voteOrder) isRequest(i int) bool {
	return o.steps[i].Dir == ">" && o.rules[o.steps[i].Who] != nil
}

func (o *voteOrder) isStop(i int) bool {
	return o.isRequest(i) && o.rules[o.steps[i].Who].StopsPoll(o.steps[i].Msg.V)
}

func (o *voteOrder) isVote(i int) bool {
	return o.isRequest(i) && (o.rules[o.steps[i].Who].Votes(o.steps[i].Msg.V) || o.isChatVote(i))
}

func (o *voteOrder) isChatVote(i int) bool {
	text, _ := o.rules[o.steps[i].Who].Says(o.steps[i].Msg.V)
	return strings.HasPrefix(text, "/vote") // a tap rewrites other spellings
}

// findReply returns the index of the reply to a vote, or -1. k3k replies only to a vote that it refuses.
func (o *voteOrder) findReply(vote int) int {
	request, inChat := &o.steps[vote], o.isChatVote(vote)
	for i := vote + 1; i < len(o.steps) && o.steps[i].T-request.T < transientTime; i++ {
		s := &o.steps[i]
		switch {
		case s.Who != request.Who || showsResult(s):
		case o.isVote(i):
			return -1
		case inChat && strings.HasPrefix(quirks.ExpectedNotice(s.Msg.V), "command.vote."),
			!inChat && isResponse(o.rules[s.Who], request, s):
			return i
		}
	}
	return -1
}

// isRefused reports whether a reply may mean that the poll had ended.
func (o *voteOrder) isRefused(reply int) bool {
	if reply < 0 {
		return false
	}
	pattern := o.steps[reply].Msg.V
	return quirks.Refuses(pattern) || refusesChatVote(pattern)
}

// refusesChatVote recognizes the two replies to a late vote. They differ in whether the voter's session knew of the stop.
func refusesChatVote(pattern any) bool {
	kind := quirks.ExpectedNotice(pattern)
	return kind == "command.vote.noPoll" || kind == "command.vote.refused"
}

func showsResult(s *transcript.Step) (shows bool) {
	transcript.ForEachObject(s.Msg.V, func(m map[string]any) { shows = shows || m["$votes"] != nil })
	return shows
}
