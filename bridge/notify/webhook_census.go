package notify

import "dragoman/bridge"

// census counts the entries of a roster for bridge.Census.
type census struct {
	dependents   int
	publications map[bridge.ParticipantID]int
}

func takeCensus(r roster) census {
	c := census{publications: map[bridge.ParticipantID]int{}}
	for _, e := range r {
		c.add(e, 1)
	}
	return c
}

// add counts an entry, which may be nil, n times.
func (c *census) add(e *entry, n int) {
	switch {
	case e == nil:
	case e.Participant != nil && e.Participant.Dependent && !e.Waiting:
		c.dependents += n
	case e.Publication != nil:
		owner := e.Publication.Owner
		c.publications[owner] += n
		if c.publications[owner] == 0 {
			delete(c.publications, owner)
		}
	}
}
