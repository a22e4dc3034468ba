// Buttons and dialogs for requests that change something.
import { useLayoutEffect, useRef, useState } from './vendor/hooks.js'
import { ApiError, forceClose, get, may, pathOf, request, shared } from './api.js'
import { count } from './format.js'
import { Client } from './liveness.js'
import { html, nameOf, Problem, reveal } from './parts.js'
import { canChange, service } from './service.js'

/**
 * A button for an action. It is absent if the account may not use it, and disabled while the member cannot change
 * anything.
 */
export function Action({ needs = 'operator', off, kind, label, onClick, children }) {
  const s = service.use()
  if (!may(needs)) return null
  const reason = off || !canChange(s) && 'The member cannot change anything now'
  // A disabled button stays focusable, so that updates never take the focus away and screen readers say the reason.
  return html`<button type="button" class=${kind} aria-label=${label} aria-disabled=${reason ? 'true' : undefined} title=${reason || undefined}
    onClick=${event => reason || onClick(event)}>${children}</button>`
}

/** The result of the last action, below the header. */
const outcome = shared(/** @type {object | undefined} */ (undefined))
export const forgetOutcome = () => outcome.set(undefined)
export const Outcome = () => html`<div role="status" class="outcome">${outcome.use()}</div>`

/** The attributes of a field that needs more than spaces. */
export const requiredText = { required: true, pattern: '.*\\S.*', title: 'Type more than spaces.', maxlength: 250, autocomplete: 'off' }

/** The failure of an action. inDoubt means that this attempt or an earlier one may have taken effect. */
const Failure = ({ error, inDoubt }) => html`<${Problem} error=${error} />
  ${inDoubt && html`<p class="stale">! ${error.uncertain ? 'The request' : 'An earlier attempt'} may have taken effect.</p>`}`

/**
 * A dialog that asks before an action. submit sends the request, and returns a sentence that describes its result. Escape
 * closes the dialog, and the browser returns the focus to the button that opened it. Nothing can cancel a request that was
 * sent, so the page shows its result even if the dialog has closed, with its title and the subject that the title lacks. live
 * means that its content changes while it is open. That content must come before the fields.
 */
export function Dialog({ title, subject, button, danger, live, submit, close, children }) {
  const dialog = useRef()
  const [error, setError] = useState()
  const [busy, setBusy] = useState(false)
  const inDoubt = useRef(false)
  const ended = useRef(false)
  const end = () => {
    if (ended.current) return // the browser's close event comes later, when another dialog may be open
    ended.current = true
    dialog.current.close()
    close()
  }
  useLayoutEffect(() => {
    dialog.current.showModal()
    return () => { ended.current = true }
  }, [])
  const action = html`<strong><bdi>${title}</bdi>${subject && html`: <bdi>${subject}</bdi>`}</strong>`
  const send = async event => {
    event.preventDefault()
    if (busy) return
    setBusy(true)
    setError(undefined)
    outcome.set(html`<p class="stale">… ${action}. The request was sent, and cannot be cancelled.</p>`)
    try {
      const result = await submit(Object.fromEntries(new FormData(event.target)))
      outcome.set(result && html`<p class="ok">✓ <bdi>${result}</bdi></p>`)
      end()
    } catch (problem) {
      inDoubt.current ||= !!problem.uncertain
      const failure = html`<div ref=${reveal}><p>${action}</p><${Failure} error=${problem} inDoubt=${inDoubt.current} /></div>`
      outcome.set(ended.current && problem.status !== 401 || inDoubt.current ? failure : undefined)
      setError(problem)
      setBusy(false)
    }
  }
  return html`<dialog ref=${dialog} class=${live ? 'live' : undefined} aria-labelledby="dialog-title" onClose=${end}>
    <form onSubmit=${send}>
      <h2 id="dialog-title">${title}</h2>
      ${children}
      ${error && html`<${Failure} error=${error} inDoubt=${inDoubt.current} />`}
      <p class="buttons">
        <button type="submit" class=${danger ? 'danger' : 'main'} disabled=${error?.final}>${busy ? 'Sending…' : button}</button>
        <button type="button" onClick=${end}>${busy || inDoubt.current || error?.final ? 'Close' : 'Cancel'}</button>
      </p>
    </form>
  </dialog>`
}

const releaseActions = { locks: 'release', semaphores: 'release', elections: 'resign' }

