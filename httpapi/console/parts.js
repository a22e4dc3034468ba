// Parts that several views use. Owners, reasons and names are texts that clients have chosen: html makes text nodes of
// them, and <bdi> keeps their direction of writing from changing the text around them.
import { h } from './vendor/preact.js'
import { useEffect, useLayoutEffect, useRef, useState } from './vendor/hooks.js'
import htm from './vendor/htm.js'
import { loginNeeded, may, shared } from './api.js'
import { age, clock, count, duration, link, number, protocol, seconds } from './format.js'
import { useSecond } from './live.js'

export const html = htm.bind(h)

/** The time since a time of the API, such as "9m 12s". */
export function Age({ since }) {
  useSecond()
  if (!since) return '–'
  return html`<time datetime=${since} title=${`since ${clock(since)} (${since})`}>${duration(age(since))}</time>`
}

/** How long a client has held its lock. A member that has not seen the grant knows only when the client joined the queue. */
export function HeldFor({ client }) {
  if (!client || client.state === 'resting') return '–'
  return html`${client.since_unknown && html`<span class="bound">at most </span>`}<${Age} since=${client.since} />`
}

/** The sentence that explains the words "at most" of HeldFor. */
export const unknownStart = client => client.since_unknown && ' This member knows only when it joined the queue, so that may include a wait.'

/** A time of the API by the local clock. */
export const Clock = ({ time }) => time ? html`<time datetime=${time} title=${time}>${clock(time)}</time>` : '–'

/** Lets lines break between the parts of a name or owner, such as "orders/42" or "ann@a1.example.com". */
export const breakable = text => text.split(/(?<=\/)(?!\/)|(?=@|:\w|\.[a-z])/).flatMap((part, i) => i ? [h('wbr', null), part] : part)

/** Returns a client's owner. Many candidates of elections have only a value. */
const ownerOf = client => client?.owner?.trim() ? client.owner : client?.value?.trim()

/** Whether the account may read the sessions of other clients. */
export const readsSessions = () => may('operator')

/** A link to a session, or only its text if the account may not follow it. */
const SessionLink = ({ id, children }) => id && readsSessions() ? html`<a href=${link('session', id)}>${children}</a>` : children

/** A client, with a link to its session. In a sentence, a long owner is cut off. */
export function Who({ client, inSentence }) {
  if (!client) return '–'
  const owner = ownerOf(client)
  const text = owner ? html`<bdi class=${!inSentence && 'who'} title=${owner}>${breakable(inSentence ? shorten(owner) : owner)}</bdi>`
    : html`<span class="quiet">unnamed client</span>`
  return html`<${SessionLink} id=${client.session}>${text}<//>`
}

/** A client as a plain text, for sentences and labels. */
export const nameOf = client => ownerOf(client) ? shorten(ownerOf(client)) : client?.session ? `session ${client.session}` : 'a client'

/** Returns the beginning of a long text. */
export const shorten = (text, most = 60) => [...text].length > most ? [...text].slice(0, most).join('') + '…' : text

export const LockLink = ({ name, view = 'lock' }) => html`<a href=${link(view, name)}><bdi class="name who" title=${name}>${breakable(name)}</bdi></a>`

/** Links to locks. */
export const Names = ({ names = [] }) => names.slice(0, 5).map(name => html`<span key=${name}> · <${LockLink} name=${name} /></span>`)

const mainRows = ['reason', 'address', 'keepalive', 'renewal', 'value']

/** A description list of rows [name, value]. It leaves out rows without a value. */
export const Rows = ({ rows }) => html`<dl>${rows.map(([key, value], i) => value ? html`<div key=${i} class=${!mainRows.includes(key) && 'minor'}><dt><bdi>${key}</bdi></dt><dd>${value}</dd></div>` : null)}</dl>`

/** A section about a client. A phone shows only its main rows until the user asks for all, so that the queue is in sight. */
export function Folded({ title, children }) {
  const [open, setOpen] = useState(false)
  return html`<section class=${!open && 'folded'}><h2>${title}</h2>${children}
    <button type="button" class="unfold" aria-expanded=${String(open)} onClick=${() => setOpen(!open)}>${open ? 'Fewer details' : 'All details'}</button>
  </section>`
}

