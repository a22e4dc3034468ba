// The accounts, for admins.
import { useState } from '../vendor/hooks.js'
import { ApiError, get, me, request } from '../api.js'
import { age, day, duration, link } from '../format.js'
import { useLoad } from '../live.js'
import { breakable, Heading, html, Loading, Table } from '../parts.js'
import { Action, Dialog } from '../actions.js'
import { showSecret } from '../secrets.js'
import { isOfShare, service } from '../service.js'

const roles = { viewer: 'reads', user: 'also takes locks', operator: 'also releases by force', admin: 'everything' }

const textOf = names => (names || []).join(', ')
const listOf = text => text.split(',').map(name => name.trim()).filter(Boolean) // names may contain spaces

/** Returns the path of an account. The member checks its name, except one that would lead to another path. */
function path(name) {
  if (!/\/|^\.+$/.test(name)) return `accounts/${encodeURIComponent(name)}`
  throw new ApiError(400, { detail: `“${name}” is not the name of an account`, fix: 'use up to 64 letters, digits, dots, dashes and underscores' })
}

function expiry({ expires }) {
  if (!expires) return 'never expires'
  const left = -age(expires)
  return left < 0 ? 'expired' : left < 14 * 86400 ? `${duration(left)} left` : `until ${day(expires)}`
}

const hasAllNames = account => account.role === 'admin' || account.names?.includes('*')

const credentialsOf = ({ secrets = [], certificates = [], claims = [], required_claims: required }) => [
  ...secrets.map(s => `secret ${s.id}, ${expiry(s)}`),
  ...certificates.map(c => `certificate ${c}`),
  ...claims.map(c => `claim ${c}`),
  ...required ? [`claims ${required.join(' and ')}`] : [],
]

/** A warning before a change that can lock the user, or all admins, out. ifOwn says what the change means for the user's own account. */
function Lockout({ account, accounts, ifOwn }) {
  const isOwn = me.get()?.accounts.some(own => own.account === account.account)
  const isLastAdmin = account.role === 'admin' && accounts.filter(other => other.role === 'admin').length === 1
  return html`${isOwn && html`<p class="stale"><strong>! This is your own account.</strong> ${ifOwn}</p>`}
    ${isLastAdmin && html`<p class="stale"><strong>! It is the last admin.</strong> Without an admin, you can manage accounts only through <code>admin.sock</code> on a member’s machine.</p>`}`
}

