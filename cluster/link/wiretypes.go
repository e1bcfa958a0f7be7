package link

import (
	"maps"

	"dragoman/bridge"
)

// wireTypes returns the types that links carry, by wire name: the messages of this package, all
// commands, and all events except those of a session's own peers. Nodes of different versions
// exchange these names, so a name stays when its Go type is renamed.
func wireTypes() map[string]any {
	all := messages()
	maps.Copy(all, commands())
	maps.Copy(all, meetingCommands())
	maps.Copy(all, events())
	return all
}

func messages() map[string]any {
	return map[string]any{
		"Hello":       Hello{},
		"Beat":        Beat{},
		"Call":        Call{},
		"Called":      Called{},
		"Tunnel":      Tunnel{},
		"Tunneled":    Tunneled{},
		"Inspect":     Inspect{},
		"Inspected":   Inspected{},
		"Locate":      Locate{},
		"Located":     Located{},
		"Holds":       Holds{},
		"Announce":    Announce{},
		"Conflicts":   Conflicts{},
		"Yield":       Yield{},
		"Adopt":       Adopt{},
		"Create":      Create{},
		"LookUp":      LookUp{},
		"Found":       Found{},
		"ListRooms":   ListRooms{},
		"Listed":      Listed{},
		"Drain":       Drain{},
		"Report":      Report{},
		"Reported":    Reported{},
		"RelayEnd":    RelayEnd{},
		"RelayBye":    RelayBye{},
		"RelayPull":   RelayPull{},
		"RelayOffers": RelayOffers{},
		"Place":       Place{},
		"Placed":      Placed{},
		"Release":     Release{},
		"Released":    Released{},
		"Attach":      Attach{},
		"Attached":    Attached{},
		"Join":        Join{},
		"Seated":      Seated{},
		"Applied":     Applied{},
		"Leave":       Leave{},
		"Away":        Away{},
		"Retake":      Retake{},
		"Restart":     Restart{},
		"Over":        Over{},
		"Moving":      Moving{},
	}
}

func commands() map[string]any {
	return map[string]any{
		"Enter":            bridge.Enter{},
		"EndAdmission":     bridge.EndAdmission{},
		"Rename":           bridge.Rename{},
		"SetAttrs":         bridge.SetAttrs{},
		"RaiseHand":        bridge.RaiseHand{},
		"ReportTalking":    bridge.ReportTalking{},
		"ReportQuality":    bridge.ReportQuality{},
		"ReportTraffic":    bridge.ReportTraffic{},
		"ReportCodec":      bridge.ReportCodec{},
		"ReportUnplayable": bridge.ReportUnplayable{},
		"Publish":          bridge.Publish{},
		"SetTrack":         bridge.SetTrack{},
		"Unpublish":        bridge.Unpublish{},
		"Subscribe":        bridge.Subscribe{},
		"Unsubscribe":      bridge.Unsubscribe{},
		"Want":             bridge.Want{},
		"Mute":             bridge.Mute{},
		"SetRole":          bridge.SetRole{},
		"Permit":           bridge.Permit{},
		"Amend":            bridge.Amend{},
		"LowerHands":       bridge.LowerHands{},
		"Kick":             bridge.Kick{},
		"LiftBans":         bridge.LiftBans{},
		"Admit":            bridge.Admit{},
		"OpenAddress":      bridge.OpenAddress{},
		"RecheckAccess":    bridge.RecheckAccess{},
		"SendToWaiting":    bridge.SendToWaiting{},
		"MoveTo":           bridge.MoveTo{},
		"Say":              bridge.Say{},
		"Typing":           bridge.Typing{},
		"Seen":             bridge.Seen{},
		"ClearChat":        bridge.ClearChat{},
		"Send":             bridge.Send{},
		"PutDoc":           bridge.PutDoc{},
		"Lock":             bridge.Lock{},
		"SetSecrets":       bridge.SetSecrets{},
		"Configure":        bridge.Configure{},
		"Describe":         bridge.Describe{},
		"SetEnd":           bridge.SetEnd{},
		"SetWaitingRoom":   bridge.SetWaitingRoom{},
		"AllowHands":       bridge.AllowHands{},
		"AllowChat":        bridge.AllowChat{},
		"SetMax":           bridge.SetMax{},
		"Record":           bridge.Record{},
		"SetConsent":       bridge.SetConsent{},
		"CloseRoom":        bridge.CloseRoom{},
		"Touch":            bridge.Touch{},
		"ReportCongestion": bridge.ReportCongestion{},

		"ConfirmStreamNotice": bridge.ConfirmStreamNotice{},
		"StopStreams":         bridge.StopStreams{},
	}
}

