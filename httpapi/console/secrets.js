// The secrets that this page has created. A member shows a secret only once, so each stays above every view until the user hides
// it. That includes the login form, which appears if an admin has replaced their own secret.
import { useLayoutEffect, useRef, useState } from './vendor/hooks.js'
import { shared } from './api.js'
import { html, reveal } from './parts.js'

export const secrets = shared(/** @type {{account: string, text: string}[]} */ ([]))

/**
 * Shows a new secret.
 * @param {string} account
 * @param {string} text
 */
export const showSecret = (account, text) => secrets.set([...secrets.get(), { account, text }])

// A tab that shows a secret holds a Web Lock, which the other tabs of the same cluster can see.
const lockPrefix = `lockkeeper secret ${new URL('..', location.href).pathname} `
const ownLock = lockPrefix + Math.random()

/** Returns which tab shows a secret, as the subject of a sentence, or '' if none does. */
export async function tabWithSecret() {
  if (secrets.get().length) return 'the page'
  const locks = await navigator.locks?.query().catch(() => undefined) // a browser may refuse Web Locks
  return locks?.held.some(({ name }) => name.startsWith(lockPrefix) && name !== ownLock) ? 'another tab' : ''
}

/** Lets the browser ask before it leaves the page, and holds this tab's Web Lock. Returns a function that ends both. */
function guard() {
  const ask = event => event.preventDefault()
  addEventListener('beforeunload', ask)
  let unlock
  const hidden = new Promise(resolve => { unlock = resolve })
  navigator.locks?.request(ownLock, { mode: 'shared' }, () => hidden).catch(() => {})
  return () => {
    removeEventListener('beforeunload', ask)
    unlock()
  }
}

function Secret({ secret }) {
  const code = useRef()
  const [result, setResult] = useState('')
  useLayoutEffect(guard, [])
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(secret.text)
      setResult('✓ Copied.')
    } catch { // browsers offer the clipboard only at localhost, at loopback addresses and over TLS, and may refuse it
      getSelection().selectAllChildren(code.current)
      setResult('! The browser did not copy it. Copy the selected text yourself.')
    }
  }
  return html`<section class="secret" role="status" ref=${reveal}>
    <p>The secret of <strong>${secret.account}</strong>. The member does not store it, so copy it now:</p>
    <p><code ref=${code}>${secret.text}</code></p>
    <p class="buttons"><button type="button" onClick=${copy}>Copy</button>
      <button type="button" onClick=${() => secrets.set(secrets.get().filter(other => other !== secret))}>Hide</button>
      <strong>${result}</strong></p>
  </section>`
}

export const Secrets = () => secrets.use().map(secret => html`<${Secret} key=${secret.text} secret=${secret} />`)
