// Buttons and dialogs for requests that change something.
import { useLayoutEffect, useRef, useState } from './vendor/hooks.js'
import { ApiError, forceClose, get, pathOf, request, shared } from './api.js'
import { Client } from './liveness.js'
import { html, nameOf, Problem } from './parts.js'
import { canChange, may, service } from './service.js'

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
const outcome = shared('')
export const forgetOutcome = () => outcome.set('')
export const Outcome = () => html`<div role="status" class="outcome">${outcome.use() && html`<p>✓ <bdi>${outcome.use()}</bdi></p>`}</div>`

/**
 * A dialog that asks before an action. submit sends the request, and returns a sentence that describes its result. Escape
 * closes the dialog, and the browser returns the focus to the button that opened it. live means that its content changes while
 * it is open. That content must come before the fields.
 */
export function Dialog({ title, button, danger, live, submit, close, children }) {
  const dialog = useRef()
  const [error, setError] = useState()
  const [busy, setBusy] = useState(false)
  const ended = useRef(false)
  const end = () => {
    if (ended.current) return // the browser's close event comes later, when another dialog may be open
    ended.current = true
    dialog.current.close()
    close()
  }
  useLayoutEffect(() => { dialog.current.showModal() }, [])
  const send = async event => {
    event.preventDefault()
    if (busy) return
    setBusy(true)
    setError(undefined)
    try {
      outcome.set(await submit(Object.fromEntries(new FormData(event.target))) || '')
      end()
    } catch (problem) {
      setError(problem)
      setBusy(false)
    }
  }
  return html`<dialog ref=${dialog} class=${live ? 'live' : undefined} aria-labelledby="dialog-title" onClose=${end}>
    <form onSubmit=${send}>
      <h2 id="dialog-title">${title}</h2>
      ${children}
      ${error && html`<${Problem} error=${error} />`}
      <p class="buttons">
        <button type="submit" class=${danger ? 'danger' : 'main'} disabled=${error?.final}>${busy ? 'Sending…' : button}</button>
        <button type="button" onClick=${end}>${error?.final ? 'Close' : 'Cancel'}</button>
      </p>
    </form>
  </dialog>`
}

const releaseActions = { locks: 'release', semaphores: 'release', elections: 'resign' }

/** Returns '' if a client still waits, else a text about its state. A waiter keeps its token when it becomes the holder. */
async function changeOfWaiter(kind, name, token) {
  const { holder, leader, holders = [], waiters, candidates } = await get(`${pathOf(kind, name)}?limit=1000&consistency=linearizable`)
  const isIn = list => list.some(c => c?.token === token)
  if (isIn(waiters || candidates)) return ''
  return isIn([holder, leader, ...holders]) ? `holds ${name} by now` : `no longer waits for ${name}`
}

/**
 * The dialog that ends a hold or a wait by force. It sends the token that the page showed when the dialog was opened, so a
 * later holder keeps the lock.
 */
export function ForceRelease({ kind, name, client, next, reload, close }) {
  const [seen] = useState(client) // updates of the view below do not change the dialog
  const holds = seen.state !== 'waiting'
  const who = nameOf(seen)
  const isShared = kind === 'semaphores' || seen.mode === 'read' // other holders may still block the first waiter
  const unaware = holds && seen.protocol === 'zookeeper' // ZooKeeper's recipes do not watch their own znode
  const submit = async ({ reason, closeSession }) => {
    const final = detail => {
      reload()
      return Object.assign(new ApiError(409, { detail }), { final: true })
    }
    const changed = text => final(`${who} ${text}. Nothing was released.`)
    const change = !holds && await changeOfWaiter(kind, name, seen.token)
    if (change) throw changed(change)
    try {
      await request('POST', pathOf(kind, name, releaseActions[kind]), { force: true, token: seen.token, reason })
    } catch (error) {
      throw error.code === 'not_held' ? changed(`no longer ${holds ? 'holds' : 'waits for'} ${name}`) : error
    }
    try { // after the release, which proves the hold
      if (closeSession) await forceClose(seen.session)
    } catch (error) {
      if (error.code !== 'session_lost') throw final(`The hold was released, but the session ${seen.session} may still be open: ${error.message}`)
    }
    await reload()
    const result = holds && !isShared ? `${name} was released. ${who} has lost it.` : `${who} no longer ${holds ? 'holds' : 'waits for'} ${name}.`
    if (!unaware) return result
    return `${result} ${closeSession ? 'Its session was closed.' : 'Its session is open, so it does not know that.'}`
  }
  return html`<${Dialog} danger live title=${holds ? 'Release by force' : 'Remove from the queue'} button=${holds ? 'Release by force' : 'Remove'} submit=${submit} close=${close}>
    <p><bdi class="name">${name}</bdi> ${holds ? 'is held by:' : 'is awaited by:'}</p>
    <${Client} brief warns=${holds} client=${seen} />
    ${holds && html`<p>${next ? html`<strong><bdi>${nameOf(next)}</bdi></strong> ${isShared ? 'is first in the queue' : 'gets it next'}.` : 'Nobody waits for it.'}${' '}
      Make sure that the holder has stopped. If it still works, only a check of tokens stops its writes.</p>`}
    ${unaware && html`<p><strong>A ZooKeeper client does not notice this.</strong> It continues as the ${kind === 'elections' ? 'leader' : 'holder'} until its session ends.</p>
      <label class="choice"><input type="checkbox" name="closeSession" /> <span>Also close its session <span class="quiet">with all its other locks and ephemeral znodes</span></span></label>`}
    <label>Reason <span class="quiet">for the log and for the holder</span>
      <input name="reason" required maxlength="250" autocomplete="off" autofocus placeholder="host a1 is gone, OPS-7" /></label>
  <//>`
}
