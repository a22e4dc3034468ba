// The secrets that this page has created. A member shows a secret only once, so each stays above every view until the user hides
// it. That includes the login form, which appears if an admin has replaced their own secret.
import { shared } from './api.js'
import { html, reveal } from './parts.js'

const secrets = shared(/** @type {{account: string, text: string}[]} */ ([]))

/**
 * Shows a new secret.
 * @param {string} account
 * @param {string} text
 */
export const showSecret = (account, text) => secrets.set([...secrets.get(), { account, text }])

export const showsSecret = () => secrets.get().length > 0

export const Secrets = () => secrets.use().map(secret => html`<section key=${secret.text} class="secret" role="status" ref=${reveal}>
  <p>The secret of <strong>${secret.account}</strong>. The member does not store it, so copy it now:</p>
  <p><code>${secret.text}</code></p>
  <p class="buttons"><button type="button" onClick=${() => navigator.clipboard?.writeText(secret.text)}>Copy</button>
    <button type="button" onClick=${() => secrets.set(secrets.get().filter(other => other !== secret))}>Hide</button></p>
</section>`)
