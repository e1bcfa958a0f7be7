package main

import "github.com/spf13/cobra"

// addCommands adds the top-level commands. The help groups them by the tasks of the manual's guides.
func addCommands(root *cobra.Command) {
	addGroup(root, "install", "Install and run a node:", configCommand(), demoCommand(), doctorCommand(), serveCommand())
	addGroup(root, "replace", "Replace an old server:", clientsCommand(), importCommand(), unsupportedCommand())
	addGroup(root, "meetings", "Hold, record and stream meetings:", breakoutCommand(), liveCommand(), recorderCommand(), roomCommand(), streamKeyCommand())
	addGroup(root, "sign-in", "Manage sign-in and keys:", tokenCommand(), userCommand())
	addGroup(root, "operation", "Operate a node or a cluster:",
		benchCommand(), healthcheckCommand(), historyCommand(), nodeCommand(), storeCommand())
	addGroup(root, "transcripts", "Capture and replay signalling transcripts (no audio or video):",
		learnCommand(), recordCommand(), replayCommand(), tapCommand(), transcriptCommand())
	addGroup(root, "help", "Get help:", versionCommand())
	root.SetHelpCommandGroupID("help")
	root.SetCompletionCommandGroupID("help")
	root.AddCommand(manualCommand(), &cobra.Command{Use: "exit-codes", Short: "List the exit codes", Long: exitCodes})
}

func addGroup(root *cobra.Command, id, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: id, Title: title})
	for _, c := range commands {
		c.GroupID = id
	}
	root.AddCommand(commands...)
}
