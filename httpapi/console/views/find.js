// Search: one field for names, parts of names, owners, addresses and sessions, and for jobs and their hosts.
import { useEffect } from '../vendor/hooks.js'
import { get, optional } from '../api.js'
import { count, link } from '../format.js'
import { useLoad } from '../live.js'
import { delayInterval } from '../liveness.js'
import { Heading, html, Loading } from '../parts.js'
import { JobTable, loadJobs } from './jobs.js'
import { Entries, lists, viewOf } from './lists.js'

const rows = 20

async function load(text) {
  const exact = text.replace(/\/+$/, '') // no name ends with a slash
  const search = (field, value, limit) => get(`names?limit=${limit}&${field}=${encodeURIComponent(value)}`)
  const [session, first, byName, byOwner, jobs, jobsByHost] = await Promise.all([
    /^[0-9a-f]{16}$/.test(text) ? optional(get(`sessions/${text}`)) : undefined,
    optional(search('prefix', exact, 1)), // the name itself, which many other names may contain
    search('contains', text, rows),
    search('owner', text, rows),
    loadJobs({ contains: text, limit: rows }),
    loadJobs({ owner: text, limit: rows }),
  ])
  const sameJob = jobs.next && exact && await optional(loadJobs({ name: exact }))
  if (sameJob) jobs.jobs = [...sameJob.jobs, ...jobs.jobs.filter(j => j.name !== exact)]
  const names = [...(first?.names || []).filter(n => n.name === exact), ...byName.names.filter(n => n.name !== exact)]
  return { exact, session, byName: { ...byName, names }, byOwner, jobs, jobsByHost }
}

/** Returns the address of the only result, or '' if there are several. A search by owner always shows its list. */
function onlyResult(text, { session, byName, byOwner, jobs, jobsByHost }) {
  const links = new Set([...byName.names.map(n => link(viewOf(n.kind), n.name)), ...jobs.jobs.map(j => link('lock', j.name))])
  if (session) links.add(link('session', text))
  const hasPage = jobs.total > 0 || byName.names.some(n => n.kind !== 'fence')
  return links.size === 1 && !byOwner.names.length && !jobsByHost.total && hasPage === !session ? [...links][0] : ''
}

function Results({ title, page, all }) {
  if (!page.names.length) return null
  return html`<section><h2>${title}</h2>
    <${Entries} list=${lists.names} items=${page.names} caption=${`${page.next ? 'The first ' : ''}${count(page.names.length, 'result')}`} />
    ${page.next && html`<p><a href=${link('names', '', all)}>Show all</a></p>`}
  </section>`
}

function JobResults({ title, page, all }) {
  if (!page.total) return null
  return html`<section><h2>${title}</h2>
    <${JobTable} jobs=${page.jobs} caption=${`${page.next ? `${page.jobs.length} of ` : ''}${count(page.total, 'job')}`} />
    ${page.next && html`<p><a href=${link('jobs', '', all)}>Show all</a></p>`}
  </section>`
}

export function Find({ name: text }) {
  const loaded = useLoad(() => load(text), [], () => false, data => delayInterval([...data.byName.names, ...data.byOwner.names]))
  const { exact, session, byName, byOwner, jobs, jobsByHost } = loaded.data || {}
  const only = loaded.data ? onlyResult(text, loaded.data) : ''
  useEffect(() => { if (only) location.replace(only) }, [only])
  return html`
    <${Heading} title=${text}>Search for <bdi class="name">${text}</bdi><//>
    <${Loading} ...${loaded} />
    ${loaded.data && !only && html`
      ${session && html`<p>There is a <a href=${link('session', text)}>session with this id</a>.</p>`}
      <${Results} title="By name" page=${byName} all=${{ contains: text }} />
      <${Results} title="By owner or address" page=${byOwner} all=${{ owner: text }} />
      <${JobResults} title="Jobs by name" page=${jobs} all=${{ contains: text }} />
      <${JobResults} title="Jobs by host" page=${jobsByHost} all=${{ owner: text }} />
      ${!session && !byName.names.length && !byOwner.names.length && !jobs.total && !jobsByHost.total && html`<p>No name or owner in use contains this text. <a href=${link('lock', exact)}>Show the last events of this name</a>.</p>`}`}`
}