/** Returns '' if a client still waits, else a text about its state. A waiter keeps its token when it becomes the holder. */
async function changeOfWaiter(kind, name, token) {
  const { holder, leader, holders = [], waiters, candidates } = await get(`${pathOf(kind, name)}?limit=1000&consistency=linearizable`)
    .catch(error => Promise.reject(Object.assign(error, { uncertain: false }))) // a read changes nothing
  const isIn = list => list.some(c => c?.token === token)
  if (isIn(waiters || candidates)) return ''
  return isIn([holder, leader, ...holders]) ? `holds ${name} by now, so it was not removed` : `no longer waits for ${name}`
}

/** Returns the words for the end of a client's entry: the action, the client's relation to the name, and the result. */
function wordsFor(kind, name, client, isShared) {
  const who = nameOf(client)
  if (client.state === 'waiting') return { title: 'Remove from the queue', button: 'Remove', relation: 'is awaited by:', ended: `${who} no longer waits for ${name}.` }
  if (client.state === 'resting') return { title: 'End the lock-delay', relation: 'is in the lock-delay of:', ended: `The lock-delay of ${who} on ${name} has ended.` }
  if (kind === 'elections') return { title: 'End the term', relation: 'is led by:', ended: `${who} no longer leads ${name}.` }
  const ended = `${who} no longer holds ${name}.`
  return { title: 'Release by force', relation: 'is held by:', ended, result: isShared ? ended : `${name} was released. ${who} has lost it.` }
}

/** What follows from the end of a client's hold, by the current queue. ended is the sentence for a hold that has ended. */
function Consequence({ client, queue: { holders, waiters: [next], waiting }, isShared, ended }) {
  if (!holders.some(c => c?.token === client.token)) return html`<p class="stale" role="alert">! <bdi>${ended}</bdi> This request would affect no other client.</p>`
  return html`<p>${next ? html`<strong><bdi>${nameOf(next)}</bdi></strong> ${isShared ? 'is first in the queue' : 'gets it next'}.`
    : `${waiting ? count(waiting, 'client waits', 'clients wait') : 'Nobody waits'} for it.`}${' '}
    Make sure that the holder has stopped. If it still works, only a check of tokens stops its writes.</p>`
}

/**
 * The dialog that ends a hold or a wait by force. It sends the token that the page showed when the dialog was opened, so a
 * later holder keeps the lock.
 */
export function ForceRelease({ kind, name, client, queue, reload, close }) {
  const [seen] = useState(client) // updates of the view below do not change the dialog
  const holds = seen.state !== 'waiting'
  const who = nameOf(seen)
  const isShared = kind === 'semaphores' || seen.mode === 'read' // other holders may still block the first waiter
  const { title, button = title, relation, ended, result = ended } = wordsFor(kind, name, seen, isShared)
  const unaware = seen.state === 'held' && seen.protocol === 'zookeeper' // ZooKeeper's recipes do not watch their own znode
  const submit = async ({ reason, closeSession }) => {
    const final = detail => {
      reload()
      return Object.assign(new ApiError(409, { detail }), { final: true })
    }
    const change = !holds && await changeOfWaiter(kind, name, seen.token)
    if (change) throw final(`${who} ${change}.`)
    try {
      await request('POST', pathOf(kind, name, releaseActions[kind]), { force: true, token: seen.token, reason: reason.trim() })
    } catch (error) {
      if (error.code !== 'not_held') throw error
      // This release may have ended the entry: after a broken connection, browsers and proxies repeat a request by themselves.
      throw final(`${ended} No other client was affected.${closeSession ? ` The session ${seen.session} was not closed.` : ''}`)
    }
    try { // after the release, which proves the hold
      if (closeSession) await forceClose(seen.session)
    } catch (error) {
      if (error.code !== 'session_lost') throw final(`The hold was released, but the session ${seen.session} may still be open: ${error.message}`)
    }
    await reload()
    if (!unaware) return result
    return `${result} ${closeSession ? 'Its session was closed.' : 'Its session is open, so it does not know that.'}`
  }
  return html`<${Dialog} danger live title=${title} subject=${name} button=${button} submit=${submit} close=${close}>
    <p><bdi class="name">${name}</bdi> ${relation}</p>
    <${Client} brief warns=${holds} client=${seen} />
    ${holds && html`<${Consequence} client=${seen} queue=${queue} isShared=${isShared} ended=${ended} />`}
    ${unaware && html`<p><strong>A ZooKeeper client does not notice this.</strong> It continues as the ${kind === 'elections' ? 'leader' : 'holder'} until its session ends.</p>
      <label class="choice"><input type="checkbox" name="closeSession" /> <span>Also close its session <span class="quiet">with all its other locks and ephemeral znodes</span></span></label>`}
    <label>Reason <span class="quiet">for the log and for the holder</span>
      <input name="reason" ...${requiredText} autofocus placeholder="host a1 is gone, OPS-7" /></label>
  <//>`
}
