// A session: its client, and everything that it holds or waits for.
import { useState } from '../vendor/hooks.js'
import { forceClose, get, pathOf } from '../api.js'
import { count, duration, number, seconds } from '../format.js'
import { useLoad } from '../live.js'
import { Age, Clock, Heading, HeldFor, html, labelsRow, Loading, LockLink, Rows, Table } from '../parts.js'
import { Action, Dialog } from '../actions.js'
import { AliveWarning, isReservation, livenessInterval, livenessRows } from '../liveness.js'
import { Notices, readsAllNames, service } from '../service.js'

async function load(id, limit) {
  const [session, list] = await Promise.all([get(pathOf('sessions', id)), get(`${pathOf('sessions', id, 'holds')}?limit=${limit}`)])
  return { session, holds: list.holds, total: list.total }
}

export function Session({ name: id }) {
  const [closing, setClosing] = useState(false)
  const [limit, setLimit] = useState(100)
  const loaded = useLoad(() => load(id, limit), [limit], undefined, livenessInterval)
  const { session, holds, total } = loaded.data || {}
  const ended = loaded.error?.code === 'session_lost'
  const notices = service.use().notices.filter(n => n.session === id)
  const hidden = !readsAllNames() && 'The session may also hold or wait for names that your account cannot see.'
  const close = async () => {
    const result = await forceClose(id).then(() => 'was closed', error => {
      if (error.code !== 'session_lost') throw error
      return 'has ended' // perhaps by this request, if the browser has repeated it
    })
    await loaded.reload()
    return `The session ${id} ${result}. Its holds and waits have ended.`
  }
  const action = session && html`<${Action} kind="danger" off=${ended && 'It has ended'} onClick=${() => setClosing(true)}>Close the session…<//>`
  return html`
    <${Heading} title=${`Session ${id}`} action=${action}>Session <code>${id}</code><//>
    ${ended ? html`<p class="summary"><span class="badge">ended</span> This session has ended. It holds nothing.</p>` : html`<${Loading} ...${loaded} />`}
    ${session && !ended && html`
      ${isReservation(session) && html`<p class="summary"><span class="badge">reservation</span> It sends no keepalives while its work runs.</p>`}
      <${Notices} list=${notices} />
      <${Rows} rows=${[
        ...livenessRows(session, loaded.error?.message),
        ['TTL', duration(seconds(session.ttl))],
        ['opened', session.opened && html`<${Clock} time=${session.opened} />`],
        ['member', session.member && html`<${MemberName} id=${session.member} />`],
        labelsRow(session),
      ]} />
      <section><h2>Locks and permits</h2>
        <${Table} isPart=${holds.length < total} caption=${holds.length < total ? `The first ${number(holds.length)} of ${number(total)}` : count(total, 'hold or wait', 'holds and waits')} items=${holds} keyOf=${h => h.name + h.token} empty=${!hidden && 'It neither holds nor waits for a lock or permit.'}
          head=${[['Name'], ['State'], ['For', 'time'], ['Owner', 'wide']]}
          row=${h => [html`<${LockLink} name=${h.name} view=${h.kind} />`, h.state === 'waiting' ? `waits at position ${number(h.position)}` : 'holds',
            h.state === 'waiting' ? html`<${Age} since=${h.enqueued} />` : html`<${HeldFor} client=${h} />`, html`<bdi class="who">${h.owner || '–'}</bdi>`]} />
        ${holds.length < total && limit < 1000 && html`<p><button type="button" onClick=${() => setLimit(1000)}>Show more</button></p>`}
        ${hidden && html`<p class="quiet">${hidden}</p>`}
      </section>`}
    ${closing && html`<${Dialog} danger live title="Close the session" subject=${id} button="Close the session" submit=${close} close=${() => setClosing(false)}>
      <p>Its client loses everything that the session holds, and its places in queues. Make sure that the client has stopped.</p>
      ${!loaded.error && html`<${AliveWarning} session=${session} who="The client" />`}
      <ul>${holds.slice(0, 8).map(h => html`<li key=${h.name + h.token}><bdi class="name">${h.name}</bdi></li>`)}${total > 8 && html`<li>and ${number(total - 8)} more</li>`}</ul>
      ${hidden && html`<p class="stale"><strong>! ${hidden}</strong> It loses those, too.</p>`}
    <//>`}`
}

const MemberName = ({ id }) => service.use().status?.members.find(m => m.id === id)?.name || id
