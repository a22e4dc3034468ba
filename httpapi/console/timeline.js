// The recent holds and waits of a lock on a time line, with one lane for each client.
import { useRef } from './vendor/hooks.js'
import { now } from './api.js'
import { clock, count, duration } from './format.js'
import { html, nameOf, Who } from './parts.js'

/** @typedef {{client: object, kind: 'wait'|'hold'|'lost'|'either', from: number, to?: number, cut?: boolean}} Span to is absent while it lasts; cut: it began before from; either: a hold that may begin with a wait */

const mostLanes = 10

/**
 * Returns the holds and waits: those that have ended from the events, and the others from the queue.
 * @param {object[]} events newest first
 * @param {object[]} contenders
 * @returns {Span[]}
 */
function spansOf(events, contenders) {
  /** @type {Span[]} */
  const spans = []
  const begun = new Map() // the time of a token's last event
  const waited = new Set(), ended = new Set() // tokens
  const oldest = Date.parse(events.at(-1)?.time)
  for (const e of events.toReversed()) {
    const time = Date.parse(e.time)
    const kind = { acquired: begun.has(e.token) && 'wait', left: 'wait', released: 'hold', lost: 'lost' }[e.kind]
    if (kind) spans.push({ client: e, kind, from: begun.get(e.token) ?? oldest, to: time, cut: !begun.has(e.token) })
    if (kind === 'wait') waited.add(e.token)
    if (e.kind === 'waiting' || e.kind === 'acquired') begun.set(e.token, time)
    else if (kind) ended.add(e.token)
  }
  for (const c of contenders.filter(c => !ended.has(c.token) && c.state !== 'resting')) { // the events may be newer than the queue
    const enqueued = Date.parse(c.enqueued), since = Date.parse(c.since)
    if (c.state === 'waiting') spans.push({ client: c, kind: 'wait', from: enqueued })
    else spans.push({ client: c, kind: c.since_unknown ? 'either' : 'hold', from: since })
    if (c.state !== 'waiting' && enqueued < since && !waited.has(c.token)) spans.push({ client: c, kind: 'wait', from: enqueued, to: since })
  }
  return spans.filter(s => Number.isFinite(s.from))
}

const clientOf = span => span.client.owner?.trim() || span.client.session || span.client.token

/**
 * Returns the lanes to draw. Clients with the latest holds get a lane first. The clients in drawn keep their order, so that
 * a busy lock's lanes do not jump; new ones follow in the order of their first span.
 */
function lanesOf(spans, drawn) {
  const lanes = [...Map.groupBy(spans, clientOf).values()]
  const lastHold = lane => Math.max(0, ...lane.filter(s => s.kind !== 'wait').map(s => s.to ?? Number.MAX_SAFE_INTEGER))
  const first = lane => Math.min(...lane.map(s => s.from))
  const waitsNow = lane => lane.some(s => s.kind === 'wait' && s.to === undefined)
  const next = lanes.filter(waitsNow).sort((a, b) => first(a) - first(b)).slice(0, 3) // earlier holders must not hide all waiters
  const byHold = lanes.toSorted((a, b) => lastHold(b) - lastHold(a) || first(a) - first(b))
  const rank = lane => drawn.includes(clientOf(lane[0])) ? drawn.indexOf(clientOf(lane[0])) : mostLanes
  return { total: lanes.length, lanes: [...new Set([...next, ...byHold])].slice(0, mostLanes).sort((a, b) => rank(a) - rank(b) || first(a) - first(b)) }
}

const length = ms => ms < 1000 ? `${Math.max(0, Math.round(ms))}ms` : duration(ms / 1000)

function describe(span, end) {
  const time = `${span.cut ? 'at least ' : span.kind === 'either' ? 'at most ' : ''}${length((span.to ?? end) - span.from)}`
  if (span.to === undefined) return `has ${span.kind === 'wait' ? 'waited' : 'held it'} for ${time}`
  return { wait: `waited for ${time}`, hold: `held it for ${time}`, lost: `lost it after ${time}` }[span.kind]
}

/** The time line ends at loadedAt, by this computer's clock: the page does not know whether a hold has lasted longer. */
export function Timeline({ history, contenders, loadedAt }) {
  const drawn = useRef([])
  const { lanes, total } = lanesOf(spansOf(history?.events || [], contenders), drawn.current)
  drawn.current = lanes.map(lane => clientOf(lane[0]))
  const spans = lanes.flat()
  if (!spans.length) return null
  const lasts = spans.some(s => s.to === undefined)
  const start = Math.min(...spans.map(s => s.from))
  const end = Math.max(start + 1, lasts ? loadedAt + now() - Date.now() : 0, ...spans.map(s => s.to ?? s.from))
  const percent = ms => `${(100 * Math.max(0, ms) / (end - start)).toFixed(2)}%`
  const bar = (s, i) => html`<span key=${i} class=${s.kind} title=${`${nameOf(s.client)} ${describe(s, end)}, from ${clock(s.from)}`}
    style=${{ left: `min(${percent(s.from - start)}, 100% - 3px)`, width: percent((s.to ?? end) - s.from) }}></span>`
  return html`<div class="recent"><h2>Holds and waits</h2>
    <div class="timeline">
      ${lanes.map(lane => html`<div class="client"><${Who} client=${lane.at(-1).client} /></div>
        <div class="lane" role="img" aria-label=${lane.slice(-5).map(s => describe(s, end)).join(', ')}>${lane.map(bar)}</div>`)}
      <div class="axis"><span>${clock(start)}</span><span>← ${length(end - start)} →</span><span>${clock(end)}</span></div>
    </div>
    <p class="legend"><span class="hold"></span> hold <span class="wait"></span> wait <span class="lost"></span> hold that was lost
      ${spans.some(s => s.kind === 'either') && html`<span class="either"></span> wait or hold`}
      ${total > lanes.length && html`<span class="more">Only ${count(lanes.length, 'client is', 'clients are')} shown.</span>`}</p>
  </div>`
}
