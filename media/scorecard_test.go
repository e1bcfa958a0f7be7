//go:build long && !race

package media

import (
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
)

const (
	scoreFile = "testdata/scorecard.txt"
	// The stored scores are those of seedSets sets of seeds. Tune only with seeds below firstScoredSeed.
	firstScoredSeed, scoredMeetings, seedSets = 100_000, 3000, 6
	meetingsPerRoute                          = 5 // see drawRoutePlan
)

var (
	updateScores = flag.Bool("scorecard.update", false, "store the scores")
	firstSeed    = flag.Uint64("scorecard.first", firstScoredSeed, "the first seed")
	meetingCount = flag.Int("scorecard.meetings", scoredMeetings, "the number of seeds")
	onlyPlans    = flag.String("scorecard.only", "", "play only the meetings that match this regular expression, and log each")
)

// scoreCell is a value, and its standard deviation between the sets of seeds.
type scoreCell struct{ value, spread float64 }

// scorecard has two lines for each row: "ROW mean" and "ROW worst".
type scorecard map[string][measureCount]scoreCell

func TestScorecard(t *testing.T) {
	rows := playSeeds(t, drawPlan, *meetingCount)
	maps.Copy(rows, playSeeds(t, drawRoutePlan, *meetingCount/meetingsPerRoute))
	card := summarizeScores(rows)
	t.Log("\n", card)
	if *firstSeed != firstScoredSeed || *meetingCount != scoredMeetings || *onlyPlans != "" {
		return // the stored scores are not comparable
	}
	if *updateScores {
		failOnError(t, os.WriteFile(scoreFile, []byte(card.String()), 0o644))
	}
	stored := readScorecard(t)
	for _, line := range slices.Sorted(maps.Keys(card)) {
		for measure, got := range card[line] {
			const rounding = 0.01
			was := stored[line][measure]
			if badness(measure)*(got.value-was.value) > was.spread+rounding {
				t.Errorf("%s: %s is %.2f, and was %.2f±%.2f", line, measureNames[measure], got.value, was.value, was.spread)
			}
		}
	}
}

// playSeeds returns the scores of each row, by set of seeds.
func playSeeds(t *testing.T, draw func(seed uint64) meetingPlan, count int) map[string][seedSets][]meetingScore {
	only := regexp.MustCompile(*onlyPlans)
	var plans []meetingPlan
	for i := range uint64(count) {
		if p := draw(*firstSeed + i); only.MatchString(p.String()) {
			plans = append(plans, p)
		}
	}
	scores := make([]meetingScore, len(plans))
	t.Run("set", func(t *testing.T) {
		for set := range seedSets {
			t.Run(fmt.Sprint(set), func(t *testing.T) {
				t.Parallel()
				for i := set; i < len(plans); i += seedSets {
					scores[i] = playMeeting(t, plans[i], 0, planEnd)
				}
			})
		}
	})
	rows := map[string][seedSets][]meetingScore{}
	for i, p := range plans {
		if *onlyPlans != "" {
			t.Logf("%s: %.2f", p, scores[i])
		}
		for _, row := range p.rows() {
			sets, set := rows[row], i*seedSets/len(plans)
			sets[set] = append(sets[set], scores[i])
			rows[row] = sets
		}
	}
	return rows
}

func summarizeScores(rows map[string][seedSets][]meetingScore) scorecard {
	card := scorecard{}
	for row, sets := range rows {
		for name, part := range map[string]float64{"mean": 1, "worst": 0.1} {
			var line [measureCount]scoreCell
			for measure := range line {
				value, squares := meanOfWorst(slices.Concat(sets[:]...), measure, part), 0.0
				for _, set := range sets {
					squares += math.Pow(meanOfWorst(set, measure, part)-value, 2)
				}
				line[measure] = scoreCell{value, math.Sqrt(squares / (seedSets - 1))}
			}
			card[row+" "+name] = line
		}
	}
	return card
}

// meanOfWorst returns the mean of a measure in the given fraction of the meetings.
func meanOfWorst(scores []meetingScore, measure int, part float64) float64 {
	var values []float64
	for _, s := range scores {
		if !math.IsNaN(s[measure]) {
			values = append(values, s[measure])
		}
	}
	slices.Sort(values)
	if badness(measure) > 0 {
		slices.Reverse(values)
	}
	return meanOf(values[:int(math.Ceil(part*float64(len(values))))])
}

func (c scorecard) String() string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "row\tof\t"+strings.Join(measureNames[:], "\t"))
	for _, line := range slices.Sorted(maps.Keys(c)) {
		cells := strings.Fields(line)
		for _, cell := range c[line] {
			cells = append(cells, strings.Replace(fmt.Sprintf("%.2f±%.2f", cell.value, cell.spread), "NaN±NaN", "-", 1))
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	w.Flush()
	return text.String()
}

func readScorecard(t *testing.T) scorecard {
	data, err := os.ReadFile(scoreFile)
	failOnError(t, err)
	_, body, _ := strings.Cut(string(data), "\n")
	card := scorecard{}
	for text := range strings.Lines(body) {
		fields := strings.Fields(text)
		var line [measureCount]scoreCell
		for i, cell := range fields[2:] {
			if cell != "-" {
				_, err := fmt.Sscanf(cell, "%f±%f", &line[i].value, &line[i].spread)
				failOnError(t, err)
			}
		}
		card[fields[0]+" "+fields[1]] = line
	}
	return card
}
