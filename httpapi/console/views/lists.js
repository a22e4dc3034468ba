// The names in use, by kind. The member filters them by name and owner, and sorts locks by waits, holds or queues.
import { get, me } from '../api.js'
import { count, link, number } from '../format.js'
import { useLoad } from '../live.js'
import { Age, Heading, HeldFor, html, Loading, LockLink, Table } from '../parts.js'
import { delayInterval, HeldBy, lateAmong, Listed } from '../liveness.js'
import { formerLeader, holderCount, waitingIn } from '../lockdelay.js'
import { readsAllNames } from '../service.js'

const pageSize = 100

const orders = {
  locks: { '': 'By name', waiting: 'Longest waits', held: 'Longest holds', queue: 'Longest queues' },
  semaphores: { '': 'By name', waiting: 'Longest waits' },
}

export const leftOut = 'The longest waits and holds leave out elections, and locks and permits that an application holds as long as it runs.'

const who = (client, holds) => html`<${Listed} client=${client} holds=${holds} />`
const named = (client, holds) => html`<${Listed} inSentence client=${client} holds=${holds} />`
const age = since => html`<${Age} since=${since} />`
const heldFor = client => html`<${HeldFor} client=${client} />`
export const permitsInUse = s => `${number(s.in_use)} of ${count(s.limit, 'permit')}`
export const permitHolders = s => html`${count(s.holding, 'client')}${lateAmong('semaphores', s.name)}`
const participants = b => `${number(b.total)}${b.count ? ` of ${number(b.count)}` : ''}`

/** Returns the view that shows an entry of /v1/names. A fence has the name of its lock. */
export const viewOf = kind => ({ double_barrier: 'barrier', fence: 'lock' })[kind] || kind

/** The state of an entry of /v1/names, in a few words. */
const states = {
  lock: l => html`${l.holder ? html`${holderCount(l) > 0 && 'held by '}<${HeldBy} inSentence lock=${l} />` : 'free'}${l.waiting > 0 && ` (${number(l.waiting)} waiting)`}`,
  election: e => e.leader ? html`led by ${named(e.leader, e.name)}` : formerLeader(e) ? named(formerLeader(e)) : 'no leader',
  semaphore: s => html`${permitsInUse(s)} in use by ${permitHolders(s)}${s.waiting > 0 && ` (${number(s.waiting)} waiting)`}`,
  barrier: b => html`closed${b.owner && html` by ${named(b)}`}`,
  double_barrier: b => `${b.state}, ${participants(b)} entered`,
  fence: f => `highest token ${f.highest}`,
}

/**
 * The lists, by their view and route. kind is that of the entries; head and cells are the columns after the name. polls
 * marks lists whose changes cause no events. note says what a reader would not expect of the list.
 */
export const lists = {
  locks: {
    title: 'Locks', noun: 'lock', kind: 'lock', head: [['Held by'], ['Held for', 'time'], ['Waiting', 'time']],
    note: 'Elections are in this list, too: they use the same queues.',
    cells: l => [html`<${HeldBy} lock=${l} />`, heldFor(l.holder), number(l.waiting)],
  },
  semaphores: {
    title: 'Semaphores', noun: 'semaphore', kind: 'semaphore', head: [['Permits in use', 'time'], ['Held by', 'wide'], ['Waiting', 'time']],
    cells: s => [`${number(s.in_use)} of ${number(s.limit)}`, permitHolders(s), number(s.waiting)],
  },
  elections: {
    title: 'Elections', noun: 'election', kind: 'election', head: [['Leader'], ['Leads for', 'time'], ['Waiting', 'time']],
    note: 'An election that a ZooKeeper client leads appears under Locks, unless it uses Curator’s LeaderLatch.',
    cells: e => [who(e.leader || formerLeader(e), e.name), heldFor(e.leader), number(waitingIn(e))],
  },
  barriers: {
    title: 'Barriers', noun: 'closed barrier', kind: 'barrier', polls: true, head: [['Closed by'], ['Closed for', 'time']],
    note: 'Barriers that ZooKeeper clients have closed are not in this list. Clients that wait at a barrier are not recorded.',
    cells: b => [who(b), age(b.since)],
  },
  'double-barriers': {
    title: 'Double barriers', noun: 'double barrier', kind: 'double_barrier', polls: true, head: [['State'], ['Entered', 'time']],
    cells: b => [b.state, participants(b)],
  },
  fences: {
    title: 'Fences', noun: 'fence', kind: 'fence', polls: true, head: [['Highest token', 'time']],
    cells: f => [html`<code>${f.highest}</code>`],
  },
  names: {
    title: 'All kinds', noun: 'result', head: [['Kind', 'word'], ['State']],
    cells: n => [n.kind.replace('_', ' '), states[n.kind]?.(n)],
  },
}

