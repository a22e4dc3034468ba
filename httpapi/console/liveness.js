// Whether a client is alive: its address, the age of its last keepalive, and the time until its session expires.
import { get, optional, pathOf } from './api.js'
import { age, count, duration, protocol, seconds } from './format.js'
import { useLoad } from './live.js'
import { hasDelay, holderCount, holdersOf } from './lockdelay.js'
import { Clock, Details, html, readsSessions, Who } from './parts.js'
import { service } from './service.js'

/** Keepalives cause no events, so views that show them load the session this often. In milliseconds. */
export const livenessInterval = 2000

/** Returns the time until the next load of locks or elections, if one of them has a lock-delay. */
export const delayInterval = items => items.some(hasDelay) ? livenessInterval : undefined

/** Returns a time in milliseconds as a text. Below 10 seconds it has tenths. */
const precise = ms => ms < 9950 ? `${(Math.max(0, ms) / 1000).toFixed(1)}s` : duration(Math.round(ms / 1000))

/** Clients send a keepalive after a third of the TTL. One that is older than half of the TTL is late. */
const lateAfter = session => (session.ttl_ms ?? 1000 * seconds(session.ttl)) / 2

/** A reservation, such as a hold of 'lockkeeper acquire', has no process that sends keepalives. Its silence is normal. */
export const isReservation = session => session?.labels?.lifetime === 'reservation'

/** The end of a holder's reservation, if it is known. An end in the past is outdated by a renewal, or about to be. */
export const reservedUntil = holder => age(holder.reserved_until) < 0 && html` until <${Clock} time=${holder.reserved_until} />`

const isLate = session => !isReservation(session) && (session.keepalive_age_ms ?? session.silent_ms) > lateAfter(session)

const lateBadge = html` <span class="badge warn">late</span>`

const lateNotices = () => service.get().notices.filter(n => n.kind === 'keepalive_late' && !n.ended)

/**
 * Whether a client is late: by its session or, if that is not loaded, by a notice. A notice about several sessions has only
 * one id, and the names that they hold. So it also identifies a client that holds one of these names alone.
 */
function isLateClient(client, session, holdsAlone) {
  if (session) return isLate(session)
  return !!client.session && lateNotices().some(n =>
    n.session === client.session || n.names?.includes(holdsAlone) && Date.parse(client.since) < Date.parse(n.since))
}

const mostSessions = 100 // each needs a request

/** Returns the sessions of the first clients by their ids, as far as the account may read them. */
export async function loadSessions(clients) {
  const ids = readsSessions() ? [...new Set(clients.map(c => c.session).filter(Boolean))].slice(0, mostSessions) : []
  return Object.fromEntries(await Promise.all(ids.map(async id => [id, await optional(get(`sessions/${id}`))])))
}

/** The late ones among the holders of a lock or semaphore. Lists do not have all holders, so this part loads them. */
function LateHolders({ kind, name }) {
  const load = async () => {
    const holders = holdersOf(await get(`${pathOf(kind, name)}?limit=1000`))
    const sessions = await loadSessions(holders)
    return holders.filter(c => isLateClient(c, sessions[c.session]))
  }
  const late = useLoad(load, [kind, name], () => false, livenessInterval).data || []
  return late.length > 0 && html`, of which <${Who} inSentence client=${late[0]} />${late.length > 1 ? ` and ${late.length - 1} more are` : ' is'}${lateBadge}`
}

/** The continuation of a text such as "3 readers", if a notice reports that some of these holders are late. */
export const lateAmong = (kind, name) => lateNotices().some(n => n.names?.includes(name)) && html`<${LateHolders} kind=${kind} name=${name} />`

/** The holder of a lock in a list, or the number of its readers. */
export function HeldBy({ lock, inSentence }) {
  const { holder } = lock, holders = holderCount(lock)
  if (holders > 1 || holders === 1 && holder.state === 'resting') return html`${count(holders, 'reader')}${lateAmong('locks', lock.name)}`
  // A notice with the lock's name may be about a reader that has left since.
  return html`<${Listed} client=${holder} holds=${holder?.mode === 'read' ? undefined : lock.name} inSentence=${inSentence} />`
}

