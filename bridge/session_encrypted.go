package bridge

// ListEncrypted returns the publications that a recording service could record if they were not encrypted. The session
// needs ShowsEncrypted, and reports no events for them. Only the goroutine that drains the session may call it.
func (s *Session) ListEncrypted() (all []Publication) {
	f := s.state.recordable
	if f == nil {
		return nil
	}
	for _, p := range f.pubs {
		if p.ID.Encrypted() && f.room.permitsRecording(f.people[p.Owner], p.Publication) {
			all = append(all, p.Publication)
		}
	}
	return all
}
