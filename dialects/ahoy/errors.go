package ahoy

import (
	"dragoman/bridge"
)

// outcome is the status and the reason of a response.
type outcome struct {
	status int
	reason string
}

// outcomes maps each error code to a status and a reason (PROTOCOL.md 3 and 4.2). A code without a status in the
// protocol gets the status that clients handle most suitably.
var outcomes = map[bridge.Code]outcome{
	bridge.BadRequest:      {400, "bad request"},
	bridge.Unauthenticated: {403, "forbidden"},
	bridge.WrongSecret:     {403, "forbidden"},
	bridge.Forbidden:       {403, "forbidden"},
	bridge.NotFound:        {404, "not found"},
	bridge.Exists:          {486, "conference exists"},
	bridge.RoomLocked:      {470, "locked"},
	bridge.RoomFull:        {486, "conference full"},
	bridge.Banned:          {403, "forbidden"},
	bridge.NotSupported:    {501, "not implemented"},
	bridge.TooMany:         {403, "too many attempts"}, // clients show nothing at 429
	bridge.Lagged:          {503, "too slow"},
	bridge.Moved:           {503, "moved"}, // 302 where a redirect is configured
	bridge.Unavailable:     {503, "unavailable"},
	bridge.Closed:          {404, "not found"},
	bridge.Internal:        {500, "internal server error"},
}

// outcomeOf returns the status and the reason for an error.
func outcomeOf(err error) outcome {
	if o, ok := outcomes[bridge.CodeOf(err)]; ok {
		if bridge.IsOverBudget(err) {
			o.reason = bridge.MessageOf(err)
		}
		return o
	}
	return outcomes[bridge.Internal]
}
