package bridge

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// This file finds the choices that the argument of /vote names.

var (
	numberList    = regexp.MustCompile(`^([ ,;+&.!#:=()"']|\d|and)+$`)
	numberPattern = regexp.MustCompile(`\d+`)
	// choiceSeparators are tried in this order, because a choice may contain a comma or a space.
	choiceSeparators = []*regexp.Regexp{regexp.MustCompile(`;`), regexp.MustCompile(`, | and `), regexp.MustCompile(` `), regexp.MustCompile(`,`)}
)

// isNumbered reports whether the chat refers to the choices by position. It does not if a position could be mistaken for
// a choice: if one is a number or a time, or contains the position of another, as in "2 days" and "3 days".
func (p *Poll) isNumbered() bool {
	distinct := map[string]bool{}
	for _, choice := range p.Choices {
		distinct[normalizeCommand(choice)] = true
	}
	if len(distinct) < len(p.Choices) { // only a position can name "1 MB" beside "1 Mb"
		return true
	}
	for i, choice := range p.Choices {
		for _, named := range parsePositions(choice) {
			namesOther := named != i && named >= 0 && named < len(p.Choices)
			if namesOther || !strings.ContainsFunc(choice, unicode.IsLetter) {
				return false
			}
		}
	}
	return true
}

// parsePositions converts the numbers in a text, which count from 1, to indexes.
func parsePositions(text string) (indexes []int) {
	for _, number := range numberPattern.FindAllString(text, -1) {
		n, _ := strconv.Atoi(number) // too large a number is no choice either
		indexes = append(indexes, n-1)
	}
	return indexes
}

// parseChoices accepts the texts of choices and, if the poll isNumbered, their positions. args is normalized.
func (p *Poll) parseChoices(args string) (choices []int) {
	numbered := p.isNumbered()
	if numbered && numberList.MatchString(args) {
		choices = parsePositions(args)
	}
	if choices == nil {
		choices = p.findChoices([]string{args}, !numbered)
	}
	for _, separator := range choiceSeparators {
		if choices == nil && p.Multiple {
			choices = p.findChoices(separator.Split(args, len(p.Choices)), !numbered)
		}
	}
	slices.Sort(choices)
	return slices.Compact(choices)
}

// findChoices returns nil unless each name is the text of a choice or, with byStart, the first words of exactly one.
func (p *Poll) findChoices(names []string, byStart bool) (choices []int) {
	var exact, bare []string
	for _, choice := range p.Choices {
		text := normalizeCommand(choice)
		exact, bare = append(exact, text), append(bare, trimChoice(text))
	}
	for _, name := range names {
		short := trimChoice(name)
		i := indexOfOnly(exact, func(text string) bool { return text == strings.TrimSpace(name) })
		if i < 0 && short != "" {
			i = indexOfOnly(bare, func(text string) bool { return text == short })
		}
		if i < 0 && byStart {
			i = indexOfOnly(bare, func(text string) bool { return strings.HasPrefix(text, short+" ") })
		}
		if i < 0 || name == "" {
			return nil
		}
		choices = append(choices, i)
	}
	return choices
}

// trimChoice removes the quotation marks and the punctuation that a user may copy from the notice.
func trimChoice(text string) string {
	const quotes = `"'„“”«»`
	return strings.TrimRight(strings.TrimLeft(text, quotes+" "), quotes+punctuation)
}

// indexOfOnly returns -1 unless exactly one text matches.
func indexOfOnly(texts []string, match func(string) bool) int {
	i := slices.IndexFunc(texts, match)
	if slices.ContainsFunc(texts[i+1:], match) {
		return -1
	}
	return i
}
