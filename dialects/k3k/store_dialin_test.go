package k3k_test

import (
	"context"
	"fmt"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// dialIns numbers the rooms consecutively, so that transcripts can name the digits.
type dialIns struct {
	*memory
	persist.DialIns // the methods that the dialect does not use
}

func (m dialIns) Put(_ context.Context, room bridge.RoomID, change func(*persist.DialIn, bool) error) (d persist.DialIn, created bool, err error) {
	err = m.with(func() error {
		i := slices.IndexFunc(m.numbers, func(d persist.DialIn) bool { return d.Room == room })
		if created = i < 0; created {
			i = len(m.numbers)
			m.numbers = append(m.numbers, persist.DialIn{Room: room, ID: fmt.Sprintf("1%09d", i), PIN: "0148622352"})
		}
		if change != nil {
			err = change(&m.numbers[i], created)
		}
		d = m.numbers[i]
		return err
	})
	return d, created, err
}

func (m dialIns) find(match func(persist.DialIn) bool) (d persist.DialIn, err error) {
	err = m.with(func() error {
		i := slices.IndexFunc(m.numbers, match)
		if i < 0 {
			return gone()
		}
		d = m.numbers[i]
		return nil
	})
	return d, err
}

func (m dialIns) OfRoom(_ context.Context, room bridge.RoomID) (persist.DialIn, error) {
	return m.find(func(d persist.DialIn) bool { return d.Room == room })
}

func (m dialIns) ByID(_ context.Context, id string) (persist.DialIn, error) {
	return m.find(func(d persist.DialIn) bool { return d.ID == id })
}
