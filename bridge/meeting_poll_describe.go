package bridge

import (
	"fmt"
	"strings"
)

// Describe returns the notice of the poll's start or end.
func (p *Poll) Describe() string {
	list := make([]string, len(p.Choices))
	for i, choice := range p.Choices {
		if list[i] = fmt.Sprintf("%d: %q", i+1, choice); p.Over {
			list[i] = fmt.Sprintf("%q: %d", choice, p.Counts[i])
		}
	}
	if p.Over {
		return fmt.Sprintf("The poll %q has ended. %s.", p.Topic, strings.Join(list, ", "))
	}
	return fmt.Sprintf("The poll %q is running. %s. %s", p.Topic, strings.Join(list, ", "), p.describeVoting())
}

func (p *Poll) describeVoting() string {
	if p.Multiple {
		return "To vote, send /vote and one or more numbers in the chat, such as /vote 1 2."
	}
	return "To vote, send /vote and a number in the chat, such as /vote 2."
}
