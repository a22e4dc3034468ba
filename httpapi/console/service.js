// The state of the service, which every view shows: an engineer must see at once whether the service causes a problem.
import { get, loginNeeded, may, me, optional, request, shared } from './api.js'
import { clock, count, duration, link } from './format.js'
import { streaming, useLoad, useSecond } from './live.js'
import { Clock, html, Names, readsSessions } from './parts.js'

/**
 * @typedef {object} Service
 * @property {object} [ready] the answer of /readyz
 * @property {object} [status] the answer of /v1/status
 * @property {object[]} notices
 * @property {boolean} answers whether the member answered the last request
 * @property {boolean} [partial] whether it did not answer with its status or notices, so that these may be old
 * @property {number} at when it could last serve clients, by this computer's clock; 0: never since the page was loaded
 */

/** @type {{get: () => Service, set: (s: Service) => void, use: () => Service}} */
export const service = shared({ notices: [], answers: true, at: 0 })

async function load() {
  const ask = path => loginNeeded.get() ? undefined : optional(get(path))
  // A member without a quorum answers only some requests. For the other requests, the page keeps the old answers.
  const [ready, identity, status, notices] = await Promise.all([
    optional(request('GET', '/readyz', undefined, true)), ask('whoami'), ask('status'), ask('notices'),
  ])
  const old = service.get()
  const withAccount = loginNeeded.get() ? { status: undefined, notices: [], partial: false }
    : { status: status || old.status, notices: notices?.notices || old.notices, partial: !(status && notices) }
  if (identity && !loginNeeded.get()) me.set(identity)
  service.set({ ...withAccount, ready: ready || old.ready, answers: !!ready, at: !ready || ready.status === 'unavailable' ? old.at : Date.now() })
}

/** Keeps the state up to date. */
export const useService = () => useLoad(load, [streaming.use(), loginNeeded.use()], () => false, 5000)

/** Whether the account may read all names. Some requests need that. */
export const readsAllNames = () => {
  const identity = me.get()
  return !!identity && (identity.open || may('admin') || [identity, ...identity.accounts].some(a => a.names?.includes('*')))
}

/** Whether the member knows which others are online. Without a quorum, their registrations do not expire. */
export const knowsMembers = s => s.ready?.quorum !== false

/** Whether the member can change something now. */
export const canChange = s => s.answers && s.ready?.status !== 'unavailable'

const reasons = {
  stalled: ['This member makes no progress', 'Check its disk. Use another member.'],
  no_quorum: ['No quorum: this member cannot grant or release locks', 'Most members do not answer this one. Start those that are down, or look at the network. If the others have a quorum, they still expire sessions and grant locks.'],
  leader_unreachable: ['This member cannot reach the leader', 'Its clients can only read. Look at the network between the members. Another member may work.'],
  old_cluster: ['This member cannot serve beside older members', 'Its /readyz says which member is too old. Use another member.'],
  not_caught_up: ['This member is not up to date yet', 'It has just started, or was disconnected. Another member may work.'],
  shutting_down: ['This member is shutting down', 'Use another member.'],
}

const ofMembers = [
  'leader_changes', 'leader_stalled', 'disk_slow', 'member_paused', 'clock_jump', 'election_timeout', 'certificate', 'issuer_failed',
  'old_member',
]
/** Whether a notice is about a member, and not about a client. */
export const isOfMember = notice => ofMembers.includes(notice.kind)

export const isOfJobs = notice => notice.kind === 'job_failed' || notice.kind === 'job_overdue'
export const isOfShare = notice => notice.kind === 'account_share'

/** Whether the page has the view of the accounts. */
export const managesAccounts = () => may('admin') && !me.get().open

/**
 * Returns the state in one sentence.
 * @param {Service} s
 * @returns {{level: 'ok'|'warn'|'bad'|'', title: string, text?: string}}
 */
export function verdict(s) {
  if (!s.answers) return { level: 'bad', title: 'This member does not answer', text: 'The page tries again every few seconds.' }
  if (!s.ready) return { level: '', title: 'Asking the member…' }
  const self = s.ready.waiting_for?.find(a => a.fix)
  if (self) return { level: 'bad', title: 'This member cannot start yet', text: `It waits, because ${self.problem}. To continue, ${self.fix}.` }
  if (s.ready.waiting_for) {
    const list = s.ready.waiting_for.map(a => `${a.name || 'a member'} at ${a.address} (${a.problem})`).join(', ')
    return { level: 'bad', title: 'This member waits for others to start', text: `It has no data yet, and waits for ${list}. To continue, ${s.ready.fix}.` }
  }
  if (s.ready.status === 'unavailable') {
    const [title, text] = reasons[s.ready.reason] || [`This member cannot serve clients: ${s.ready.reason}`]
    return { level: 'bad', title, text }
  }
  if (s.ready.storage_full) {
    return { level: 'bad', title: 'The storage is full: new locks are refused', text: 'Releases and keepalives still work. Free space on the disk of the data directory, or delete data until it fits --max-database-bytes and the memory of each member.' }
  }
  if (s.partial) return { level: 'warn', title: 'This member answers only some requests; the rest may be old' }
  const members = s.status?.members || []
  const offline = members.filter(m => !m.online).map(m => m.name || m.id)
  if (offline.length) {
    const voters = members.filter(m => !m.learner)
    const spare = voters.filter(m => m.online).length - Math.floor(voters.length / 2) - 1
    return { level: 'warn', title: `The service works without ${offline.join(', ')}`, text: spare > 0 ? `${count(spare, 'more member')} may stop.` : 'If one more member stops, no lock can be taken or released.' }
  }
  const own = s.notices.filter(n => isOfMember(n) && !n.ended)
  if (own.length) return { level: 'warn', title: `The service works, with ${count(own.length, 'notice')} about members` }
  return { level: 'ok', title: 'The service works' }
}