const pairs = entries => entries.length > 0 && entries.map(([k, v]) => html`<span key=${k} class="pair"><bdi>${k}</bdi>=<bdi>${v}</bdi></span> `)

/**
 * Returns the row for a session's labels, without those that repeat its protocol and address. A client chooses its labels,
 * so they get no rows of their own, where they would look like the member's statements.
 */
export const labelsRow = session => ['labels', pairs(Object.entries(session?.labels || {})
  .filter(([key, value]) => value !== (key === 'door' ? session.protocol : key === 'address' && session.address)))]

/** Returns the row with the start of a client's hold or wait, or with the end of its lock-delay. */
function timeRow(client) {
  if (client.state === 'resting') return ['lock-delay', html`until <${Clock} time=${client.rests_until} />`]
  if (client.state === 'waiting') return ['since', html`<${Clock} time=${client.enqueued} />, for <${Age} since=${client.enqueued} />`]
  return ['since', html`<${Clock} time=${client.since} />${client.since_unknown && ' or later'}, for <${HeldFor} client=${client} />`]
}

/** The details of a client. liveness has the rows about its session. brief leaves out rows that a decision does not need. */
export function Details({ client, session, liveness, brief }) {
  const rows = [
    ['owner', client.owner !== client.value && client.owner && html`<bdi>${client.owner}</bdi>`],
    ['reason', client.reason && html`<bdi>${client.reason}</bdi>`],
    timeRow(client),
    ...liveness,
    ['protocol', !session?.protocol && client.protocol && protocol(client.protocol)],
    ['value', client.value && html`<bdi>${client.value}</bdi>`],
    ['priority', client.priority],
    ['permits', client.permits],
    ['mode', client.mode],
    ['session', !brief && client.session && html`<${SessionLink} id=${client.session}><code>${client.session}</code><//>${session && `, TTL ${duration(seconds(session.ttl))}`}`],
    labelsRow(session),
    ['metadata', pairs(Object.entries(client.metadata || {}))],
    ['token', html`<code>${client.token}</code>`],
    ['znode', !brief && client.znode && html`<code>${client.znode}</code>`],
  ]
  return html`<${Rows} rows=${rows} />`
}

/**
 * A table. While one of its rows has the focus, updates neither move nor remove rows: new ones come last, and those that
 * are gone become grey, and stay if they are near the focus. isPart means that the list is incomplete, and shows the caption.
 * Otherwise the caption is only for screen readers. Both can follow from the list's total and its noun.
 */
export function Table({ items, total, noun, isPart = items.length < total, caption, head, keyOf, row, empty }) {
  caption ??= `${isPart ? `The first ${number(items.length)} of ` : ''}${count(total, noun)}`
  const body = useRef()
  const shown = useRef([])
  const [, draw] = useState({})
  const latest = new Map(items.map(item => [String(keyOf(item)), item]))
  /** @type {{key: unknown, item: unknown, gone?: boolean}[]} */
  let rows = [...latest].map(([key, item]) => ({ key, item }))
  const focused = [...body.current?.rows || []].findIndex(r => r.contains(document.activeElement))
  if (focused >= 0) {
    const kept = shown.current.map(old => ({ ...old, item: latest.get(old.key) ?? old.item, gone: !latest.has(old.key) }))
      .filter((r, i) => !r.gone || Math.abs(i - focused) <= 100)
    const known = new Set(kept.map(r => r.key))
    rows = [...kept, ...rows.filter(r => !known.has(r.key))]
  }
  shown.current = rows
  if (!rows.length && total > 0) return html`<p>${count(total, noun)}.</p>` // the response had no room for them
  if (!rows.length) return empty ? html`<p class="quiet">${empty}</p>` : null
  return html`<div class="scroll"><table>
    <caption class=${!isPart && 'heard'}>${caption}</caption>
    <thead><tr>${head.map(([text, kind]) => html`<th key=${text} scope="col" class=${kind}>${text || html`<span class="heard">Actions</span>`}</th>`)}</tr></thead>
    <tbody ref=${body} onFocusOut=${event => event.currentTarget.contains(event.relatedTarget) || draw({})}>
      ${rows.map(({ key, item, gone }) => html`<tr key=${key} class=${gone && 'gone'}>${row(item).map((cell, i) =>
        i === 0 ? html`<th key=${i} scope="row" class=${head[i][1]}>${cell}</th>` : html`<td key=${i} class=${head[i][1]}>${cell}</td>`)}</tr>`)}
    </tbody>
  </table></div>`
}