/** A client in a list, marked if it is late, or in its lock-delay. holds is a name that it holds alone, if any. */
export function Listed({ client, session, holds, inSentence }) {
  if (!client) return 'nobody'
  const who = html`<${Who} client=${client} inSentence=${inSentence} />`
  if (client.state === 'resting') return html`<span class="badge warn">lock-delay</span> after ${who} <span class="quiet">(until <${Clock} time=${client.rests_until} />)</span>`
  if (client.reservation) return html`${who} <span class="quiet">(reservation${reservedUntil(client)})</span>`
  return html`${who}${isLateClient(client, session, holds) && lateBadge}`
}

/** Returns the age of a session's last keepalive, for a table. */
export function keepaliveCell(session) {
  if (!session || isReservation(session)) return '–'
  const { keepalive_age_ms: age, silent_ms: silent } = session
  return age !== undefined ? `${precise(age)} ago` : silent !== undefined ? `over ${precise(silent)} ago` : 'unknown'
}

const unknown = reason => html`<span class="quiet">unknown. <bdi>${reason.replace(/^./, first => first.toUpperCase())}</bdi></span>`

/** Returns the age of the last keepalive. It does not count up between loads, because a newer keepalive may have arrived. */
function keepalive(session) {
  const { keepalive_age_ms: age, silent_ms: silent } = session
  const late = isLate(session) && lateBadge
  if (age !== undefined) return html`<strong>${precise(age)} ago</strong>${late}`
  if (silent !== undefined) return html`<strong>none for at least ${precise(silent)}</strong>${late} <bdi class="quiet">${session.keepalive_unknown}</bdi>`
  return unknown(session.keepalive_unknown || 'This member does not report keepalives.')
}

/**
 * Returns the rows of a description list for a session's client.
 * @param {object} [session]
 * @param {string} [problem] why the session is absent, or old
 */
export function livenessRows(session, problem) {
  const sign = isReservation(session) ? 'renewal' : 'keepalive'
  return [
    ['address', session && (session.address ? html`<bdi class="name">${session.address}</bdi>` : unknown('The session has no recorded address.'))],
    [sign, problem ? unknown(problem) : session && keepalive(session)],
    ['expires', !problem && session?.expires_in_ms !== undefined && `in ${precise(session.expires_in_ms)}, without another ${sign}`],
    ['account', session?.account && html`<bdi>${session.account}</bdi>`],
    ['protocol', session?.protocol && protocol(session.protocol)],
    ['client', session?.client && html`<bdi>${session.client}</bdi>`],
  ]
}

/** A warning before an action that is safe only if the client has stopped. */
export function AliveWarning({ session, who, reserved = isReservation(session) }) {
  if (!reserved && (!session || isLate(session))) return null
  const age = session?.keepalive_age_ms
  const reason = reserved ? 'A reservation sends no keepalives while its work runs.'
    : age === undefined ? 'Its last keepalive is not known.' : `It sent a keepalive ${precise(age)} ago.`
  // Screen readers read an alert again after each change, so they get a text without the age.
  return html`<p class="alive"><span role="alert"><strong>! ${who} may still be running.</strong></span> ${reason}</p>`
}

/** The details of a holder or waiter, with its session, which this part keeps up to date. warns adds the AliveWarning. */
export function Client({ client, brief, warns }) {
  const id = client.session
  const refusal = !id ? 'The client has no session.' : !readsSessions() && 'Only operators and admins see the address and the keepalives.'
  const load = async () => {
    try {
      return { id, session: refusal ? undefined : await get(`sessions/${id}`) }
    } catch (error) {
      return { id, problem: error.code === 'session_lost' ? 'The session has ended.' : error.message }
    }
  }
  const { data } = useLoad(load, [id, refusal], () => false, livenessInterval)
  const { session, problem } = data?.id === id && data || {} // until the next load ends, data is of the previous client
  return html`<${Details} brief=${brief} client=${client} session=${session} liveness=${livenessRows(session, refusal || problem)} />
    ${warns && html`<${AliveWarning} session=${session} reserved=${client.reservation} who="The holder" />`}`
}
