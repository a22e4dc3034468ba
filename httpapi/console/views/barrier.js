// A barrier, and the double barrier of the same name.
import { useState } from '../vendor/hooks.js'
import { get, pathOf, request } from '../api.js'
import { count, number, protocol } from '../format.js'
import { useLoad } from '../live.js'
import { Age, html, Loading, NameHeading, Table, Who } from '../parts.js'
import { Action, Dialog, requiredText } from '../actions.js'

async function load(name) {
  const [barrier, double] = await Promise.all([get(pathOf('barriers', name)), get(`${pathOf('double-barriers', name)}?limit=1000`)])
  return { barrier, double }
}

export function Barrier({ name }) {
  const [action, setAction] = useState('') // the action that the dialog asks about: open or close
  const loaded = useLoad(() => load(name), [], () => false, 5000) // barriers have no events
  const { barrier, double } = loaded.data || {}
  const closed = barrier?.state === 'closed'
  // The znode of a double barrier can look like a closed barrier without an owner, but it cannot be opened like one.
  const onlyDouble = double?.total > 0 && !barrier.owner
  const opens = action === 'open' // updates of the view do not change the dialog
  const change = async ({ owner }) => {
    await request(opens ? 'DELETE' : 'PUT', pathOf('barriers', name), opens ? undefined : { owner: owner.trim() })
    await loaded.reload()
    return `${name} is ${opens ? 'open' : 'closed'} now.`
  }
  return html`
    <${NameHeading} name=${name} kind=${onlyDouble ? 'double barrier' : 'barrier'}>
      ${barrier && !onlyDouble && html`<${Action} needs="user" onClick=${() => setAction(closed ? 'open' : 'close')}>${closed ? 'Open…' : 'Close…'}<//>`}
    <//>
    <${Loading} ...${loaded} />
    ${barrier && !onlyDouble && html`<p class="summary">${closed
      ? html`<span class="badge warn">closed</span> Clients wait until it is opened. <bdi>${barrier.owner || 'A client'}</bdi> closed it <strong><${Age} since=${barrier.since} /></strong> ago.`
      : html`<span class="badge ok">open</span> Clients do not wait here.`}</p>`}
    ${closed && !onlyDouble && html`<p>Clients that wait at a barrier are not recorded, so this page cannot show whether any do.</p>`}
    ${double?.total > 0 && html`${!onlyDouble && html`<h2>Double barrier</h2>`}<${Participants} double=${double} />`}
    ${action && html`<${Dialog} title=${opens ? 'Open the barrier' : 'Close the barrier'} subject=${name} button=${opens ? 'Open' : 'Close the barrier'} submit=${change} close=${() => setAction('')}>
      ${opens ? html`<p>All clients that wait at <bdi class="name">${name}</bdi> continue.</p>` : html`<p>Clients will wait at <bdi class="name">${name}</bdi> until someone opens it.</p>
        <label>Owner <span class="quiet">who closes it</span> <input name="owner" ...${requiredText} autofocus /></label>`}
    <//>`}`
}

/** The state of a double barrier, and its participants. */
function Participants({ double: { state, total, count: needed, participants } }) {
  return html`
    <p class="summary"><span class=${`badge ${state === 'open' ? 'ok' : 'warn'}`}>${state}</span>${' '}
      <strong>${count(total, 'participant')}</strong> ${total === 1 ? 'is' : 'are'} inside.${state !== 'open' && needed > 0 && ` It opens when ${number(needed)} have entered.`}</p>
    <${Table} total=${total} noun="participant" items=${participants} keyOf=${p => p.id}
      head=${[['Participant'], ['Inside for', 'time'], ['Protocol', 'word wide']]}
      row=${p => [html`<${Who} client=${{ ...p, owner: p.owner || p.id }} />`, html`<${Age} since=${p.since} />`, protocol(p.protocol)]} />`
}
