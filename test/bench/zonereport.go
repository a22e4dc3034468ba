package main

import (
	"fmt"
	"strings"
	"time"
)

// zoneNoise is the factor by which a peer must be ahead to be printed in bold.
const zoneNoise = 1.15

// reportZones adds a Markdown table with the figures of one round trip, and their ratios.
func (b *bench) reportZones(f zoneFigures, roundTrip time.Duration) {
	median := func(system, row string, place int) float64 { return f.median(zoneKey{roundTrip, system, row, place}) }
	b.out.section(fmt.Sprintf("zones: medians for clients at the leader / at a follower, in round trips in parentheses; "+
		"a peer is bold where it is ahead\n\n| round trip of %g ms | floor | Lockkeeper | etcd | ZooKeeper |\n| --- | --- | --- | --- | --- |",
		milliseconds(roundTrip)))
	for _, row := range []string{rowAcquire, rowLoad, rowLoadP99, rowHandOver, rowREST, rowTry, rowReads, rowLockNear, rowLockAll, rowPause} {
		cells := []string{row, "1 / 2"}
		if row == rowLockNear || row == rowLockAll || row == rowPause {
			cells[1] = ""
		}
		for _, system := range []string{lockkeeperName, etcdName, zooKeeperName} {
			cells = append(cells, zoneCell(row, roundTrip,
				[]float64{median(system, row, atLeader), median(system, row, atFollower)},
				[]float64{median(lockkeeperName, row, atLeader), median(lockkeeperName, row, atFollower)}))
		}
		fmt.Fprintf(&b.out.text, "| %s |\n", strings.Join(cells, " | "))
	}
	sum := func(count string) (n float64) {
		for _, figure := range f[zoneKey{roundTrip, lockkeeperName, count, atLeader}] {
			n += figure
		}
		return n
	}
	failed, calls := formatNumber(sum(countFailed)), formatNumber(sum(countCalls))
	fmt.Fprintf(&b.out.text, "| failed calls of Go clients at these crashes | | %s of %s | | |\n", failed, calls)

	format := func(ms float64) string { return formatNs(ms * float64(time.Millisecond)) }
	for place, at := range []string{atLeader: "at the leader", atFollower: "at a follower"} {
		compare := func(name, row string, theirs float64, baseline string, format func(float64) string) {
			ours := median(lockkeeperName, row, place)
			b.out.addRatioRow(fmt.Sprintf("zones, %v: %s %s", roundTrip, name, at), format(ours), format(theirs)+" "+baseline, ours/theirs)
		}
		compare("p99 at 200 cycles/s", rowLoadP99, milliseconds(roundTrip), "for a round trip", format)
		compare("hand-over over REST", rowREST, milliseconds(roundTrip), "for a round trip", format)
		compare("reads", rowReads, median(etcdName, rowReads, place), "by etcd", formatRate)
		compare("`lock` with three endpoints", rowLockAll, median(lockkeeperName, rowLockNear, place), "with the near one", format)
		compare("pause", rowPause, median(zooKeeperName, rowPause, place), "by ZooKeeper", format)
	}
}

// zoneCell formats a system's figures for both places, for example "22.0 / 44.1 ms (1.1 / 2.2)". ours are Lockkeeper's.
func zoneCell(row string, roundTrip time.Duration, figures, ours []float64) string {
	if figures[atFollower] == 0 {
		return ""
	}
	texts, trips, unit := []string{"–", "–"}, []string{"–", "–"}, "ms"
	for place, figure := range figures {
		if figure == 0 {
			continue
		}
		text, ms, lead := fmt.Sprintf("%.1f", figure), figure, ours[place]/figure
		if row == rowReads {
			unit, ms, lead = "a second", zoneReaders*milliseconds(time.Second)/figure, 1/lead
		}
		if figure >= 100 {
			text = formatNumber(figure)
		}
		if lead > zoneNoise {
			text = "**" + text + "**"
		}
		texts[place], trips[place] = text, fmt.Sprintf("%.1f", ms/milliseconds(roundTrip))
	}
	return fmt.Sprintf("%s %s (%s)", strings.Join(texts, " / "), unit, strings.Join(trips, " / "))
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
