// The rates of grants, waits and losses since the page was opened. They come from the member's metrics, which count the
// whole cluster. Events would not do: the page gets none while it is hidden, or while the cluster is busy.
import { getText, loginNeeded, now, shared } from './api.js'
import { clock, number } from './format.js'
import { useLoad } from './live.js'
import { html } from './parts.js'

/** @typedef {{from: number, to: number, measured: number, grants: number, waits: number, losses: number}} Interval times in milliseconds */

/** @type {{get: () => {intervals: Interval[], problem?: string}, set: Function, use: () => {intervals: Interval[], problem?: string}}} */
const rates = shared({ intervals: [] })
const mostIntervals = 240 // beyond this, neighbours are merged
const shortestInterval = 1000 // milliseconds; in a shorter one, a single grant would look like a peak
const lowestScale = 0.2 // per second; else one loss in a long interval would fill the chart
const shortestAxis = 300_000 // milliseconds; else the first interval would fill the chart's width
const headroom = 1.25 // the scale ends above the peak
const series = { grants: 'Grants', waits: 'Waits', losses: 'Losses' }
let previous // the counters of the last sample

/**
 * Returns the counters in a text of Prometheus metrics. Grants do not include permits that a semaphore grants without a
 * wait. A wait is a request that joined a queue behind another one. So it includes a reader that joins other readers, and
 * excludes the first waiter of a semaphore. A loss is a hold that expired, was released by force, or whose znode was deleted.
 */
function countersOf(text) {
  const lines = text.split('\n')
  const sum = start => lines.filter(l => l.startsWith(start)).reduce((total, l) => total + Number(l.slice(l.lastIndexOf(' '))), 0)
  return {
    process: sum('process_start_time_seconds '),
    grants: sum('lockkeeper_lock_wait_seconds_count '),
    waits: sum('lockkeeper_lock_queue_length_count ') - sum('lockkeeper_lock_queue_length_bucket{le="0"} '),
    losses: sum('lockkeeper_lock_lost_total{'),
  }
}

/** Returns half as many intervals, with the same sums. */
const merged = intervals => intervals.flatMap((a, i) => {
  const b = intervals[i + 1]
  if (i % 2) return []
  return b ? { from: a.from, to: b.to, measured: a.measured + b.measured, grants: a.grants + b.grants, waits: a.waits + b.waits, losses: a.losses + b.losses } : a
})

async function sample() {
  if (loginNeeded.get() || Math.abs(Date.now() - previous?.at) < shortestInterval) return
  let { intervals } = rates.get()
  let text
  try {
    text = await getText('/metrics')
  } catch (error) {
    return rates.set({ intervals, problem: error.message })
  }
  const a = previous, b = previous = { ...countersOf(text), at: Date.now() }
  const next = a && { from: a.at, to: b.at, measured: b.at - a.at, grants: b.grants - a.grants, waits: b.waits - a.waits, losses: b.losses - a.losses }
  // Counters of different processes cannot be compared, so a restart of the member leaves a gap.
  if (next && a.process === b.process && next.measured > 0 && Math.min(next.grants, next.waits, next.losses) >= 0) intervals = [...intervals, next]
  rates.set({ intervals: intervals.length > mostIntervals ? merged(intervals) : intervals })
}

/** Samples the counters: often while the charts are shown, else seldom. enabled is false until the page may ask. */
export const useRates = (enabled, shown) => useLoad(async () => enabled && sample(), [enabled, shown], () => false, shown ? 5000 : 30_000)

const perSecond = rate => `${rate >= 100 ? number(Math.round(rate)) : Number(rate.toPrecision(2))}/s`

function Chart({ intervals, name }) {
  const rateOf = i => 1000 * i[name] / i.measured
  const last = intervals.at(-1)
  const peak = Math.max(0, ...intervals.map(rateOf))
  const total = intervals.reduce((sum, i) => sum + i[name], 0)
  const x = time => (100 - 100 * (last.to - time) / Math.max(last.to - intervals[0].from, shortestAxis)).toFixed(2)
  const y = i => (100 - 100 * rateOf(i) / Math.max(peak * headroom, lowestScale)).toFixed(2)
  const bars = intervals.filter(i => i[name] > 0).map(i => `M${x(i.from)} 100V${y(i)}H${x(i.to)}V100Z`).join('')
  const line = intervals.map((i, n) => `${i.from === intervals[n - 1]?.to ? 'L' : 'M'}${x(i.from)} ${y(i)}H${x(i.to)}`).join('')
  return html`<figure class=${name}>
    <figcaption>${series[name]} <strong>${last ? perSecond(rateOf(last)) : '–'}</strong></figcaption>
    <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true"><path class="area" d=${bars} /><path class="line" d=${line} /></svg>
    <p class="quiet"><span>${number(total)} in total</span> <span>peak ${perSecond(peak)}</span></p>
  </figure>`
}

/** A chart for each rate. */
export function Rates() {
  const { intervals, problem } = rates.use()
  const byMember = time => clock(time + now() - Date.now())
  return html`<section>
    <h2>Activity <span class="quiet">${intervals.length ? `${byMember(intervals[0].from)} to ${byMember(intervals.at(-1).to)}` : 'since this page was opened'}</span></h2>
    ${problem && html`<p class="stale">! The rates are not up to date. <bdi>${problem}</bdi></p>`}
    <div class="rates">${Object.keys(series).map(name => html`<${Chart} key=${name} name=${name} intervals=${intervals} />`)}</div>
  </section>`
}
