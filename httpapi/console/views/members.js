// The members of the cluster.
import { useState } from '../vendor/hooks.js'
import { get, request } from '../api.js'
import { bytes, count, duration, seconds } from '../format.js'
import { useLoad } from '../live.js'
import { Heading, html, Loading, Problem, Table } from '../parts.js'
import { Action, Dialog } from '../actions.js'
import { isOfMember, knowsMembers, Notices, pageOf, service } from '../service.js'

export function Members() {
  const s = service.use()
  const [leader, setLeader] = useState()
  const loaded = useLoad(() => get('members'), [], () => false, 5000) // members have no events
  const { members = [], voters, quorum } = loaded.data || {}
  const online = members.filter(m => m.online && !m.learner).length
  const lead = async () => {
    await request('POST', `members/${leader.id}/lead`)
    await loaded.reload()
    return `${leader.name} leads now.`
  }
  const known = knowsMembers(s)
  const stateOf = m => html`${known || m.name === s.status?.member ? html`<span class=${`badge ${m.online ? 'ok' : 'bad'}`}>${m.online ? '✓ online' : '✕ offline'}</span>` : 'unknown'}${m.leader && ' leader'}${m.learner && ' learner'}`
  return html`
    <${Heading} title="Members" />
    <${Loading} ...${loaded} />
    ${loaded.data && html`
      <p class="summary">${known
        ? html`<strong>${online} of ${count(voters, 'voter')}</strong> online. The service needs ${quorum}${online > quorum ? `, so ${online - quorum} more may stop.` : online === quorum && voters > 1 ? ', so none may stop.' : '.'}`
        : html`The service needs ${quorum} of ${count(voters, 'voter')}. Measure below to see which members answer this one.`}</p>
      <${Table} caption="Members of the cluster" items=${members} keyOf=${m => m.id} head=${[['Member'], ['State'], ['Version', 'wide'], ['Address', 'wide'], ['']]}
        row=${m => [html`<bdi>${m.name || m.id}</bdi>${m.name === s.status?.member && html` <span class="quiet">this one</span>`}`, stateOf(m), m.version || '–',
          m.addresses?.http ? html`<a href=${pageOf(m)}>${m.addresses.http}</a>` : '–',
          html`<${Action} needs="admin" label=${`Make leader: ${m.name}`} off=${m.leader && 'It leads already' || m.learner && 'It has no vote yet' || !m.online && 'It is offline'} onClick=${() => setLeader(m)}>Make leader…<//>`]} />
      <${Notices} list=${s.notices.filter(isOfMember)} />
      <${Measurements} />`}
    ${leader && html`<${Dialog} title="Move the leadership" button="Make it the leader" submit=${lead} close=${() => setLeader(undefined)}>
      <p><strong>${leader.name}</strong> becomes the leader. Requests take up to a second longer meanwhile. Clients keep their locks.</p>
    <//>`}`
}

/** The result of GET /v1/diagnosis. The request writes to the disk, so it runs only when the user wants it. */
function Measurements() {
  const [state, setState] = useState({})
  const measure = async () => {
    if (state.busy) return
    setState({ busy: true })
    try {
      setState({ data: await get('diagnosis') })
    } catch (error) {
      setState({ error })
    }
  }
  const d = state.data
  // The limits are those of "lockkeeper doctor".
  const row = (name, value, bad) => html`<div key=${name}><dt>${name}</dt><dd class=${bad && 'bad'}>${bad && '! '}${value}</dd></div>`
  const ms = text => { const s = seconds(text); return s >= 1 ? duration(s) : `${(s * 1000).toFixed(s < 0.01 ? 1 : 0)} ms` }
  return html`<section><h2>Measurements of this member</h2>
    <p><button type="button" onClick=${measure}>${state.busy ? 'Measuring…' : 'Measure'}</button> <span class="quiet">its disk and its connections, in a second or two</span></p>
    ${state.error && html`<${Problem} error=${state.error} />`}
    <div aria-live="polite">${d && html`<dl>
      ${row('disk write', d.disk_problem || `${ms(d.fsync_median)}, at most ${ms(d.fsync_worst)}`, d.disk_problem || seconds(d.fsync_median) > 0.01)}
      ${d.free_disk >= 0 && row('free disk', bytes(d.free_disk), d.free_disk < d.min_free_disk)}
      ${row('database', `${bytes(d.data_bytes)} of data, ${bytes(d.max_database_bytes)} allowed`, d.data_bytes > 0.8 * d.max_database_bytes)}
      ${row('behind by', count(d.lag, 'revision'), d.lag > 1000)}
      ${d.peers.map(p => row(`to ${p.name || p.id}`, p.answers ? `${ms(p.round_trip)} round trip` : 'no answer', !p.answers || seconds(p.round_trip) > seconds(d.election) / 10))}
    </dl>`}</div>
  </section>`
}