func meetingCommands() map[string]any {
	return map[string]any{
		"SendCaption":     bridge.SendCaption{},
		"ReportDevices":   bridge.ReportDevices{},
		"ReportClearing":  bridge.ReportClearing{},
		"ReportCaptions":  bridge.ReportCaptions{},
		"RequestCaptions": bridge.RequestCaptions{},
		"StopAgents":      bridge.StopAgents{},

		"Transfer":          bridge.Transfer{},
		"OpenBreakouts":     bridge.OpenBreakouts{},
		"AssignGroup":       bridge.AssignGroup{},
		"CloseBreakouts":    bridge.CloseBreakouts{},
		"MessageBreakouts":  bridge.MessageBreakouts{},
		"ReportGroup":       bridge.ReportGroup{},
		"ReportMoveFailure": bridge.ReportMoveFailure{},
		"SyncGroup":         bridge.SyncGroup{},

		"StartPoll":  bridge.StartPoll{},
		"Vote":       bridge.Vote{},
		"StopPoll":   bridge.StopPoll{},
		"StartTimer": bridge.StartTimer{},
		"StopTimer":  bridge.StopTimer{},
		"SetReady":   bridge.SetReady{},

		"DisableMicrophones": bridge.DisableMicrophones{},
		"EnableMicrophones":  bridge.EnableMicrophones{},
		"LimitScreens":       bridge.LimitScreens{},
		"StopCamera":         bridge.StopCamera{},
		"Debrief":            bridge.Debrief{},
		"MessageWaiting":     bridge.MessageWaiting{},
		"ShareChat":          bridge.ShareChat{},
		"LiftBan":            bridge.LiftBan{},
		"ChangeSecrets":      bridge.ChangeSecrets{},
		"ConfirmChat":        bridge.ConfirmChat{},
		"HoldChat":           bridge.HoldChat{},
	}
}

func events() map[string]any {
	return map[string]any{
		"RoomChanged":        bridge.RoomChanged{},
		"Ending":             bridge.Ending{},
		"Recording":          bridge.Recording{},
		"Ended":              bridge.Ended{},
		"Relocated":          bridge.Relocated{},
		"Joined":             bridge.Joined{},
		"Left":               bridge.Left{},
		"Knocked":            bridge.Knocked{},
		"Admitted":           bridge.Admitted{},
		"Entered":            bridge.Entered{},
		"Changed":            bridge.Changed{},
		"HandsLowered":       bridge.HandsLowered{},
		"Published":          bridge.Published{},
		"PublicationChanged": bridge.PublicationChanged{},
		"Unpublished":        bridge.Unpublished{},
		"Talking":            bridge.Talking{},
		"Quality":            bridge.Quality{},
		"CompanionTraffic":   bridge.CompanionTraffic{},
		"Wanted":             bridge.Wanted{},
		"Unplayable":         bridge.Unplayable{},
		"Said":               bridge.Said{},
		"Caption":            bridge.Caption{},
		"ChatCleared":        bridge.ChatCleared{},
		"ChatGap":            bridge.ChatGap{},
		"ChatRevealed":       bridge.ChatRevealed{},
		"ChatConfirmed":      bridge.ChatConfirmed{},
		"DevicesChanged":     bridge.DevicesChanged{},
		"SeenBy":             bridge.SeenBy{},
		"TypingNow":          bridge.TypingNow{},
		"Data":               bridge.Data{},
		"DocChanged":         bridge.DocChanged{},
		"PollChanged":        bridge.PollChanged{},
		"PollStatus":         bridge.PollStatus{},
		"Ballot":             bridge.Ballot{},
		"TimerChanged":       bridge.TimerChanged{},
		"HandElsewhere":      bridge.ChangedElsewhere{},
		"Kicked":             bridge.Kicked{},
		"MuteAsked":          bridge.MuteAsked{},
		"Invited":            bridge.Invited{},
		"Estate":             bridge.ReplicatedSettings{},
		"Restarting":         bridge.Restarting{},
		"Elsewhere":          bridge.Elsewhere{},
		"MoveFailed":         bridge.MoveFailed{},
		"MoveOrdered":        bridge.MoveOrdered{},
		"SessionMoved":       bridge.SessionMoved{},
	}
}
