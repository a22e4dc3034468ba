// The first view: does the service cause a problem, which locks need attention, and who holds them?
import { get } from '../api.js'
import { count, link, number } from '../format.js'
import { useLoad } from '../live.js'
import { Age, Heading, HeldFor, html, Loading, LockLink, Table, useAnnounced } from '../parts.js'
import { delayInterval, HeldBy, Listed } from '../liveness.js'
import { Rates } from '../rates.js'
import { isOfMember, knowsMembers, Notices, readsAllNames, service, verdict } from '../service.js'
import { JobCount } from './jobs.js'
import { leftOut, permitHolders, permitsInUse } from './lists.js'
import { Chain } from './lock.js'

const rows = 10

const holder = lock => html`<${HeldBy} lock=${lock} />`

async function load() {
  const [locks, semaphores, held, deadlocks] = await Promise.all([
    get(`locks?order=waiting&limit=${rows}`),
    get(`semaphores?order=waiting&limit=${rows}`),
    get(`locks?order=held&limit=${rows}`),
    readsAllNames() ? get('deadlocks?limit=5') : undefined,
  ])
  const waiting = [...locks.locks.map(l => ({ ...l, kind: 'lock' })), ...semaphores.semaphores.map(s => ({ ...s, kind: 'semaphore' }))]
    .sort((a, b) => Date.parse(a.first_waiter?.enqueued) - Date.parse(b.first_waiter?.enqueued))
  const cut = ['lock', 'semaphore'].filter((kind, i) => [locks, semaphores][i].more || waiting.slice(rows).some(w => w.kind === kind))
  return { waiting: waiting.slice(0, rows), cut, held: held.locks, deadlocks }
}

export function Overview() {
  const s = service.use()
  const loaded = useLoad(load, [], undefined, data => delayInterval(data.waiting))
  const { waiting, cut, held, deadlocks } = loaded.data || {}
  const notices = s.notices.toSorted((a, b) => Number(!!a.ended) - Number(!!b.ended) || Number(isOfMember(b)) - Number(isOfMember(a)))
  const active = notices.filter(n => !n.ended).length
  useAnnounced(s.at ? active : undefined, (now, before) => now > before && count(now - before, 'new notice') + '.')
  useAnnounced(s.at ? verdict(s).title : undefined, title => title + '.')
  return html`
    <${Heading}>Overview<//>
    <${Facts} s=${s} />
    ${deadlocks?.total > 0 && html`<${Deadlocks} deadlocks=${deadlocks} />`}
    ${notices.length > 0 && html`<section><h2>Notices</h2><${Notices} list=${notices} /></section>`}
    <${Rates} />
    <${Loading} ...${loaded} />
    ${loaded.data && html`
      <section><h2>Longest waits</h2>
        <${Table} caption="Locks and semaphores with the client that has waited longest" items=${waiting} keyOf=${l => `${l.kind} ${l.name}`} empty="None."
          head=${[['Name'], ['Longest wait', 'time'], ['Held by'], ['First waiter', 'wide'], ['Waiting', 'time wide']]}
          row=${l => [html`<${LockLink} name=${l.name} view=${l.kind} />`, html`<${Age} since=${l.first_waiter?.enqueued} />`,
            l.kind === 'lock' ? holder(l) : html`${permitHolders(l)} <span class="quiet">(${permitsInUse(l)})</span>`,
            html`<${Listed} client=${l.first_waiter} />`, number(l.waiting)]} />
        ${cut.length > 0 && html`<p class="buttons pages">${cut.map(kind => html`<a key=${kind} href=${link(`${kind}s`, '', { order: 'waiting' })}>Show more ${kind}s</a>`)}</p>`}
      </section>
      <section><h2>Longest holds</h2>
        <${Table} caption="Locks that have had the same holder longest" items=${held} keyOf=${l => l.name} empty="None."
          head=${[['Lock'], ['Held for', 'time'], ['Held by'], ['Waiting', 'time']]}
          row=${l => [html`<${LockLink} name=${l.name} />`, html`<${HeldFor} client=${l.holder} />`, holder(l), number(l.waiting)]} />
        ${held.length === rows && html`<p><a href=${link('locks', '', { order: 'held' })}>Show more</a></p>`}
      </section>
      <p class="quiet">${leftOut}</p>`}`
}

/** The state of the service, and its size. */
function Facts({ s }) {
  const v = verdict(s)
  if (!s.status) return null
  const { members, leader, sessions, locks } = s.status
  return html`<p class="summary">
    ${v.level === 'warn' && html`<strong>${v.title}.</strong> ${v.text} `}
    ${members.length > 0 && knowsMembers(s) && html`<a href=${link('members')}>${number(members.filter(m => m.online).length)} of ${count(members.length, 'member')}</a> online${leader ? html`, <bdi>${leader}</bdi> leads` : ', no leader'}.`}
    ${` ${count(locks, 'lock is', 'locks are')} in use, ${count(sessions, 'session is', 'sessions are')} open.`}<${JobCount} />
  </p>`
}

/** Clients that wait for each other. */
function Deadlocks({ deadlocks }) {
  return html`<section class="deadlocks"><h2>${count(deadlocks.total, 'deadlock')}</h2>
    <p>These clients wait for each other. Stop one of the programs, or open one of the locks and release it by force.</p>
    ${deadlocks.deadlocks.map((d, i) => html`<${Chain} key=${i} blockers=${{ chain: d.cycle }} />`)}
  </section>`
}
