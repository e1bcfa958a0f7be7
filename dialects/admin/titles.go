package admin

import (
	"cmp"
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// findOwners returns the owners and the meetings' titles of users' rooms, or nothing if the database fails.
func (d *Dialect) findOwners(ctx context.Context, ids []bridge.RoomID) map[bridge.RoomID]persist.RoomOwner {
	if len(ids) == 0 || d.rooms.sources.Store == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	owners, _ := d.rooms.sources.Store.FindRoomOwners(ctx, ids) // the health check reports an unusable database
	return owners
}

// findRoomTitle returns the title of a room or of its meeting, or "".
func (d *Dialect) findRoomTitle(ctx context.Context, id bridge.RoomID) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if info, _ := d.lookUpAnywhere(ctx, id); info.Title != "" {
		return info.Title
	}
	return d.findOwners(ctx, []bridge.RoomID{id})[id].Title
}

// recordingTitles has the meetings of the recordings whose rooms had no title.
type recordingTitles map[bridge.RoomID]persist.RoomOwner

func (d *Dialect) findTitles(ctx context.Context, all ...recording.Recording) recordingTitles {
	var ids []bridge.RoomID
	for _, r := range all {
		if r.Title == "" {
			ids = append(ids, bridge.RoomID(r.RoomName()))
		}
	}
	slices.Sort(ids)
	return d.findOwners(ctx, slices.Compact(ids))
}

func (t recordingTitles) describeRecording(r recording.Recording) MediaRecording {
	out := mediaRecordingOf(r)
	out.RoomTitle = cmp.Or(r.Title, t[bridge.RoomID(out.Room)].Title)
	return out
}

func (t recordingTitles) describeLiveStream(r recording.Recording) LiveStream {
	out := describeLiveStream(r)
	out.RoomTitle = cmp.Or(r.Title, t[bridge.RoomID(out.Room)].Title)
	return out
}

func (d *Dialect) describeRecording(ctx context.Context, r recording.Recording) MediaRecording {
	return d.findTitles(ctx, r).describeRecording(r)
}

func (d *Dialect) describeLiveStream(ctx context.Context, r recording.Recording) LiveStream {
	return d.findTitles(ctx, r).describeLiveStream(r)
}
