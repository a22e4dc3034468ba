// An election: the leader, and the candidates.
import { useState } from '../vendor/hooks.js'
import { count, link } from '../format.js'
import { useLoad } from '../live.js'
import { Age, Folded, HeldFor, html, Loading, NameHeading, nameOf, Table, unknownStart, useAnnounced, Who } from '../parts.js'
import { Action, ForceRelease } from '../actions.js'
import { Client, delayInterval, Listed } from '../liveness.js'
import { DelayLeft, formerLeader, waitingIn } from '../lockdelay.js'
import { History, loadQueue } from './lock.js'

/** The value of a candidate, unless it is already its name. */
const valueOf = ({ owner, value }) => owner?.trim() && value && value !== owner && html`<div class="quiet"><bdi class="who">${value}</bdi></div>`

export function Election({ name }) {
  const [releasing, setReleasing] = useState()
  const loaded = useLoad(() => loadQueue('elections', name, 101), [], change => change.names.includes(name), // with the leader
    ([election]) => delayInterval([election]))
  const [election, history] = loaded.data || []
  const leader = election?.leader
  useAnnounced(election && (leader?.token || 0), () => leader ? `${nameOf(leader)} leads ${name} now.` : `${name} has no leader.`)
  const former = election && formerLeader(election)
  const waiting = election ? waitingIn(election) : 0
  const candidates = election?.candidates.filter(c => c !== former)
  return html`
    <${NameHeading} name=${name} kind="election">
      ${election && html`<${Action} kind="danger" off=${!leader && !former && 'It has no leader'} onClick=${() => setReleasing(leader || former)}>${former ? 'End the lock-delay…' : 'End the term…'}<//>`}
    <//>
    <${Loading} ...${loaded} />
    ${election && html`
      <p class="summary">${leader ? html`<span class="badge">leader</span> <${Who} inSentence client=${leader} /> has led for <strong><${HeldFor} client=${leader} /></strong>.${unknownStart(leader)}` : html`<span class="badge warn">no leader</span>`}
        ${former && html`${' '}The session of <${Who} inSentence client=${former} /> expired. Nobody leads during its lock-delay, for another <${DelayLeft} client=${former} />.`}
        ${' '}<strong>${count(waiting, 'candidate waits', 'candidates wait')}</strong>.</p>
      ${leader && html`<${Folded} title="Leader"><${Client} client=${leader} /><//>`}
      <section><h2>Candidates</h2>
        <${Table} total=${waiting} noun="waiting candidate" items=${candidates} keyOf=${c => c.token} empty="No candidate waits."
          head=${[['Candidate'], ['Waits for', 'time wide'], ['Priority', 'time'], ['']]}
          row=${c => [html`<${Listed} client=${c} />${valueOf(c)}`, html`<${Age} since=${c.enqueued} />`, c.priority || 0,
            html`<${Action} label=${`Remove ${nameOf(c)} from the queue`} onClick=${() => setReleasing(c)}>Remove…<//>`]} />
      </section>
      <${History} history=${history} />
      <p class="quiet">Locks use the same queue: <a href=${link('lock', name)}>show it as a lock</a>.</p>`}
    ${releasing && html`<${ForceRelease} kind="elections" name=${name} client=${releasing} queue=${{ holders: [leader || former], waiters: candidates, waiting }} reload=${loaded.reload} close=${() => setReleasing(undefined)} />`}`
}
