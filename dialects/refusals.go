package dialects

import (
	"fmt"
	"net/netip"

	"dragoman/bridge"
)

// LogRefusedJoin logs why a client could not join. The room may be empty. The reason must not contain a secret.
func (e *Env) LogRefusedJoin(remote netip.Addr, room bridge.RoomID, reason string) {
	reason = fmt.Sprintf("%.200s", reason) // it may quote the client
	log := e.Log.Debug
	if e.Refusals.Allow(reason) {
		log = e.Log.Info
	}
	log("join refused", "remote", remote, "room", fmt.Sprintf("%.*s", bridge.MaxRoomID, room), "reason", reason)
}
