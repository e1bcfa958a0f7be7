package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"dragoman/config/textfile"
)

func importCommand() *cobra.Command {
	c := &cobra.Command{Use: "import", Short: "Import data from a server that Dragoman replaces"}
	c.AddCommand(importK3K(), importSpreed())
	return c
}

// maxListFile is the size limit of each exported file, in bytes. A larger export can be split between its pages.
const maxListFile = 256 << 20

// readLists returns the items of all JSON arrays in the files.
func readLists(files []string) (items []json.RawMessage, err error) {
	for _, name := range files {
		data, err := textfile.ReadBytes(name, maxListFile)
		if err != nil {
			return nil, err
		}
		more, err := parseLists(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		items = append(items, more...)
	}
	return items, nil
}

// parseLists returns the items of one file. It may have several pages, each with a byte-order mark.
func parseLists(data []byte) (items []json.RawMessage, err error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, describeEncoding(text, err)
	}
	if textfile.TrimBlank(text) == "" {
		return nil, errors.New("the file is empty: export it again, or omit it if there was nothing to export")
	}
	text = strings.TrimRightFunc(text, isBlank)
	for rest := text; rest != ""; {
		rest = strings.TrimLeftFunc(rest, isBlank)
		at := len(text) - len(rest)
		d := json.NewDecoder(strings.NewReader(rest))
		var page []json.RawMessage
		err := d.Decode(&page) // not reported: it might quote a password
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, fmt.Errorf("the file is cut off in line %d: export it again", lineAt(text, len(text)))
		}
		if e, ok := errors.AsType[*json.SyntaxError](err); ok {
			at += max(0, int(e.Offset)-1)
		}
		if err != nil || page == nil {
			return nil, fmt.Errorf("invalid data in line %d: expected JSON arrays, as the controller returns them", lineAt(text, at))
		}
		items, rest = append(items, page...), rest[d.InputOffset():]
	}
	return items, nil
}

func isBlank(r rune) bool { return textfile.TrimBlank(string(r)) == "" }

// describeEncoding adds the position of the first invalid byte to textfile.ErrNotText.
func describeEncoding(text string, err error) error {
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		return errors.New("the file is cut off within a UTF-16 character: export it again")
	}
	at := strings.IndexFunc(text, func(r rune) bool { return r == utf8.RuneError || r == 0 })
	if !utf8.FullRuneInString(text[at:]) {
		return fmt.Errorf("the file is cut off in line %d: export it again", lineAt(text, at))
	}
	return fmt.Errorf("line %d: %w", lineAt(text, at), err)
}

// lineAt returns the number of the line that contains a byte offset.
func lineAt(text string, offset int) int {
	return 1 + strings.Count(text[:min(offset, len(text))], "\n")
}
