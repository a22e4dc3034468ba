// Scheduled jobs: their list, which the member sorts with the troubled ones first, and the last run of one.
import { get } from '../api.js'
import { age, clock, count, duration, link, number } from '../format.js'
import { useLoad, useSecond } from '../live.js'
import { breakable, Clock, Heading, html, Loading, LockLink, Rows, shorten, Table } from '../parts.js'
import { Filter, limitedNote } from './lists.js'

const pageSize = 100

/** Returns a page of jobs. */
export const loadJobs = parameters => get(`jobs?${new URLSearchParams(Object.entries(parameters).filter(([, v]) => v))}`)

const results = { lost: 'lost its lock', died: 'died or was cut off', not_started: 'could not start' }
const levels = { succeeded: 'ok', running: '', unknown: '', not_started: 'warn' }

/** The result of the last run. A failure that no longer counts has no colour, nor has the old success of an overdue job. */
function ResultBadge({ job }) {
  const level = job.overdue && job.result === 'succeeded' ? ''
    : levels[job.result] ?? (job.troubled !== undefined && !job.failure ? '' : 'bad')
  return html`<span class=${`badge ${level}`}>${results[job.result] || job.result}</span>`
}

const EarlierFailure = ({ job }) => job.failure && job.failure !== job.result &&
  html` <span class="badge bad">earlier run ${job.failure === 'lost' ? results.lost : job.failure}</span>`

/** The result of the last run, with the job's troubles. */
const Result = ({ job }) => html`${job.overdue && html`<span class="badge bad">overdue</span> `}<${ResultBadge} job=${job} />
  ${job.exit_code && html` <span class="phrase">exit code ${job.exit_code}</span>`}<${EarlierFailure} job=${job} />`

const expectation = job => job.expect_ms && `every ${duration(job.expect_ms / 1000)}`

/** A time of the API as "3h 5m ago" or "in 20m". */
function When({ time }) {
  useSecond()
  const s = age(time)
  return html`<time datetime=${time} title=${`${clock(time)} (${time})`}>${s < 0 ? `in ${duration(-s)}` : `${duration(s)} ago`}</time>`
}

const lastRunFailed = job => !['succeeded', 'running', 'unknown'].includes(job.result)

/** Whether the last run has failed, or an earlier failure still counts. */
export const hasFailed = job => lastRunFailed(job) || !!job.failure

const at = time => html`at <strong><${Clock} time=${time} /></strong> <span class="phrase">(<${When} time=${time} />)</span>`

/** The first sentence about a job that has failed or is overdue. A run that has died has no recorded end. */
export function JobFailure({ job }) {
  const time = lastRunFailed(job) && (job.ended || job.started)
  const host = job.host && html` on <bdi>${breakable(shorten(job.host))}</bdi>`
  return html`<p class="summary">
    ${job.overdue && html`<span class="badge bad">overdue</span> `}
    ${lastRunFailed(job) && html`<${ResultBadge} job=${job} /> `}
    <${EarlierFailure} job=${job} />
    ${time && html` The last run ${job.ended ? 'ended' : 'started'} ${at(time)}${host}${job.exit_code && `, with exit code ${job.exit_code}`}.`}
    ${job.overdue && ` A success is expected ${expectation(job)}.`}
    ${job.last_success ? html` The last success was ${at(job.last_success)}.` : ' No success is recorded.'}
  </p>`
}

/** A cell that has its column's name beside it on a phone, where the table has no header. */
const labelled = (label, value, absent) => value ? html`<span class="label">${label} </span>${value}` : html`<span class="wide quiet">${absent}</span>`

export const JobTable = ({ jobs, caption, empty }) => html`<div class="jobs"><${Table} isPart caption=${caption} empty=${empty} items=${jobs} keyOf=${j => j.name}
  head=${[['Job'], ['Last run'], ['Host'], ['Last success', 'time'], ['Gap ends', 'time'], ['Expected', 'time']]}
  row=${j => [html`<${LockLink} name=${j.name} />`, html`<${Result} job=${j} />`,
    labelled('Host', j.host && html`<bdi class="who" title=${j.host}>${breakable(j.host)}</bdi>`, '–'),
    labelled('Last success', j.last_success ? html`<${When} time=${j.last_success} />` : 'none'),
    labelled('Gap ends', j.not_before && html`<${When} time=${j.not_before} />`, '–'),
    labelled('Expected', expectation(j), '–')]} /></div>`

export function Jobs({ name: prefix, query }) {
  const { after = '', contains = '', owner = '' } = query
  // Only the lock of a job causes events, and a job becomes overdue without any.
  const loaded = useLoad(() => loadJobs({ prefix, contains, owner, after, limit: pageSize }), [], () => false, 5000)
  const { jobs, total, troubled, next } = loaded.data || {}
  const here = changes => link('jobs', prefix, { contains, owner, ...changes })
  const part = next ? `; the first ${number(jobs?.length)} on this page` : ''
  const caption = () => after ? `${count(jobs?.length, 'job')} on this page`
    : `${count(total, 'job')}, ${troubled ? number(troubled) : 'none'} troubled${part}`
  return html`
    <${Heading} title=${prefix || 'Jobs'}>Jobs${prefix && html` <bdi class="name">${prefix}</bdi>…`}<//>
    <${Filter} view="jobs" prefix=${prefix} contains=${contains} owner=${owner} ownerField=${['Host', 'web-1']} />
    <${Loading} ...${loaded} />
    ${loaded.data && html`
      <${JobTable} jobs=${jobs} caption=${caption()}
        empty=${after ? 'This page is empty.' : prefix || contains || owner ? 'No job matches.' : html`There is no job. A job appears with its first run, for example by <code>lockkeeper once</code>.`} />
      <p class="buttons pages">
        ${after && html`<a href=${here()}>First page</a>`}
        ${next && html`<a href=${here({ after: next })}>Next page</a>`}
      </p>
      <p class="quiet">${limitedNote()}Troubled jobs come first: those that are overdue, or have failed and not succeeded since. Without an expectation, a failure counts for 24 hours.</p>`}`
}

/** A sentence about all jobs. An account with few names may not see the notices about jobs, so it needs this one. */
export function JobCount() {
  const { total, troubled } = useLoad(() => loadJobs({ limit: 1 }), [], () => false).data || {}
  if (!total) return null
  return troubled ? html` <a href=${link('jobs')}><strong class="phrase">${number(troubled)} of ${count(total, 'job')}</strong></a> ${troubled === 1 ? 'is' : 'are'} troubled.`
    : html` <a href=${link('jobs')}>${count(total, 'job')}</a>, none troubled.`
}

/** The last run of a job. After a reset, a client that writes no record may have run it since. */
export const LastRun = ({ job }) => html`<section><h2>Last ${!job.not_before && 'recorded '}run</h2><${Rows} rows=${[
  ['result', html`<${Result} job=${job} />`],
  ['host', job.host && html`<bdi>${job.host}</bdi>`],
  ...[['start', job.started], ['end', job.ended], ['last success', job.last_success], ['gap ends', job.not_before]]
    .map(([key, time]) => [key, time && html`<${Clock} time=${time} />`]),
  ['expected', job.expect_ms && `a success ${expectation(job)}`],
  ['forgotten', job.forget && 'ten minutes after the gap'],
]} /></section>`