/** Links to the same view at the other members, which have their own pages. */
function OtherMembers({ s }) {
  const others = (s.status?.members || []).filter(m => m.name !== s.status.member && m.addresses?.http)
  if (!others.length) return null
  return html`<p>Other members: ${others.map(m => html`<a key=${m.id} href=${pageOf(m)}>${m.name}</a> `)}</p>`
}

/** Returns the address of the current view at another member. */
export function pageOf(member) {
  const address = member.addresses.http
  const url = /^https?:\/\//.test(address) ? address : `${location.protocol}//${address}`
  return `${url}/console/${location.hash}`
}

/** The bar at the top of each view if the member cannot serve clients. */
export function Trouble() {
  const s = service.use()
  const v = verdict(s)
  if (v.level !== 'bad') return null
  return html`<section class="trouble" aria-label="State of the service">
    <strong>✕ ${v.title}</strong>
    <p>${v.text}</p>
    ${!canChange(s) && !s.ready?.waiting_for && html`<p>${s.at ? html`The page shows the data of <${Old} at=${s.at} />.` : 'The page shows what this member knows, which may be old.'} You cannot change anything here now.</p>`}
    <${OtherMembers} s=${s} />
  </section>`
}

function Old({ at }) {
  useSecond()
  return `${clock(at)}, ${duration((Date.now() - at) / 1000)} ago`
}

const signs = { ok: '✓', warn: '!', bad: '✕', '': '…' }

/** The state of the service in the header. */
export function State() {
  const v = verdict(service.use())
  return html`<a class=${`state ${v.level}`} href=${link('')}><span aria-hidden="true">${signs[v.level]} </span>${v.title}</a>`
}

/** Links to the subjects of a notice. The leader reports jobs and shares for the whole cluster, so its name would mislead. */
function Subjects({ notice: n }) {
  if (isOfJobs(n)) return html`<${Names} names=${n.names} /> · <a class="phrase" href=${link('jobs')}>all jobs</a>`
  if (isOfShare(n) && !n.account) return html` · <a href=${link('fences')}>fences</a>`
  if (isOfShare(n)) return managesAccounts() && html` · <a href=${link('accounts')}>accounts</a>`
  return html`${n.member && ` · member ${n.member}`}${n.session && readsSessions() && html` · <a href=${link('session', n.session)}>session</a>`}<${Names} names=${n.names} />`
}

/** The views that replace the commands in a notice's advice: [kind of the notice, command, text of the link, view]. */
const commandViews = [
  ['job_failed', 'jobs', 'The list of jobs', 'jobs'],
  ['job_overdue', 'jobs', 'The list of jobs', 'jobs'],
  ['wait_long', 'inspect --blockers', "The lock's page", 'lock'],
  ['wait_long', 'deadlocks', 'The overview', ''],
  ['leader_changes', 'doctor', 'the list of members', 'members'],
  ['account_share', 'fence list', 'the list of fences', 'fences'],
]

/** The advice of a notice, with a link in place of its command. A client's host can come before the command, so the last match counts. */
function Advice({ notice: { kind, fix, names } }) {
  const [last] = commandViews.filter(row => row[0] === kind).map(([, command, text, view]) => {
    const quoted = `'lockkeeper ${command}'`, start = fix.lastIndexOf(quoted)
    return { start, end: start + quoted.length, text, href: link(view, view === 'lock' ? names?.[0] : undefined) }
  }).filter(match => match.start >= 0).sort((a, b) => b.start - a.start)
  return last ? html`${fix.slice(0, last.start)}<a href=${last.href}>${last.text}</a>${fix.slice(last.end)}` : fix
}

/** A list of notices. A text has its own duration, which began before the member noticed it, so the line below it has a time. */
export function Notices({ list }) {
  return html`<ul class="notices">${list.map(n => html`<li key=${[n.kind, n.member, n.session, n.account, n.since, n.fix].join()} class=${n.ended && 'ended'}>
    <p><strong><bdi>${n.text}</bdi></strong></p>
    ${n.fix && html`<p><bdi><${Advice} notice=${n} /></bdi></p>`}
    <p class="quiet">Noticed at <${Clock} time=${n.since} />${n.ended && html`, ended at <${Clock} time=${n.ended} />`}<${Subjects} notice=${n} /></p>
  </li>`)}</ul>`
}

