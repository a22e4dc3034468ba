// The login form, and the account in the footer.
import { useLayoutEffect, useRef, useState } from './vendor/hooks.js'
import { askForLogin, get, loginNeeded, me, request, shared } from './api.js'
import { forgetOutcome } from './actions.js'
import { useSecond } from './live.js'
import { Heading, html, Problem, reveal } from './parts.js'
import { secrets, tabWithSecret } from './secrets.js'
import { service } from './service.js'

/** The problem of a logout that has removed the cookie, but may not have ended the login at the members. */
const logoutProblem = shared(/** @type {Error | undefined} */ (undefined))

/** Whether the member confirms that the browser no longer has a login. It may still have the account of a certificate. */
const isLoggedOut = () => get('whoami').then(identity => identity.proof !== 'secret', problem => problem.status === 401)

/**
 * Leaves the login form.
 * @param {object} identity the answer of /v1/whoami
 */
function enter(identity) {
  forgetOutcome()
  logoutProblem.set(undefined)
  me.set(identity)
  loginNeeded.set(false)
}

/** Asks for the secret of an account. The browser keeps it, encrypted, in a cookie that no script can read. */
export function Login() {
  const [loginProblem, setError] = useState()
  const earlierProblem = logoutProblem.use()
  const error = loginProblem || earlierProblem
  const [guest, setGuest] = useState() // the browser's identity without a login, if it has one: --anonymous, or a certificate
  const [refused, setRefused] = useState(false)
  const asked = useRef()
  useLayoutEffect(() => {
    asked.current = get('whoami').then(setGuest, problem => setRefused(problem.status === 401))
  }, [service.use().answers])
  const login = async event => {
    event.preventDefault()
    const { secret } = Object.fromEntries(new FormData(event.target))
    try {
      await asked.current // a refusal that arrives after the login would bring this form back
      await request('POST', 'login', { secret })
      const identity = await get('whoami').catch(problem => {
        if (problem.status !== 401) throw problem
      })
      if (!identity?.accounts.length) throw new Error('The browser did not keep the login. Most browsers keep it only over TLS or at localhost.')
      enter(identity)
    } catch (problem) {
      setError(problem)
    }
  }
  return html`<${Heading} title="Log in" />
    <form class="login" onSubmit=${login}>
      <p>${refused && 'This member serves only clients with an account. '}${guest && `Without a login, you have the role ${guest.role}. `}
        <code>lockkeeper account create</code> prints the secret of a new account.</p>
      <input class="heard" name="account" autocomplete="username" value="lockkeeper" tabindex="-1" aria-hidden="true" readonly />
      <label>Secret <input type="password" name="secret" required autocomplete="current-password" autofocus placeholder="lk_…" /></label>
      ${error && html`<${Problem} error=${error} />`}
      <p class="buttons"><button type="submit" class="main">Log in</button>
        ${guest && html`<button type="button" onClick=${() => enter(guest)}>Continue without a login</button>`}</p>
    </form>`
}

/** The account of this browser, with the button that logs in or out. */
export function Identity() {
  const [error, setError] = useState()
  const identity = me.use()
  const logout = async () => {
    const tab = await tabWithSecret()
    if (tab) { // removing it could lose the only copy, and leaving it would give it to the browser's next user
      return setError({ message: `You are still logged in, because ${tab} shows a new secret.`, fix: 'Copy and hide the secret, and log out again.', tab })
    }
    setError(undefined)
    try {
      await request('DELETE', 'login')
    } catch (problem) { // only the member's response removes the cookie
      if (!problem.status || !await isLoggedOut()) {
        return setError({ message: `You are still logged in. ${problem.message}.`, fix: 'Try again, or delete this site’s cookies in the browser.' })
      }
      logoutProblem.set(problem)
    }
    forgetOutcome()
    askForLogin()
  }
  const account = identity?.accounts[0]
  useLayoutEffect(() => setError(undefined), [account?.account])
  useLayoutEffect(() => { // the refusal ends with its cause
    if (error?.tab) tabWithSecret().then(tab => tab === error.tab || setError(shown => shown === error ? undefined : shown))
  }, [secrets.use(), useSecond()])
  if (!identity || identity.open) return null
  if (!account) return html`<span>No account (${identity.role}) <button type="button" onClick=${askForLogin}>Log in</button></span>`
  return html`<span><bdi>${account.account}</bdi> (${identity.role}) <button type="button" onClick=${logout}>Log out</button></span>
    ${error && html`<div class="refusal" ref=${reveal}><${Problem} error=${error} /></div>`}`
}
