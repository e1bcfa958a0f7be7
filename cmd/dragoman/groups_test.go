package main

import "testing"

func TestEveryCommandHasAGroup(t *testing.T) {
	root := newRoot()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	groups := map[string]string{}
	for _, c := range root.Commands() {
		groups[c.Name()] = c.GroupID
		listed := !c.Hidden && !c.IsAdditionalHelpTopicCommand()
		if listed && !root.ContainsGroup(c.GroupID) {
			t.Errorf("command %s has no group: add it to one in addCommands", c.Name())
		}
	}
	if groups["record"] == groups["recorder"] {
		t.Error("record and recorder are in one group, where readers confuse them")
	}
	help := want(t, exitOK, "--help")
	for _, g := range root.Groups() {
		contains(t, help, g.Title+"\n  ")
	}
}