/** A table with the entries of a list. After a search by owner, it has a column for the holder or waiter that matches. */
export function Entries({ list, items, caption, empty, order }) {
  const matches = items.some(item => item.match)
  const match = ({ match: c, owner, kind = list.kind }) => c ? html`${named(c)} ${{ waiting: 'waits', held: kind === 'election' ? 'leads' : 'holds' }[c.state]}`
    : owner ? html`${named({ owner })} closed it` : 'a participant'
  // A phone has room only for the columns that explain the search or the order.
  const onPhone = matches ? ['Kind'] : order && ['Held by', 'Permits in use', { waiting: 'Longest wait', held: 'Held for', queue: 'Waiting' }[order]]
  const columns = [...list.head, ...(order ? [['Longest wait', 'time']] : [])]
  const head = [['Name'], ...(matches ? [['Matching client']] : []),
    ...columns.map(([text, kind = '']) => [text, !onPhone || onPhone.includes(text) ? kind : `${kind} wide`])]
  return html`<${Table} isPart caption=${caption} empty=${empty} items=${items} keyOf=${item => `${item.kind} ${item.name}`} head=${head}
    row=${item => [html`<${LockLink} name=${item.name} view=${viewOf(item.kind || list.kind)} />`, ...(matches ? [match(item)] : []), ...list.cells(item),
      ...(order ? [age(item.first_waiter?.enqueued)] : [])]} />`
}

/** The fields that select the entries of a list. ownerField has the label and the example of the third one, if there is one. */
export function Filter({ view, prefix, contains, owner, order, ownerField }) {
  const search = event => {
    event.preventDefault()
    const form = new FormData(event.target)
    const text = field => String(form.get(field) || '').trim()
    location.hash = link(view, text('prefix').replace(/^\//, ''), { contains: text('contains'), owner: text('owner'), order })
  }
  const field = (name, value, label, example) => html`<label>${label} <input name=${name} defaultValue=${value} autocomplete="off" autocapitalize="off" spellcheck=${false} placeholder=${example} /></label>`
  return html`<form class="fields filter" onSubmit=${search}>
    ${field('prefix', prefix, 'Name begins with', 'orders/')}
    ${field('contains', contains, 'Name contains')}
    ${ownerField && field('owner', owner, ...ownerField)}
    <button type="submit">Show</button>
  </form>`
}

export const limitedNote = () => me.get() && !readsAllNames() ? 'The list has only the names that your account may read. ' : ''

export function List({ view, name: prefix, query }) {
  const list = lists[view]
  const { after = '', contains = '' } = query
  const hasOwners = view !== 'fences'
  const owner = hasOwners && query.owner || ''
  const order = orders[view] && !owner && query.order || '' // the member sorts a search by owner only by name
  const limit = Number(query.limit) || pageSize
  const parameters = new URLSearchParams(Object.entries({ prefix, contains, owner, after, order, limit: String(limit) }).filter(([, v]) => v))
  const isListed = name => name.startsWith(prefix) && name.toLowerCase().includes(contains.toLowerCase())
  const itemsOf = page => page?.[view.replace('-', '_')] || []
  const loaded = useLoad(() => get(`${view}?${parameters}`), [String(parameters)], change => !list.polls && change.names.some(isListed),
    list.polls ? 5000 : page => delayInterval(itemsOf(page)))
  const items = itemsOf(loaded.data)
  const next = loaded.data?.next
  const here = changes => link(view, prefix, { contains, owner, order, ...changes })
  const isCut = loaded.data?.more // a sorted list has no next page
  const leavesOut = order === 'waiting' || order === 'held'
  const filtered = prefix || contains || owner
  return html`
    <${Heading} title=${prefix || list.title}>${list.title}${prefix && html` <bdi class="name">${prefix}</bdi>…`}<//>
    <nav class="kinds" aria-label="Kinds">${Object.entries(lists).map(([other, { title }]) =>
      html`<a key=${other} href=${link(other, prefix, { contains, owner })} aria-current=${other === view ? 'true' : undefined}>${title}</a>`)}</nav>
    <${Filter} view=${view} prefix=${prefix} contains=${contains} owner=${owner} order=${order} ownerField=${hasOwners && ['Owner or address', 'billing@a1']} />
    ${orders[view] && !owner && html`<nav aria-label="Order">${Object.entries(orders[view]).map(([value, text]) =>
      html`<a key=${value} href=${here({ order: value })} aria-current=${value === order ? 'true' : undefined}>${text}</a>`)}</nav>`}
    <${Loading} ...${loaded} />
    ${loaded.data && html`
      <${Entries} list=${list} items=${items} order=${order}
        caption=${html`${isCut && 'The first '}${count(items.length, list.noun)}${after && html`, after <bdi>${after}</bdi>`}${next ? '; more on the next page' : ''}`}
        empty=${after ? 'This page is empty.' : filtered ? `No ${list.kind ? list.noun : 'name'} matches.` : leavesOut ? 'None.' : `There is no ${list.kind ? list.noun : 'name'} in use.`} />
      <p class="buttons pages">
        ${after && html`<a href=${here()}>First page</a>`}
        ${isCut && limit < 1000 && html`<a href=${here({ limit: '1000' })}>Show more</a>`}
        ${next && html`<a href=${here({ after: next })}>Next page</a>`}
      </p>
      <p class="quiet">${limitedNote()}${leavesOut ? leftOut : list.note}</p>`}`
}
