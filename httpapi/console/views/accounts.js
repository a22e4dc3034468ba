// The accounts, for admins.
import { useState } from '../vendor/hooks.js'
import { ApiError, get, request } from '../api.js'
import { age, count, day, duration } from '../format.js'
import { useLoad } from '../live.js'
import { Heading, html, Loading, Table } from '../parts.js'
import { Action, Dialog } from '../actions.js'

const roles = { viewer: 'reads', user: 'also takes locks', operator: 'also releases by force', admin: 'everything' }

const textOf = names => (names || []).join(', ')
const listOf = text => text.split(',').map(name => name.trim()).filter(Boolean) // names may contain spaces

const expiry = s => s.expires ? (age(s.expires) > 0 ? 'expired' : `until ${day(s.expires)}${age(s.expires) > -14 * 86400 ? `, ${duration(-age(s.expires))} left` : ''}`) : 'never expires'

export function Accounts() {
  const [dialog, setDialog] = useState()
  const [secret, setSecret] = useState()
  const loaded = useLoad(() => get('accounts'), [], () => false)
  const accounts = loaded.data?.accounts
  const close = () => setDialog(undefined)
  const path = name => `accounts/${encodeURIComponent(name)}`
  const unchanged = account => ({ 'If-Match': `"${account.version}"` })
  const outdated = error => { // the dialog shows an earlier version of the account
    if (error.code !== 'bad_version') throw error
    loaded.reload()
    throw Object.assign(error, { final: true })
  }
  const newSecret = async (name, grace) => {
    const answer = await request('POST', `${path(name)}/secrets`, { grace }, false, unchanged(dialog.account)).catch(outdated)
    setSecret({ name, text: answer.secret })
    await loaded.reload()
    return ''
  }
  const save = async ({ name, role, names, note }) => {
    const old = dialog.account
    const fields = { role, names: old && names === textOf(old.names) ? old.names || [] : listOf(names), note, certificates: old?.certificates, claims: old?.claims, required_claims: old?.required_claims, new_secret: !old }
    const answer = await request('PUT', path(name), fields, false, old ? unchanged(old) : { 'If-None-Match': '*' }).catch(error => {
      if (!old && error.code === 'bad_version') throw new ApiError(409, { detail: `The account ${name} exists already`, fix: 'change it, or create a new secret for it' })
      return outdated(error)
    })
    if (!old) setSecret({ name, text: answer.secret })
    await loaded.reload()
    return old ? `${name} was changed.` : ''
  }
  const remove = async () => {
    await request('DELETE', path(dialog.account.account), undefined, false, unchanged(dialog.account)).catch(outdated)
    await loaded.reload()
    return `${dialog.account.account} was removed. Its sessions expire.`
  }
  const a = dialog?.account
  return html`
    <${Heading} title="Accounts" action=${accounts && html`<${Action} needs="admin" onClick=${() => setDialog({ kind: 'edit' })}>New account…<//>`} />
    <${Loading} ...${loaded} />
    ${secret && html`<section class="secret" role="status"><p>The secret of <strong>${secret.name}</strong>. The member does not store it, so copy it now:</p>
      <p><code>${secret.text}</code></p>
      <p class="buttons"><button type="button" onClick=${() => navigator.clipboard?.writeText(secret.text)}>Copy</button>
      <button type="button" onClick=${() => setSecret(undefined)}>Hide</button></p></section>`}
    ${accounts && html`<${Table} caption=${count(accounts.length, 'account')} items=${accounts} keyOf=${x => x.account} empty="There are no accounts."
      head=${[['Account'], ['Role', 'clock'], ['Names'], ['Secrets', 'wide'], ['Note', 'wide'], ['']]}
      row=${x => [html`<bdi>${x.account}</bdi>`, x.role, textOf(x.names) || '–',
        [...(x.secrets || []).map(s => html`<div key=${s.id}><code>${s.id}</code> ${expiry(s)}</div>`), ...(x.certificates || []).map(c => html`<div key=${c}>certificate ${c}</div>`), ...(x.claims || []).map(c => html`<div key=${c}>claim ${c}</div>`),
          x.required_claims && html`<div key="required">claims ${x.required_claims.join(' and ')}</div>`],
        html`<bdi>${x.note}</bdi>`, html`<span class="buttons">
          <${Action} needs="admin" label=${`Change ${x.account}`} onClick=${() => setDialog({ kind: 'edit', account: x })}>Change…<//>
          <${Action} needs="admin" label=${`New secret for ${x.account}`} onClick=${() => setDialog({ kind: 'secret', account: x })}>New secret…<//>
          <${Action} needs="admin" label=${`Remove ${x.account}`} onClick=${() => setDialog({ kind: 'remove', account: x })}>Remove…<//></span>`]} />`}
    ${dialog?.kind === 'edit' && html`<${Dialog} title=${a ? `Change ${a.account}` : 'New account'} button=${a ? 'Save' : 'Create'} submit=${save} close=${close}>
      ${a ? html`<input type="hidden" name="name" value=${a.account} />` : html`<label>Name <input name="name" required maxlength="100" autocomplete="off" autofocus /></label>`}
      <label>Role <select name="role">${Object.entries(roles).map(([role, text]) => html`<option key=${role} value=${role} selected=${role === (a?.role || 'user')}>${role}: ${text}</option>`)}</select></label>
      <label>Names <span class="quiet">that it may use, such as orders, stock; * for all</span> <input name="names" defaultValue=${textOf(a?.names)} autocomplete="off" /></label>
      <label>Note <input name="note" defaultValue=${a?.note || ''} maxlength="250" autocomplete="off" /></label>
    <//>`}
    ${dialog?.kind === 'secret' && html`<${Dialog} title=${`New secret for ${a.account}`} button="Create the secret" submit=${({ grace }) => newSecret(a.account, grace)} close=${close}>
      <label>Earlier secrets work for another <select name="grace"><option value="24h">24 hours</option><option value="168h">7 days</option><option value="0s">0 seconds: one was stolen</option></select></label>
    <//>`}
    ${dialog?.kind === 'remove' && html`<${Dialog} danger title=${`Remove ${a.account}`} button="Remove" submit=${remove} close=${close}>
      <p>Its clients lose their access at once. Their sessions expire, and with them their locks.</p>
    <//>`}`
}
