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
