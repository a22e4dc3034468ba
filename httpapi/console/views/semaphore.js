// A semaphore: its permits, who has them, and who waits.
import { useState } from '../vendor/hooks.js'
import { pathOf, request } from '../api.js'
import { count, number } from '../format.js'
import { useLoad } from '../live.js'
import { Age, html, Loading, NameHeading } from '../parts.js'
import { Action, Dialog, ForceRelease } from '../actions.js'
import { History, Holders, loadQueue, Queue } from './lock.js'

export function Semaphore({ name }) {
  const [limit, setLimit] = useState(50)
  const [releasing, setReleasing] = useState()
  const [changing, setChanging] = useState(false)
  const loaded = useLoad(() => loadQueue('semaphores', name, limit), [limit], change => change.names.includes(name))
  const [semaphore, history] = loaded.data || []
  const exists = semaphore && (semaphore.limit > 0 || semaphore.holding > 0 || semaphore.waiting > 0)
  const change = async ({ permits }) => {
    await request('PUT', pathOf('semaphores', name), { limit: Number(permits) })
    await loaded.reload()
    return `${name} has ${count(Number(permits), 'permit')} now.`
  }
  return html`
    <${NameHeading} name=${name} kind="semaphore">
      ${semaphore && html`<${Action} onClick=${() => setChanging(true)}>Set the limit…<//>`}
    <//>
    <${Loading} ...${loaded} />
    ${semaphore && html`
      ${exists ? html`
        <p class="summary"><strong>${semaphore.limit ? `${number(semaphore.in_use)} of ${count(semaphore.limit, 'permit')}` : count(semaphore.in_use, 'permit')}</strong> in use by ${count(semaphore.holding, 'client')}.${!semaphore.limit && ' No limit is stored.'} <strong>${count(semaphore.waiting, 'client waits', 'clients wait')}</strong>${semaphore.waiters[0] && html`, the first for <strong><${Age} since=${semaphore.waiters[0].enqueued} /></strong>`}.</p>
        <section><h2>Holders</h2><${Holders} permits total=${semaphore.holding} list=${semaphore.holders} limit=${limit} setLimit=${setLimit} release=${setReleasing} /></section>
        <section><${Queue} permits total=${semaphore.waiting} list=${semaphore.waiters} limit=${limit} setLimit=${setLimit} release=${setReleasing} /></section>`
        : html`<p class="summary">There is no such semaphore: it has no limit yet.</p>`}
      <${History} history=${history} />`}
    ${releasing && html`<${ForceRelease} kind="semaphores" name=${name} client=${releasing} queue=${semaphore} reload=${loaded.reload} close=${() => setReleasing(undefined)} />`}
    ${changing && html`<${Dialog} title="Set the limit" subject=${name} button="Set the limit" submit=${change} close=${() => setChanging(false)}>
      <p><strong>Calls that pass another limit fail from then on,</strong> so first remove the limit from your programs.</p>
      <p>A lower limit takes no permits back. A client that waits for more permits than the limit blocks all behind it.</p>
      <label>Permits <input name="permits" type="number" min="1" max="2147483647" required autofocus defaultValue=${semaphore.limit || ''} /></label>
    <//>`}`
}
