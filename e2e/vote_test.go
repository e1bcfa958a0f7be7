//go:build !race || long

package e2e

import (
	"context"
	"fmt"
	"slices"

	"dragoman/bridge"
	"dragoman/e2e/driver"
)

const (
	pollTopic    = "Lunch?"
	mistypedVote = "/voet 2"
)

// vote checks that both participants vote, in a dialog or in the chat, and get the result. No other client sees a
// vote, and a moderator on the page sees how many cannot vote.
func vote(m *meeting) {
	// A Spreed client's room has no moderator. That of asn has only its creator, who can neither start a poll nor promote.
	needsRoom := m.a.Dialect == "asn" || m.a.Dialect == "spreed"
	if needsRoom {
		m = new(*m)
		m.room += " vote"
	}
	page, _ := driver.Lookup(driver.Page)
	chair := m.newMember(page, "Chair")
	m.do("join", func(ctx context.Context) error { return chair.Join(ctx, m.room, bridge.NoRole) })
	defer m.leaveAndClose(chair)
	if needsRoom {
		m.a, m.b = m.enter(m.pair[0], "Anna"), m.enter(m.pair[1], "Ben")
		defer m.leaveAndClose(m.a)
		defer m.leaveAndClose(m.b)
	}
	if creator, ok := m.a.Driver.(driver.Requester); ok { // in the other dialects' rooms, all are moderators
		m.must(creator.Request(m.ctx, "promote", map[string]any{"target": m.id(chair.Name)}), "promote")
	}
	starter, ok := m.a.Driver.(driver.Poller)
	if !ok {
		starter = chair.Driver.(driver.Poller)
	}
	m.do("start", func(ctx context.Context) error { return starter.StartPoll(ctx, pollTopic, "soup", "salad") })
	want := make([]int, 2)
	for choice, p := range m.all() {
		if m.pair[choice].NoChat {
			m.expectNotice(p, `The poll "Lunch?" is running. Your client cannot vote.`)
			continue
		}
		m.castVote(p, choice)
		want[choice]++
	}
	voters := want[0] + want[1]
	m.saw(chair, driver.Sight{What: driver.Turnout, Text: fmt.Sprintf("%d voted, %d cannot", voters, 2-voters)})
	m.do("stop", func(ctx context.Context) error { return starter.StopPoll(ctx, pollTopic) })
	for _, p := range append(m.all(), chair) {
		m.expectResult(p, want)
		for _, text := range []string{mistypedVote, "/vote 1", "/vote 2"} {
			m.expectCount(p, driver.Sight{What: driver.Said, Text: text}, 0)
		}
	}
}

func (m *meeting) castVote(p driver.Member, choice int) {
	if dialog, ok := p.Driver.(driver.Poller); ok {
		m.do("vote", func(ctx context.Context) error { return dialog.Vote(ctx, pollTopic, choice) })
	} else {
		m.expectNotice(p, `The poll "Lunch?" is running. 1: "soup", 2: "salad". To vote, send /vote`)
		m.do("vote", func(ctx context.Context) error { return p.Say(ctx, "", fmt.Sprint("/vote ", choice+1)) })
		m.expectNotice(p, fmt.Sprintf("Your vote for %q was counted.", []string{"soup", "salad"}[choice]))
	}
	m.do("mistype", func(ctx context.Context) error { return p.Say(ctx, "", mistypedVote) })
	m.expectNotice(p, "Your vote was not counted")
}

func (m *meeting) expectResult(p driver.Member, want []int) {
	dialog, ok := p.Driver.(driver.Poller)
	if !ok {
		m.expectNotice(p, fmt.Sprintf(`The poll "Lunch?" has ended. "soup": %d, "salad": %d.`, want[0], want[1]))
		return
	}
	m.do(p.Name+" reads the result", func(ctx context.Context) error {
		got, err := dialog.Result(ctx, pollTopic)
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("got %v, want %v", got, want)
		}
		return err
	})
}

func (m *meeting) expectNotice(p driver.Member, prefix string) {
	m.Helper()
	m.do(p.Name+" reads a notice", func(ctx context.Context) error {
		_, err := p.Driver.(driver.Reader).Read(ctx, prefix)
		return err
	})
}