export function Accounts() {
  const [dialog, setDialog] = useState()
  const loaded = useLoad(() => get('accounts'), [], () => false)
  const accounts = loaded.data?.accounts
  const close = () => setDialog(undefined)
  const unchanged = account => ({ 'If-Match': `"${account.version}"` })
  // The dialog shows an earlier version of the account. This request may have changed it: after a broken connection, browsers
  // and proxies repeat a request by themselves.
  const outdated = (error, fix) => {
    if (error.code !== 'bad_version') throw error
    loaded.reload()
    throw Object.assign(new ApiError(error.status, { detail: 'The account has changed since this dialog was opened.', fix }), { final: true, uncertain: true })
  }
  const outdatedWithSecret = error => outdated(error, 'If this request has changed it, the new secret is lost. Create another one.')
  const newSecret = async (name, grace) => {
    const answer = await request('POST', `${path(name)}/secrets`, { grace }, false, unchanged(dialog.account)).catch(outdatedWithSecret)
    showSecret(name, answer.secret)
    await loaded.reload()
    return ''
  }
  const save = async ({ name, role, names, note }) => {
    const old = dialog.account
    const isListed = accounts.some(listed => listed.account === name)
    const fields = { role, names: old && names === textOf(old.names) ? old.names || [] : listOf(names), note, certificates: old?.certificates, claims: old?.claims, required_claims: old?.required_claims, new_secret: !old }
    const answer = await request('PUT', path(name), fields, false, old ? unchanged(old) : { 'If-None-Match': '*' }).catch(error => {
      if (!old && isListed && error.code === 'bad_version') throw new ApiError(409, { detail: `The account ${name} exists already`, fix: 'change it, or create a new secret for it' })
      return old ? outdated(error) : outdatedWithSecret(error)
    })
    if (!old) showSecret(name, answer.secret)
    await loaded.reload()
    return old ? `${name} was changed.` : ''
  }
  const remove = async () => {
    await request('DELETE', path(dialog.account.account), undefined, false, unchanged(dialog.account))
      .catch(error => error.code === 'no_account' || outdated(error))
    await loaded.reload()
    return `${dialog.account.account} was removed. Its sessions expire.`
  }
  const button = (account, kind, text, preposition = '') =>
    html`<${Action} needs="admin" label=${`${text}${preposition} ${account.account}`} onClick=${() => setDialog({ kind, account })}>${text}…<//>`
  const a = dialog?.account
  const shares = service.use().notices.filter(n => isOfShare(n) && !n.ended)
  return html`
    <${Heading} title="Accounts" action=${accounts && html`<${Action} needs="admin" onClick=${() => setDialog({ kind: 'edit' })}>New account…<//>`} />
    <${Loading} ...${loaded} />
    ${accounts && html`<section class="accounts"><${Table} total=${accounts.length} noun="account" items=${accounts} keyOf=${x => x.account} empty="There are no accounts."
      head=${[['Account'], ['Role and names'], ['Credentials'], ['']]}
      row=${x => [html`<strong><bdi>${x.account}</bdi></strong><div class="quiet"><bdi>${x.note}</bdi></div>
        ${shares.some(n => n.account === x.account) && html`<a class="badge warn" href=${link('')}>near its share</a>`}`,
        html`<span class="badge">${x.role}</span> <bdi>${hasAllNames(x) ? 'all names' : breakable(textOf(x.names))}</bdi>`,
        credentialsOf(x).map(text => html`<div key=${text}><bdi>${breakable(text)}</bdi></div>`),
        html`<span class="buttons">${button(x, 'edit', 'Change')}${button(x, 'secret', 'New secret', ' for')}${button(x, 'remove', 'Remove')}</span>`]} /></section>`}
    ${dialog?.kind === 'edit' && html`<${Dialog} title=${a ? `Change ${a.account}` : 'New account'} button=${a ? 'Save' : 'Create'} submit=${save} close=${close}>
      ${a && html`<${Lockout} account=${a} accounts=${accounts} ifOwn="With another role, you lose this page." />`}
      ${a ? html`<input type="hidden" name="name" value=${a.account} />` : html`<label>Name <input name="name" required maxlength="100" autocomplete="off" autofocus /></label>`}
      <label>Role <select name="role">${Object.entries(roles).map(([role, text]) => html`<option key=${role} value=${role} selected=${role === (a?.role || 'user')}>${role}: ${text}</option>`)}</select></label>
      <label>Names <span class="quiet">that it may use, such as orders, stock; * for all</span> <input name="names" defaultValue=${textOf(a?.names)} autocomplete="off" /></label>
      <label>Note <input name="note" defaultValue=${a?.note || ''} maxlength="250" autocomplete="off" /></label>
    <//>`}
    ${dialog?.kind === 'secret' && html`<${Dialog} title=${`New secret for ${a.account}`} button="Create the secret" submit=${({ grace }) => newSecret(a.account, grace)} close=${close}>
      <${Lockout} account=${a} accounts=${accounts} ifOwn="When the earlier secrets stop working, you must log in with the new one." />
      <label>Earlier secrets work for another <select name="grace"><option value="24h">24 hours</option><option value="168h">7 days</option><option value="0s">0 seconds: one was stolen</option></select></label>
    <//>`}
    ${dialog?.kind === 'remove' && html`<${Dialog} danger title=${`Remove ${a.account}`} button="Remove" submit=${remove} close=${close}>
      <${Lockout} account=${a} accounts=${accounts} ifOwn="You are logged out at once." />
      <p>Its clients lose their access at once. Their sessions expire, and with them their locks.</p>
    <//>`}`
}
