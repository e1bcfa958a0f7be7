package admin

import (
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func (a recorderAPI) listUnshared(w http.ResponseWriter, r *http.Request) error {
	mover, ok := a.service.(recording.Mover)
	if !ok {
		return errRecorderOff
	}
	page, total, err := mover.ListUnshared(r.Context(), r.URL.Query().Get("node"))
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, a.describePage(r, page, total))
	return nil
}

func (a recorderAPI) moveRecording(w http.ResponseWriter, r *http.Request, id bridge.UUID) error {
	mover, ok := a.service.(recording.Mover)
	if !ok {
		return errRecorderOff
	}
	if err := readJSON(w, r, &struct{}{}); err != nil { // only then does the server notice a disconnect
		return err
	}
	connection := http.NewResponseController(w)
	_ = connection.SetReadDeadline(time.Time{}) // the copy can take minutes; an error means that there is no deadline
	moved, err := mover.MoveHere(r.Context(), id)
	_ = connection.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err == nil {
		writeJSON(w, http.StatusOK, a.describeRecording(r.Context(), moved))
	}
	return err
}
