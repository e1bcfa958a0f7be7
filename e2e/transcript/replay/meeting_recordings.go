package replay

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"dragoman/dialects/transcript"
)

const (
	recorderPath  = "/api/v1/recorder"
	deleteTimeout = time.Minute // a recording can be deleted only after the server has composed its files
)

// cleanUpRecordings deletes the recordings of the room that the replay has created. They would outlive it.
func (t *trial) cleanUpRecordings(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()
	room := t.Values[transcript.RoomVariable]
	var newest struct{ Recordings []struct{ ID, Room string } }
	err := t.Admin.Do(ctx, http.MethodGet, recorderPath, nil, &newest) // the filter by room omits breakout rooms
	for _, r := range newest.Recordings {
		if err == nil && r.Room == room {
			err = t.deleteRecording(ctx, recorderPath+"/"+r.ID)
		}
	}
	if err != nil && t.Progress != nil {
		t.Progress(fmt.Sprintf("cannot delete recordings of the temporary room %s: %v", room, err))
	}
}

func (t *trial) deleteRecording(ctx context.Context, path string) error {
	_ = t.Admin.Do(ctx, http.MethodPost, path+"/stop", nil, nil) // fails if it has already ended
	for {
		err := t.Admin.Do(ctx, http.MethodDelete, path, nil, nil)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}
