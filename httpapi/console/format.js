// Texts for durations, times and numbers, and the addresses of views.
import { now } from './api.js'

const unitSeconds = { h: 3600, m: 60, s: 1, ms: 1e-3, us: 1e-6, 'µs': 1e-6, ns: 1e-9 }

/**
 * Returns the seconds of a duration of the API, such as "1m30s".
 * @param {string} text
 */
export function seconds(text) {
  let sum = 0
  for (const [, n, unit] of (text || '').matchAll(/([\d.]+)(h|ms|m|us|µs|ns|s)/g)) sum += Number(n) * unitSeconds[unit]
  return sum
}

/**
 * Returns a duration with its two largest units, such as "9m 12s".
 * @param {number} s seconds
 */
export function duration(s) {
  s = Math.max(0, Math.floor(s))
  /** @type {[number, string][]} */
  const units = [[86400, 'd'], [3600, 'h'], [60, 'm'], [1, 's']]
  const first = units.findIndex(([size]) => s >= size)
  if (first < 0) return '0s'
  const [size, name] = units[first]
  const rest = units[first + 1]
  const text = Math.floor(s / size) + name
  const second = rest ? Math.floor((s % size) / rest[0]) : 0
  return second ? `${text} ${second}${rest[1]}` : text
}

/** Returns the seconds since a time of the API. */
export const age = time => (now() - Date.parse(time)) / 1000

const two = n => String(n).padStart(2, '0')

/** Returns a time as a local clock shows it, with the date unless that is today. */
export function clock(time) {
  const t = new Date(time)
  const text = `${two(t.getHours())}:${two(t.getMinutes())}:${two(t.getSeconds())}`
  return t.toDateString() === new Date(now()).toDateString() ? text : `${day(time)} ${text}`
}

/** Returns the date of a time, such as "2026-03-04". */
export function day(time) {
  const t = new Date(time)
  return `${t.getFullYear()}-${two(t.getMonth() + 1)}-${two(t.getDate())}`
}

export const number = n => Number(n).toLocaleString('en')

/** Returns "1 client" or "31 clients". */
export const count = (n, noun, plural = noun + 's') => `${number(n)} ${n === 1 ? noun : plural}`

export function bytes(n) {
  const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB']
  let i = 0
  for (; n >= 1024 && i < units.length - 1; i++) n /= 1024
  return `${n < 10 && i > 0 ? n.toFixed(1) : Math.round(n)} ${units[i]}`
}

/** Returns the display name of a protocol, such as "REST" for "rest". */
export const protocol = name => ({ rest: 'REST', stream: 'stream', zookeeper: 'ZooKeeper' })[name] || name || '–'

// Names keep their slashes in addresses, so that people can read them.
const encodeName = name => name.split('/').map(encodeURIComponent).join('/')

/**
 * Returns the address of a view, such as "#/lock/orders/42".
 * @param {string} view
 * @param {string} [name]
 * @param {Record<string, string>} [query]
 */
export function link(view, name, query) {
  const parameters = new URLSearchParams(Object.entries(query || {}).filter(([, v]) => v)).toString()
  return `#/${view}${name === undefined ? '' : '/' + encodeName(name)}${parameters && '?' + parameters}`
}

/** Returns the parts of an address that the function link has made. */
export function parseLink(hash) {
  const [path, parameters] = hash.replace(/^#?\/?/, '').split(/\?(.*)/s)
  const [view, ...name] = path.split('/').map(part => {
    try {
      return decodeURIComponent(part)
    } catch {
      return part // typed by hand
    }
  })
  return { view, name: name.join('/'), query: Object.fromEntries(new URLSearchParams(parameters)) }
}
