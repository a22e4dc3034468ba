// The frame of the page: header, footer, and the view that the address names.
import { render } from './vendor/preact.js'
import { useEffect, useLayoutEffect, useRef, useState } from './vendor/hooks.js'
import { loginNeeded, me } from './api.js'
import { duration, link, parseLink } from './format.js'
import { startLive, streaming, useSecond } from './live.js'
import { Announcements, Heading, html, navigated, viewLoaded } from './parts.js'
import { forgetOutcome, Outcome } from './actions.js'
import { Identity, Login } from './login.js'
import { useRates } from './rates.js'
import { Secrets } from './secrets.js'
import { canChange, managesAccounts, service, State, Trouble, useService } from './service.js'
import { Overview } from './views/overview.js'
import { Lock } from './views/lock.js'
import { List, lists } from './views/lists.js'
import { Jobs } from './views/jobs.js'
import { Session } from './views/session.js'
import { Semaphore } from './views/semaphore.js'
import { Election } from './views/election.js'
import { Barrier } from './views/barrier.js'
import { Members } from './views/members.js'
import { Accounts } from './views/accounts.js'
import { Find } from './views/find.js'

const views = {
  '': Overview, lock: Lock, session: Session, semaphore: Semaphore, election: Election, barrier: Barrier,
  jobs: Jobs, members: Members, accounts: Accounts, find: Find, ...Object.fromEntries(Object.keys(lists).map(view => [view, List])),
}

const needsName = ['lock', 'session', 'semaphore', 'election', 'barrier', 'find']

function App() {
  const [hash, setHash] = useState(location.hash)
  const main = useRef()
  useLayoutEffect(() => { // a plain effect runs after the first paint, and would miss a change before it
    const follow = () => {
      navigated.set(true)
      forgetOutcome()
      setHash(location.hash)
      scrollTo(0, 0)
    }
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [])
  useService()
  const s = service.use()
  const known = !!me.use()
  useEffect(() => known ? startLive() : undefined, [known])
  const asksLogin = loginNeeded.use()
  const { view, name, query } = parseLink(hash)
  useRates(known, view === '')
  const View = !Object.hasOwn(views, view) || needsName.includes(view) && !name ? Unknown : views[view]
  const skip = event => {
    event.preventDefault() // the address names the view
    main.current.focus()
  }
  return html`
    <a class="skip" href="#content" onClick=${skip}>Skip to the content</a>
    <header class="top">
      <a class="brand" href=${link('')}>Lockkeeper</a>
      <${State} />
      ${!asksLogin && html`<${Navigation} view=${view} /><${Search} key=${hash} text=${view === 'find' ? name : ''} />`}
    </header>
    <${Trouble} />
    <main id="content" tabindex="-1" ref=${main}>
      <${Outcome} />
      <${Secrets} />
      ${asksLogin ? html`<${Login} />` : !s.ready?.waiting_for && (s.ready || !s.answers) && html`<${View} key=${hash} view=${view} name=${name} query=${query} />`}
    </main>
    <${Footer} s=${s} />
    <${Announcements} />`
}

const Unknown = () => html`<${Heading} title="Not found" /><p>There is no such view. <a href=${link('')}>Open the overview</a>.</p>`

function Navigation({ view }) {
  const items = [['', 'Overview'], ['locks', 'In use'], ['jobs', 'Jobs'], ['members', 'Members'], managesAccounts() && ['accounts', 'Accounts']].filter(Boolean)
  const current = Object.hasOwn(lists, view) || needsName.includes(view) ? 'locks' : view
  return html`<nav aria-label="Views">${items.map(([name, text]) =>
    html`<a key=${name} href=${link(name)} aria-current=${name === current ? 'true' : undefined}>${text}</a>`)}</nav>`
}

function Search({ text }) {
  const search = event => {
    event.preventDefault()
    const wanted = String(new FormData(event.target).get('text')).trim().replace(/^\/+/, '')
    if (wanted) location.hash = link('find', wanted)
  }
  return html`<form role="search" onSubmit=${search}>
    <input type="search" name="text" aria-label="Part of a name, owner or address, or a session" placeholder="Name, owner or session" defaultValue=${text} autocomplete="off" spellcheck=${false} />
    <button type="submit">Find</button>
  </form>`
}

/** The age of the view's data, and how the page learns of changes. */
function Freshness({ s }) {
  useSecond()
  const at = viewLoaded.use()
  const updates = streaming.use() ? 'Receives live events' : 'Polls for changes'
  if (!at) return null
  const loaded = `Loaded ${duration((Date.now() - at) / 1000)} ago`
  return html`<span class="freshness">${canChange(s) ? `${loaded}. ${updates}.` : `${loaded}, but the member's data may be older.`}</span>`
}

function Footer({ s }) {
  const [theme, setTheme] = useState(document.documentElement.dataset.theme || 'system')
  const choose = event => {
    const value = event.target.value
    document.documentElement.dataset.theme = value
    localStorage.setItem('lockkeeper-theme', value)
    setTheme(value)
  }
  return html`<footer>
    <span>${s.status && html`Member <bdi>${s.status.member}</bdi> ${s.status.version}`}</span>
    <${Freshness} s=${s} />
    <${Identity} />
    <label>Colours <select value=${theme} onChange=${choose}>${['system', 'light', 'dark'].map(t => html`<option key=${t} value=${t}>${t}</option>`)}</select></label>
  </footer>`
}

render(html`<${App} />`, document.getElementById('app'))
