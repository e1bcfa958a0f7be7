package quirks

import (
	"cmp"
	"encoding/json"
	"slices"
)

// The invokeID of an event, and one that no client uses.
const asnEventID, asnSpareID = "99999", "99998"

func asnMeeting() meetingRules {
	invoke := func(id, operation json.Number, name string, argument map[string]any) any {
		return map[string]any{"invoke": map[string]any{"invokeID": id, "operationID": operation, "operationName": name, "argument": argument}}
	}
	return meetingRules{
		reduce:    reduceASN,
		logins:    "user password authdata u8sToken Authorization",
		automatic: "asnSDPAnswer asnTrickleIce asnGatheringIceCompleted asnConferenceKeepAlive asnTransportKeepAlive",
		routine:   "asnSubscribeMedia asnUnsubscribeMedia",
		unchecked: "asnUnsubscribeMedia asnConfigureMedia",
		keepAlive: func(token string) any {
			return invoke(asnSpareID, "3503", "asnConferenceKeepAlive", map[string]any{"_type": "AsnConferenceKeepAliveArgument", "u8sSessionToken": token})
		},
		subscribes: func(m map[string]any) bool {
			settings, _ := child(m, "invoke", "argument")["media"].([]any)
			return at(m, "invoke", "operationName") == "asnConfigureMedia" && !slices.ContainsFunc(settings, func(item any) bool {
				setting, _ := item.(map[string]any)
				return setting["bMuted"] != nil
			})
		},
		requestID: func(m map[string]any) string {
			return cmp.Or(at(m, "invoke", "invokeID"), at(m, "result", "invokeID"), at(m, "error", "invokedID"))
		},
		answer: func(m map[string]any, sdp func(string) string) any {
			if at(m, "invoke", "operationName") != "asnSDPOffer" {
				return nil
			}
			offer := child(m, "invoke", "argument")
			return invoke(asnEventID, "3561", "asnSDPAnswer", map[string]any{
				"_type": "AsnSDPAnswerArgument", "u8sSubscriptionID": offer["u8sSubscriptionID"], "u8sSDP": sdp(at(offer, "u8sSDP")),
			})
		},
	}
}

func reduceASN(v *View, m map[string]any) []any {
	put := func(party map[string]any) []any {
		return v.put(participantState, at(party, "u8sPartyID"), at(party, "contact", "u8sDisplayName"), party)
	}
	argument := child(m, "invoke", "argument")
	switch at(m, "invoke", "operationName") {
	case "asnPartyAdded", "asnPartyChanged":
		return put(child(argument, "party"))
	case "asnPartyRemoved":
		return v.remove(participantState, at(argument, "u8sPartyID"))
	case "asnSDPOffer", "asnPartyTalking", "asnTrickleIce", "asnGatheringIceCompleted", "asnTransportKeepAlive":
		return nil
	}
	result := child(m, "result", "result", "result")
	v.token = cmp.Or(at(result, "u8sSessionToken"), v.token)
	parties := take(result, "parties")
	return slices.Concat(v.pass(m), each(parties, put))
}

// MissesParty reports whether a response refuses an asn subscription because the party has left, or does not publish.
func MissesParty(request, response any) bool {
	const partyNotFound, notPublishing = "460", "462"
	q, _ := request.(map[string]any)
	r, _ := response.(map[string]any)
	isPair := at(q, "invoke", "operationName") == "asnSubscribeMedia" && at(q, "invoke", "invokeID") == at(r, "error", "invokedID")
	return isPair && slices.Contains([]string{partyNotFound, notPublishing}, at(r, "error", "error_value"))
}
