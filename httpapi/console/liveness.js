// Whether a client is alive: its address, the age of its last keepalive, and the time until its session expires.
import { get } from './api.js'
import { age, duration, protocol, seconds } from './format.js'
import { useLoad } from './live.js'
import { Clock, Details, html, readsSessions, Who } from './parts.js'
import { service } from './service.js'

/** Keepalives cause no events, so views that show them load the session this often. In milliseconds. */
export const livenessInterval = 2000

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

/**
 * A client in a list, marked if a notice reports its keepalives as late. A notice about several sessions has only one id,
 * and the names that they hold. holds is the name that the client holds, if any. An expired holder is marked with its lock-delay.
 */
export function Listed({ client, holds, inSentence }) {
  if (!client) return 'nobody'
  const who = html`<${Who} client=${client} inSentence=${inSentence} />`
  if (client.state === 'resting') return html`<span class="badge warn">lock-delay</span> after ${who} <span class="quiet">(until <${Clock} time=${client.rests_until} />)</span>`
  if (client.reservation) return html`${who} <span class="quiet">(reservation${reservedUntil(client)})</span>`
  const concerns = n => n.session === client.session || n.names?.includes(holds) && Date.parse(client.since) < Date.parse(n.since)
  const late = service.get().notices.some(n => n.kind === 'keepalive_late' && !n.ended && concerns(n))
  return html`${who}${late && lateBadge}`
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
