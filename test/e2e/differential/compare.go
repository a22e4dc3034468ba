package differential

import (
	"cmp"
	"fmt"
	"slices"
)

// compare returns a step in which the observations of two servers differ, and the difference. It returns -1 if
// they agree.
func compare(apache, lockkeeper []observation) (step int, diff string) {
	var pairs [][2]int64 // a zxid of ZooKeeper and the corresponding one of Lockkeeper
	var steps []int      // the step of each pair
	for i := range min(len(apache), len(lockkeeper)) {
		a, b := &apache[i], &lockkeeper[i]
		if a.text != b.text || len(a.zxids) != len(b.zxids) {
			return i, fmt.Sprintf("ZooKeeper:  %s\nLockkeeper: %s", a.text, b.text)
		}
		for k := range a.zxids {
			pairs, steps = append(pairs, [2]int64{a.zxids[k], b.zxids[k]}), append(steps, i)
		}
	}
	if len(apache) != len(lockkeeper) {
		return min(len(apache), len(lockkeeper)), "one server returned more observations"
	}
	return compareOrder(pairs, steps)
}

// compareOrder returns a step whose zxids have a different order on the two servers, or -1. steps has the
// step of each pair.
func compareOrder(pairs [][2]int64, steps []int) (step int, diff string) {
	index := make([]int, len(pairs))
	for i := range index {
		index[i] = i
	}
	slices.SortStableFunc(index, func(i, j int) int { return cmp.Compare(pairs[i][0], pairs[j][0]) })
	for k := 1; k < len(index); k++ {
		p, q := pairs[index[k-1]], pairs[index[k]]
		if (p[0] == q[0]) != (p[1] == q[1]) || p[1] > q[1] {
			return max(steps[index[k-1]], steps[index[k]]), fmt.Sprintf("zxids of steps %d and %d: ZooKeeper has %#x and %#x, Lockkeeper %#x and %#x",
				steps[index[k-1]], steps[index[k]], p[0], q[0], p[1], q[1])
		}
	}
	return -1, ""
}
