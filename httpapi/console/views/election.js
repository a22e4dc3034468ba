// An election: the leader, and the candidates.
import { useState } from '../vendor/hooks.js'
import { pathOf, request } from '../api.js'
import { count, link, protocol } from '../format.js'
import { useLoad } from '../live.js'
import { Age, html, Loading, NameHeading, nameOf, Table, useAnnounced, Who } from '../parts.js'
import { Action, Dialog, ForceRelease } from '../actions.js'
import { Client } from '../liveness.js'
import { History, loadQueue } from './lock.js'

export function Election({ name }) {
  const [releasing, setReleasing] = useState()
  const [next, setNext] = useState()
  const loaded = useLoad(() => loadQueue('elections', name, 101), [], change => change.names.includes(name)) // with the leader
  const [election, history] = loaded.data || []
  const leader = election?.leader
  useAnnounced(election && (leader?.token || 0), () => leader ? `${nameOf(leader)} leads ${name} now.` : `${name} has no leader.`)
  const waiting = election ? election.total - (leader ? 1 : 0) : 0
  // The service refuses a hand-over that a ZooKeeper leader would not notice, or that a waiting one would take for a loss.
  const refused = leader?.door === 'zookeeper' && 'A hand-over is impossible while a ZooKeeper client leads' ||
    election?.candidates.some(c => c.door === 'zookeeper') && 'A hand-over is impossible while a ZooKeeper client waits'
  const handOver = async () => {
    await request('POST', pathOf('elections', name, 'handover'), { session: next.leader.session, token: next.leader.token, candidate: next.token })
    await loaded.reload()
    return `${nameOf(next)} leads ${name} now.`
  }
  return html`
    <${NameHeading} name=${name} kind="election">
      ${election && html`<${Action} kind="danger" off=${!leader && 'It has no leader'} onClick=${() => setReleasing(leader)}>End the term…<//>`}
    <//>
    <${Loading} ...${loaded} />
    ${election && html`
      <p class="summary">${leader ? html`<span class="badge">leader</span> <${Who} inSentence client=${leader} /> has led for <strong><${Age} since=${leader.since} /></strong>.` : html`<span class="badge warn">no leader</span>`}
        ${' '}<strong>${count(waiting, 'candidate waits', 'candidates wait')}</strong>.</p>
      ${leader && html`<section><h2>Leader</h2><${Client} client=${leader} /></section>`}
      <section><h2>Candidates</h2>
        ${refused && html`<p class="quiet">${refused}.</p>`}
        <${Table} total=${waiting} noun="waiting candidate" items=${election.candidates} keyOf=${c => c.token} empty="No candidate waits."
          head=${[['Candidate'], ['Value', 'wide'], ['Waits for', 'time wide'], ['Priority', 'time'], ['Protocol', 'wide'], ['']]}
          row=${c => [html`<${Who} client=${c} />`, html`<bdi class="who">${c.value || '–'}</bdi>`, html`<${Age} since=${c.enqueued} />`, c.priority || 0, protocol(c.door), html`<span class="buttons">
            <${Action} label=${`Hand over to ${nameOf(c)}`} off=${refused || !leader && 'It has no leader'} onClick=${() => setNext({ ...c, leader })}>Hand over…<//>
            <${Action} label=${`Remove ${nameOf(c)} from the queue`} onClick=${() => setReleasing(c)}>Remove…<//></span>`]} />
      </section>
      <${History} history=${history} />
      <p class="quiet">Locks use the same queue: <a href=${link('lock', name)}>show it as a lock</a>.</p>`}
    ${releasing && html`<${ForceRelease} kind="elections" name=${name} client=${releasing} next=${election.candidates[0]} reload=${loaded.reload} close=${() => setReleasing(undefined)} />`}
    ${next && html`<${Dialog} danger title="Hand over" button="Hand over" submit=${handOver} close=${() => setNext(undefined)}>
      <p><strong><bdi>${nameOf(next.leader)}</bdi></strong> loses the leadership of <bdi class="name">${name}</bdi>. <strong><bdi>${nameOf(next)}</bdi></strong> gets it at once.</p>
    <//>`}`
}
