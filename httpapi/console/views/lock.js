// A lock: who holds it, who waits, and what blocks them.
import { useState } from '../vendor/hooks.js'
import { get, optional, pathOf } from '../api.js'
import { count, duration, link, protocol, seconds } from '../format.js'
import { useLoad, useSecond } from '../live.js'
import { Age, Clock, Folded, HeldFor, html, Loading, LockLink, NameHeading, nameOf, readsSessions, Table, unknownStart, useAnnounced, Who } from '../parts.js'
import { Action, ForceRelease } from '../actions.js'
import { Client, keepaliveCell, Listed, livenessInterval, loadSessions, reservedUntil } from '../liveness.js'
import { DelayLeft, hasDelay, holderCount, holdersOf, livingHolder } from '../lockdelay.js'
import { isOfJobs, Notices, service } from '../service.js'
import { Timeline } from '../timeline.js'
import { hasFailed, JobFailure, LastRun, loadJobs } from './jobs.js'

const firstRows = 50
const drawnEvents = 200 // for the time line
const listedEvents = 20
const mostRows = 1000 // the API's default maximum for a list

/** Loads the first contenders of a name, and its last events. */
export const loadQueue = (kind, name, limit, events = listedEvents) =>
  Promise.all([get(`${pathOf(kind, name)}?limit=${limit}`), optional(get(`${pathOf('history', name)}?limit=${events}`))])

/** Loads a lock, and what explains it. */
async function load(name, limit) {
  const withHolders = holders => Math.min(holders + limit, mostRows) // the API's limit counts holders and waiters together
  let [lock, history] = await loadQueue('locks', name, withHolders(1), drawnEvents)
  if (lock.holders && (lock.waiters.length < Math.min(lock.waiting, limit) || lock.readers > 0 && livingHolder(lock).state === 'resting')) {
    lock = await get(`${pathOf('locks', name)}?limit=${withHolders(lock.contenders - lock.waiting)}`)
  }
  const [listed, others, blockers] = await Promise.all([
    lock.job || !lock.holder ? optional(loadJobs({ name })) : undefined, // a job that has never run is only in the list
    lock.holder ? undefined : sameName(name),
    lock.holder && optional(get(pathOf('locks', name, 'blockers'))), // the holder may have changed meanwhile
  ])
  return { lock, history, others, blockers, job: listed?.jobs[0] || lock.job }
}

/** Returns the views of a semaphore or barrier with the same name. */
async function sameName(name) {
  const quietly = kind => get(pathOf(kind, name)).catch(() => ({}))
  const [semaphore, barrier, double] = await Promise.all([quietly('semaphores'), quietly('barriers'), quietly('double-barriers')])
  return [semaphore.limit && 'semaphore', (barrier.state === 'closed' || double.total > 0) && 'barrier'].filter(Boolean)
}

