package record

import (
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/naming"
)

// NameVariables names the variables of the transcriber's finished script after the participants. It also restores the
// captures that were omitted with a part of a message.
func (r *Transcriber) NameVariables(s *transcript.Script) {
	_, _ = s.RestoreCaptures() // such a file can still be read, and its replay names the variable
	r.mu.Lock()
	defer r.mu.Unlock()
	naming.Variables(s, r.d.credentials)
}