/**
 * Scrolls to an element when it appears. Use it as the ref of a message that the user must not miss.
 * @param {Element | null} element
 */
export function reveal(element) {
  element?.scrollIntoView({ block: 'nearest' })
}

/** An error, with the advice of the member. */
export const Problem = ({ error }) => html`<p class="problem" role="alert">✕ <bdi>${error.message}</bdi>${error.fix && !error.message.includes(error.fix) && html`<br /><bdi>${error.fix}</bdi>`}</p>`

/** When the data of the current view were requested, by this computer's clock; 0: the view has no data. */
export const viewLoaded = shared(0)

/** What a view shows in place of its data, or above them if they are old. */
export function Loading({ data, error, at, waitsSince }) {
  useSecond()
  useLayoutEffect(() => {
    viewLoaded.set(at)
    return () => viewLoaded.set(0)
  }, [at])
  const waits = waitsSince() > 0 && Date.now() - waitsSince() > 2000
  if (!data) return error ? html`<${Problem} error=${error} />` : html`<p class="quiet">${waits && 'The member has not answered yet…'}</p>`
  const old = duration((Date.now() - at) / 1000)
  return (error || waits) && html`<p class="stale">! These data are ${old} old. <bdi>${error ? error.message : 'The member has not answered yet.'}</bdi></p>`
}

/** The heading of a view, beside the button of its action. The focus moves to it when the view opens. */
export function Heading({ title, children = title, action }) {
  const heading = useRef()
  useEffect(() => { document.title = title ? `${title} – Lockkeeper` : 'Lockkeeper' }, [title])
  useLayoutEffect(() => { if (navigated.get()) heading.current.focus() }, [])
  return html`<header class="view"><h1 tabindex="-1" ref=${heading}>${children}</h1>${action}</header>`
}

/** The heading of a lock, or of another kind of name. */
export const NameHeading = ({ name, kind, children }) =>
  html`<${Heading} title=${name} action=${children}><bdi class="name">${name}</bdi>${kind && html` <span class="quiet">${kind}</span>`}<//>`

/** Whether the user has opened another view since the page was loaded. */
export const navigated = shared(false)

// Screen readers read changes aloud, at most every 10 seconds.
const announcement = shared('')
const quiet = 10_000
let waiting = [], timer = 0, last = 0

/** Lets a screen reader say a sentence soon. */
export function announce(sentence) {
  if (!waiting.includes(sentence)) waiting.push(sentence)
  timer ||= setTimeout(() => {
    announcement.set(waiting.join(' '))
    waiting = []
    timer = 0
    last = Date.now()
  }, Math.max(100, last + quiet - Date.now()))
}

export function Announcements() {
  const loggedOut = loginNeeded.use()
  useEffect(() => { // the sentences were for the former account
    waiting = []
    announcement.set('')
  }, [loggedOut])
  return html`<div class="heard" aria-live="polite">${announcement.use()}</div>`
}

/** Announces the sentence that describe returns for a change of value. */
export function useAnnounced(value, describe) {
  const old = useRef()
  useEffect(() => {
    if (old.current !== undefined && value !== undefined && old.current !== value) {
      const sentence = describe(value, old.current)
      if (sentence) announce(sentence)
    }
    if (value !== undefined) old.current = value
  }, [value])
}
