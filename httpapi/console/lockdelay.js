// The lock-delay, in which an expired holder stays first in its queue, but holds nothing.
import { age, duration } from './format.js'
import { useSecond } from './live.js'
import { html } from './parts.js'

/**
 * The time that remains of an expired holder's lock-delay.
 * @param {{client: {rests_until: string}}} props
 */
export function DelayLeft({ client }) {
  useSecond()
  return html`<strong>${duration(-age(client.rests_until))}</strong>`
}

const isDelayed = client => client?.state === 'resting'

/** Returns the holders of a lock or semaphore that a response lists, including those in their lock-delay. */
export const holdersOf = ({ holder, holders }) => holders || (holder ? [holder] : [])

/** Returns the first client that holds a lock. If the response has none, it returns the expired holder, if any. */
export const livingHolder = lock => holdersOf(lock).find(c => !isDelayed(c)) || lock.holder

/** Returns the number of clients that hold a lock. Behind a proxy, an older member may respond, which does not count readers. */
export const holderCount = lock => lock.readers ?? lock.contenders - lock.waiting - holdersOf(lock).filter(isDelayed).length

/** Whether a lock or an election has a lock-delay. Its end causes no event, so a view that shows one must poll. */
export const hasDelay = item => [...holdersOf(item), ...item.candidates || [], item.match].some(isDelayed)

/** @typedef {{leader?: object, total: number, candidates: {state: string}[]}} Election */

/**
 * Returns the expired leader of an election, during its lock-delay.
 * @param {Election} election
 */
export const formerLeader = election => election.candidates.find(c => c.state === 'resting')

/**
 * Returns the number of an election's candidates that wait.
 * @param {Election} election
 */
export const waitingIn = election => election.total - (election.leader || formerLeader(election) ? 1 : 0)