export function Lock({ name }) {
  const [limit, setLimit] = useState(firstRows)
  const [releasing, setReleasing] = useState()
  const loaded = useLoad(() => load(name, limit), [limit], change => change.names.includes(name),
    ({ lock }) => lock.holder?.reservation || hasDelay(lock) ? livenessInterval : undefined) // renewals and ends of lock-delays cause no events
  const { lock, history, blockers, others, job } = loaded.data || {}
  const holder = lock && livingHolder(lock)
  const holders = lock ? holdersOf(lock) : []
  const failed = job && (job.overdue || hasFailed(job))
  useAnnounced(lock && (holder?.token || 0), () => holder ? `${nameOf(holder)} holds ${name} now.` : `${name} is free now.`)
  const isOfLateHolder = n => n.kind === 'keepalive_late' && n.session && holders.some(c => c.session === n.session)
  const notices = service.use().notices.filter(n => !isOfJobs(n) && n.names?.includes(name) || isOfLateHolder(n))
  const off = !holder ? 'Nobody holds it' : lock.holders && 'Select one of the readers in their table'
  return html`
    <${NameHeading} name=${name} kind=${job && 'job'}>
      ${lock && html`<${Action} kind=${failed && !holder ? 'danger wide' : 'danger'} off=${off} onClick=${() => setReleasing(holder)}>${holder?.state === 'resting' ? 'End the lock-delay…' : 'Force release…'}<//>`}
    <//>
    <${Loading} ...${loaded} />
    ${lock && html`
      ${failed && html`<${JobFailure} job=${job} />`}
      ${failed && !holder ? html`<p class="quiet">Its lock is free.</p>` : html`<${Summary} lock=${lock} />`}
      ${others?.map(view => html`<p key=${view}>There is a ${view} of this name: <a href=${link(view, name)}>show the ${view}</a>.</p>`)}
      ${(notices.length > 0 || blockers?.chain.length > 1) && html`<section>
        <h2>${blockers?.chain.length > 1 || notices.some(n => !n.ended) ? 'What blocks it' : 'Earlier notices'}</h2>
        ${blockers?.chain.length > 1 && html`<${Chain} blockers=${blockers} />`}
        <${Notices} list=${notices} />
      </section>`}
      ${job && html`<${LastRun} job=${job} />`}
      <div class="columns">
        ${holder && html`<${Folded} title=${holder.state === 'resting' ? 'Former holder' : lock.holders ? 'First reader' : 'Holder'}><${Client} client=${holder} /><//>`}
        <section class="queue">
          ${lock.holders && html`<h2>Readers</h2><${Holders} total=${lock.contenders - lock.waiting} list=${holders.slice(0, limit)} limit=${limit} setLimit=${setLimit} release=${setReleasing} />`}
          <${Queue} total=${lock.waiting} list=${lock.waiters} limit=${limit} setLimit=${setLimit} release=${setReleasing} />
          <${Timeline} loadedAt=${loaded.at} history=${history} contenders=${[...holders, ...lock.waiters.slice(0, firstRows)]} />
        </section>
        <${History} history=${history} />
      </div>
      ${!job && html`<p class="quiet">Elections use the same queue: <a href=${link('election', name)}>show it as an election</a>.</p>`}`}
    ${releasing && html`<${ForceRelease} kind="locks" name=${name} client=${releasing} queue=${{ ...lock, holders }} reload=${loaded.reload} close=${() => setReleasing(undefined)} />`}`
}

/** The answer to most questions, in a sentence. */
function Summary({ lock }) {
  useSecond()
  const holder = livingHolder(lock)
  const others = holderCount(lock) - 1
  const first = lock.waiters[0]
  const resting = holder?.state === 'resting'
  const expired = holdersOf(lock).filter(c => c.state === 'resting').sort((a, b) => Date.parse(a.rests_until) - Date.parse(b.rests_until)).at(-1)
  return html`<p class="summary">
    ${!holder && html`<span class="badge ok">free</span> Nobody holds it.`}
    ${resting && html`<span class="badge warn">lock-delay</span>`}
    ${holder && !resting && html`<span class="badge">${holder.reservation ? 'reservation' : 'held'}</span> <${Who} inSentence client=${holder} /> has held it for <strong><${HeldFor} client=${holder} /></strong>${others > 0 && `, together with ${count(others, 'other reader')}`}.${unknownStart(holder)}`}
    ${holder?.reservation && html` It is reserved<strong>${reservedUntil(holder) || ' until its TTL ends'}</strong>, unless it is renewed or released.`}
    ${expired && html` The session of <${Who} inSentence client=${expired} /> expired. ${expired.mode === 'read' ? 'Its lock-delay blocks only writers,' : 'Nobody gets the lock'} for another <${DelayLeft} client=${expired} />.`}
    ${' '}${lock.waiting > 0 ? html`<strong>${count(lock.waiting, 'client waits', 'clients wait')}</strong>${first && html`, the first for <strong><${Age} since=${first.enqueued} /></strong>`}.` : holder && 'Nobody waits.'}
  </p>`
}

const relations = { held: 'holds', waiting: 'is ahead in the queue of', resting: 'has expired, and left a lock-delay on' }

/** The sessions that block each other, beginning with the holder of this lock. */
export function Chain({ blockers }) {
  const chain = blockers.cycle ? blockers.chain.slice(0, -1) : blockers.chain // the last link of a cycle repeats an earlier one
  return html`<ol class="chain">${chain.map((actor, i) => html`<li key=${i}>
    <${Who} inSentence client=${actor} />
    ${actor.holds && html` ${relations[actor.holds.state]} <${LockLink} name=${actor.holds.name} />`}
    ${actor.waits && html`${actor.holds && ' and'} has waited <strong><${Age} since=${actor.waits.since} /></strong> for <${LockLink} name=${actor.waits.name} />`}
  </li>`)}</ol>
  ${blockers.cycle && html`<p class="problem">✕ This is a deadlock: they wait for each other. Stop one of these programs, or release one of these locks.</p>`}`
}

/** The readers of a lock, or the holders of permits. */
export function Holders({ total, list, limit, setLimit, release, permits }) {
  const showsKeepalives = readsSessions()
  const sessions = useLoad(() => loadSessions(list), [showsKeepalives], () => false, livenessInterval).data || {}
  const head = [['Holder'], ['Held for', showsKeepalives ? 'time wide' : 'time'], ...showsKeepalives ? [['Keepalive', permits ? 'time wide' : 'time']] : [],
    ...permits ? [['Permits', 'time']] : [], ['Protocol', 'word wide'], ['']]
  return html`<${Table} total=${total} noun=${permits ? 'holder' : 'reader'} items=${list} keyOf=${c => c.token} head=${head} empty="All permits are free."
      row=${c => [html`<${Listed} client=${c} session=${sessions[c.session]} />`, html`<${HeldFor} client=${c} />`,
        ...showsKeepalives ? [keepaliveCell(sessions[c.session])] : [], ...permits ? [c.permits || 1] : [], protocol(c.protocol),
        html`<${Action} label=${`Release the ${permits ? 'permits' : 'hold'} of ${nameOf(c)}`} onClick=${() => release(c)}>Release…<//>`]} />
    ${list.length < total && html`<${More} limit=${limit} setLimit=${setLimit} />`}`
}

/** The button below a table that has only the first holders or waiters. */
const More = ({ limit, setLimit }) => html`<p>${limit >= mostRows ? 'The API lists no more.'
  : html`<button type="button" onClick=${() => setLimit(limit === firstRows ? 250 : mostRows)}>Show more</button>`}</p>`

/** The clients that wait, in order. */
export function Queue({ total, list, limit, setLimit, release, permits }) {
  const head = [['Waiting client'], ['Waits for', 'time'], permits ? ['Permits', 'time'] : ['Expected', 'time wide'], ['Protocol', 'word wide'], ['']]
  const expected = c => c.expected_wait ? `${duration(Math.ceil(seconds(c.expected_wait)))} more` : '–'
  return html`<h2>Queue</h2>
    <${Table} total=${total} noun="waiting client" items=${list} keyOf=${c => c.token} head=${head} empty="Nobody waits."
      row=${c => [html`<span class="queued"><span class="position">${c.position}</span> <span><${Listed} client=${c} />${c.mode === 'read' && ' (read)'}</span></span>`, html`<${Age} since=${c.enqueued} />`,
        permits ? c.permits || 1 : expected(c), protocol(c.protocol),
        html`<${Action} label=${`Remove ${nameOf(c)} from the queue`} onClick=${() => release(c)}>Remove…<//>`]} />
    ${list.length < total && html`<${More} limit=${limit} setLimit=${setLimit} />`}`
}

const eventTexts = {
  acquired: 'got it',
  released: 'released it',
  waiting: 'began to wait',
  left: 'stopped waiting',
  deadlock: 'was part of a deadlock',
}
const causes = { expired: 'lost it: its session expired', deleted: 'lost it: its znode was deleted', forced: 'lost it: released by force' }

/** The earlier events of a name. */
export function History({ history }) {
  if (!history) return null
  const events = history.events.slice(0, listedEvents)
  const hasMore = history.events.length > events.length
  return html`<section><h2>Last events</h2>
    <${Table} isPart=${hasMore || !history.complete && events.length > 0} caption=${hasMore ? `The last ${listedEvents}, newest first` : history.complete ? 'Newest first' : 'Newest first; this member no longer knows earlier ones'} empty=${history.complete ? 'No events.' : 'This member knows none. Another one may.'} items=${events}
      keyOf=${e => e.id} head=${[['Time', 'clock'], ['Client'], ['Event', 'event']]}
      row=${e => [html`<${Clock} time=${e.time} />`, html`<${Who} client=${e} />`,
        html`${e.kind === 'lost' ? causes[e.cause] || 'lost it' : eventTexts[e.kind] || e.kind}${e.reason && html` (<bdi>${e.reason}</bdi>)`}`]} />
  </section>`
}
